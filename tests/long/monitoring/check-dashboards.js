// check-dashboards.js FILE...: Grafana publishes its schema as types of TypeScript. Have the compiler check each dashboard and its panels by them.
const fs = require('node:fs');
const path = require('node:path');
const ts = require('typescript');

const types = './node_modules/@grafana/schema/dist/types';
let source = `
import { Dashboard } from '${types}/raw/dashboard/x/types.gen';
import * as timeseries from '${types}/raw/composable/timeseries/panelcfg/x/types.gen';
import * as stat from '${types}/raw/composable/stat/panelcfg/x/types.gen';
// JSON has the values of enums.
type Json<T> = T extends string ? \`\${T}\` : T extends object ? { [K in keyof T]: Json<T[K]> } : T;
`;
for (const [i, file] of process.argv.slice(2).entries()) {
  const dashboard = JSON.parse(fs.readFileSync(file));

  source += `const d${i}: Json<Dashboard> = ${JSON.stringify(dashboard)};\n`;
  for (const { id, type, options, fieldConfig } of dashboard.panels) {
    source += `const o${i}_${id}: Json<${type}.Options> = ${JSON.stringify(options)};\n`;
    if (fieldConfig.defaults.custom)
      source += `const f${i}_${id}: Json<${type}.FieldConfig> = ${JSON.stringify(fieldConfig.defaults.custom)};\n`;
  }
}

const file = path.join(__dirname, `dashboards-${process.pid}.ts`);
fs.writeFileSync(file, source);
const options = { strict: true, noEmit: true, skipLibCheck: true, types: [], lib: ['lib.es2020.d.ts'], module: ts.ModuleKind.Preserve };
const errors = ts.getPreEmitDiagnostics(ts.createProgram([file], options));
fs.rmSync(file);
for (const error of errors) console.log(ts.flattenDiagnosticMessageText(error.messageText, '\n').slice(-500));
process.exit(errors.length > 0 ? 1 : 0);
