// The Waits page: where statements spend their time, as a stacked chart that leads to the statements.
import {LINEAR} from './chart.js';
import {h, update} from './dom.js';
import * as format from './format.js';
import {statementLink} from './statement-history.js';
import {bar, card, choice, empty, heading, live, missing, table} from './ui.js';

export const PHASES = {
    plan: 'planning',
    lock: 'waiting for a lock',
    replication: 'replication',
    disk: 'disk',
    remote: 'another node',
    queue: 'admission queue',
    trigger: 'trigger',
    foreign_key: 'foreign key',
    client: 'client',
    sleep: 'sleeping',
    job: 'waiting for a job',
};
const CLASSES = {cpu: 'CPU', ...PHASES};
const WAITS_SHOWN = 30;
const COLUMNS_MAX = 60;

const square = name => h(`span.square.inline.phase-${name in CLASSES ? name : 'other'}`);
const sessions = value => format.number(Math.round(100 * value) / 100);

// A row for each statement and culprit. `hasStatements` is false on the page of one statement.
export function drawWaits({waits, missing_nodes}, hasStatements = true) {
    const most = waits[0]?.time_us;
    const statement = w => (w.statement ? statementLink(w) : w.id ? 'An evicted statement' : w.user ? 'No statement' : 'Other statements');
    const client = w => [w.user, w.application_name, w.database && `in ${w.database}`].filter(Boolean).join(' · ');

    return [
        missing(missing_nodes),
        waits.length === 0
            ? empty('No time was sampled in this period.')
            : table(
                  'Waits',
                  [
                      ...(hasStatements ? [['Statement', w => [statement(w), h('small', client(w))], 'wide']] : []),
                      ['Spent on', w => [square(w.class), ' ', CLASSES[w.class] ?? w.class, w.culprit && h('small', w.culprit), bar(w.time_us / most)], 'half'],
                      ['Time', w => format.duration(w.time_us), 'number'],
                      ['Sessions', w => sessions(w.sessions), 'number minor'],
                  ],
                  waits,
                  w => [w.id, w.class, w.culprit, w.application_name].join(),
              ),
    ];
}

// An hour has more steps than a chart has space, so they are merged. A column has the mean number of sessions of each class.
function columnsOf({start, step_us, classes}) {
    const steps = classes[0].time_us.length,
        merged = Math.ceil(steps / COLUMNS_MAX);
    const meanOf = (times, first) => format.sum(times.slice(first, first + merged)) / (merged * step_us);

    return Array.from({length: steps / merged}, (_, i) => ({
        from: Date.parse(start) / 1000 + (i * merged * step_us) / 1e6,
        seconds: (merged * step_us) / 1e6,
        parts: classes.map(one => [one.class, meanOf(one.time_us, i * merged)]).filter(([, value]) => value > 0),
    }));
}

// The columns and the legend are buttons, which filter the list below.
function drawChart(answer, chosen, choose) {
    const columns = columnsOf(answer);
    const top = LINEAR.grid(columns.map(({parts}) => format.sum(parts.map(([, value]) => value)))).at(-1);
    const used = answer.classes.map(one => one.class).filter(name => columns.some(({parts}) => parts.some(([known]) => known === name)));

    function drawColumn({from, seconds, parts}) {
        const isChosen = chosen.from === from;
        const label = `${format.time(1000 * from)}: ${parts.map(([name, value]) => `${CLASSES[name] ?? name} ${sessions(value)}`).join(', ') || 'idle'}`;

        return h(
            'button',
            {
                'data-key': from,
                'title': label,
                'aria-label': label,
                'aria-pressed': `${isChosen}`,
                'onclick': () => choose(old => (old.from === from ? {from: null, seconds: null} : {from, seconds})),
            },
            parts.map(([name, value]) => h(`span.phase-${name in CLASSES ? name : 'other'}`, {'data-key': name, 'style': {height: `${(100 * value) / top}%`}})),
        );
    }

    function drawClass(name) {
        const onclick = () => choose(old => ({class: old.class === name ? null : name}));

        return h('button.small', {'data-key': name, 'aria-pressed': `${chosen.class === name}`, onclick}, square(name), ' ', CLASSES[name] ?? name);
    }

    return [
        missing(answer.missing_nodes),
        h('div.buttons', {'role': 'group', 'aria-label': 'Classes'}, used.map(drawClass)),
        h(
            'div.stacked',
            h('div.scale', {'aria-hidden': 'true'}, [top, top / 2, 0].map(value => h('span', format.number(value)))),
            h('div.columns', {'role': 'group', 'aria-label': 'Active sessions over time'}, columns.map(drawColumn)),
            h('div.times', {'aria-hidden': 'true'}, [columns[0], columns.at(-1)].map(({from}) => h('span', format.time(1000 * from, false)))),
        ),
    ];
}

export function waits(page) {
    const chosen = {class: null, from: null, seconds: null},
        caption = h('span');
    const period = choice('Period', {'10m': '10 minutes', '1h': 'Hour'}, () => choose(() => ({from: null, seconds: null})));
    const chart = live(page, ask => ask('waits/classes', {window: period.value}), answer => drawChart(answer, chosen, choose), 5000);
    const list = live(page, ask => ask('waits', {window: period.value, limit: WAITS_SHOWN, ...chosen}), drawWaits, 5000);

    function describeChoice() {
        const when = chosen.from === null ? 'the whole period' : `the ${chosen.seconds} s from ${format.time(1000 * chosen.from)}`;

        update(caption, `The largest ${chosen.class === null ? 'parts' : `parts of "${CLASSES[chosen.class] ?? chosen.class}"`} in ${when}.`);
    }

    function choose(change) {
        Object.assign(chosen, change(chosen));
        describeChoice();
        chart.refresh();
        list.refresh();
    }

    describeChoice();
    return [
        heading('Waits', 'Where statements spend their time, on all nodes. Select a class or a column to see its statements.'),
        h('div.toolbar', period),
        card('Active sessions', 'The mean number of sessions that were running a statement.', chart),
        card('Statements', caption, list),
    ];
}
