// to-zipkin.js FILE...: decode OTLP requests with OpenTelemetry's own definitions, and print their spans as Zipkin's JSON, which Jaeger takes.
const assert = require('node:assert');
const fs = require('node:fs');
const root = require('@opentelemetry/otlp-transformer/build/src/generated/root');

const Request = root.opentelemetry.proto.collector.trace.v1.ExportTraceServiceRequest;
const hex = (bytes) => Buffer.from(bytes ?? []).toString('hex');
const micros = (nanos) => Number(BigInt(nanos.toString()) / 1000n);
const tagsOf = (attributes) => Object.fromEntries(attributes.map(({ key, value }) => [key, String(value[value.value])]));

function convert(span, resource) {
  assert.equal(span.traceId.length, 16);
  assert.equal(span.spanId.length, 8);
  return {
    traceId: hex(span.traceId),
    id: hex(span.spanId),
    parentId: hex(span.parentSpanId) || undefined,
    name: span.name,
    kind: { 2: 'SERVER', 3: 'CLIENT' }[span.kind],
    timestamp: micros(span.startTimeUnixNano),
    duration: micros(span.endTimeUnixNano) - micros(span.startTimeUnixNano),
    localEndpoint: { serviceName: resource['service.name'] },
    tags: { ...resource, ...tagsOf(span.attributes), ...(span.status?.code === 2 && { error: 'true' }) },
  };
}

const spans = [];
for (const file of process.argv.slice(2)) {
  const bytes = fs.readFileSync(file);
  const request = Request.decode(bytes);

  assert.equal(Request.verify(request), null);
  assert.deepEqual(Buffer.from(Request.encode(request).finish()), bytes, 'the definitions do not know every field');
  for (const { resource, scopeSpans } of request.resourceSpans)
    spans.push(...scopeSpans.flatMap((scope) => scope.spans).map((span) => convert(span, tagsOf(resource.attributes))));
}
console.log(JSON.stringify(spans));
