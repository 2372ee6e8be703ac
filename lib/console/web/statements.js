// The Statements page: statement statistics across all nodes, and the history, errors and plans of one statement.
import {h, update} from './dom.js';
import * as format from './format.js';
import {drawPlan} from './plan.js';
import {PERIODS, drawHistoryList, failures, historyCharts, statementLink} from './statement-history.js';
import {badge, bar, card, choice, empty, heading, live, missing, table, tiles} from './ui.js';
import {drawWaits} from './waits.js';

const STATEMENTS_SHOWN = 50;
const TYPING_MS = 300;
const FILTERS = {search: 'Text', database: 'Database', user: 'Role', application: 'Application'};

// PostgreSQL's names of the most common errors.
const CONDITIONS = {
    '0A000': 'feature not supported',
    '22001': 'string data right truncation',
    '22003': 'numeric value out of range',
    '2200H': 'sequence generator limit exceeded',
    '22012': 'division by zero',
    '22P02': 'invalid text representation',
    '23502': 'not-null violation',
    '23503': 'foreign key violation',
    '23505': 'unique violation',
    '23514': 'check violation',
    '25006': 'read-only transaction',
    '25P02': 'in failed transaction',
    '40001': 'serialization failure',
    '40P01': 'deadlock detected',
    '42501': 'insufficient privilege',
    '42703': 'undefined column',
    '42883': 'undefined function',
    '42P01': 'undefined table',
    '53100': 'disk full',
    '53200': 'out of memory',
    '55P03': 'lock not available',
    '57014': 'query canceled',
};

function drawList({statements, missing_nodes}, order) {
    const most = Math.max(...statements.map(statement => statement[order]));
    const classes = member => (member === order ? 'number' : 'number minor'); // a phone shows the figure that they are sorted by

    return [
        missing(missing_nodes),
        statements.length === 0
            ? empty(Object.values(chosenFilters).some(Boolean) ? 'No statement matches.' : 'No statement has run yet.')
            : table(
                  'Statements',
                  [
                      ['Statement', s => [statementLink(s), bar(s[order] / most)], 'wide'],
                      ['Total', s => format.duration(s.total_us), classes('total_us')],
                      ['Calls', s => format.number(s.calls), classes('calls')],
                      ['Mean', s => format.duration(s.mean_us), classes('mean_us')],
                      ['p99', s => format.duration(s.p99_us), 'number minor'],
                      ['Failed', s => failures(s.errors), 'number minor'],
                  ],
                  statements,
                  s => `${s.id} ${s.database} ${s.user}`,
              ),
    ];
}

function drawOne({statement: s, missing_nodes}) {
    return [
        missing(missing_nodes),
        h(
            'div.card.stack',
            h('pre', s.statement),
            h('p.lead', `Run by ${s.user} in ${s.database}, at ${format.nodes(s.nodes)}; last at ${format.time(s.last_seen)}.`),
        ),
        tiles(
            ['Calls', format.number(s.calls), `${format.number(s.errors)} failed`],
            ['Total time', format.duration(s.total_us), format.count(s.rows, 'row')],
            ['p50', format.duration(s.p50_us), `mean ${format.duration(s.mean_us)}`],
            ['p99', format.duration(s.p99_us), `longest ${format.duration(s.max_us)}`],
        ),
    ];
}

function drawErrors(sqlstates) {
    return table(
        'Errors',
        [
            ['SQLSTATE', e => [h('code', e.sqlstate), ' ', CONDITIONS[e.sqlstate]], 'wide'],
            ['Failed', e => failures(e.errors), 'number'],
            ['Last', e => format.time(e.last_seen), 'number'],
        ],
        sqlstates,
        e => e.sqlstate,
    );
}

// A mean of 0 is unknown: no call with that plan was timed.
const describeUse = p =>
    `Used from ${format.time(p.first_seen)} to ${format.time(p.last_seen)}: ${format.count(p.calls, 'call')}` +
    (p.mean_us > 0 ? `, mean ${format.duration(p.mean_us)}.` : '.');

function drawFormerPlan(former, current) {
    const ratio = current.mean_us / former.mean_us;

    return h(
        'section.card',
        h('div.title', h('h2', 'Former plan'), ratio >= 2 && ratio < Infinity && badge(`${format.number(ratio)} times as fast`, 'warning')),
        h('p.lead', describeUse(former)),
        former.plan ? drawPlan(former.plan) : empty('This plan was not saved, because it ran too briefly.'),
    );
}

// A node of an older release reports a plan without its history.
function drawPlans({plan, plans: [current, ...former] = []}) {
    const text = current?.plan ?? plan;

    return h(
        'div.pair',
        card(
            former.length > 0 ? 'Current plan' : 'Plan',
            current && describeUse(current),
            text ? drawPlan(text) : empty('No plan yet. It is saved once the statement has run often or long enough.'),
        ),
        former.map(one => drawFormerPlan(one, current)),
    );
}

// These are kept while the user looks at a statement or at another page.
let chosenPeriod = 'all';
const chosenFilters = {};

function filterBoxes(onChange) {
    let timer;

    return Object.entries(FILTERS).map(([name, label]) =>
        h('input', {
            'type': 'search',
            'aria-label': label,
            'placeholder': label,
            'size': name === 'search' ? 20 : 11,
            'value': chosenFilters[name] ?? '',
            'oninput'(event) {
                chosenFilters[name] = event.target.value.trim();
                clearTimeout(timer);
                timer = setTimeout(onChange, TYPING_MS);
            },
        }),
    );
}

function oneStatement(page) {
    const [charts, markPlans] = historyCharts(page, chosenPeriod in PERIODS ? chosenPeriod : undefined);
    const waits = live(page, ask => ask('waits', {window: '10m', statement: page.id}), answer => drawWaits(answer, false), 5000);
    const details = h('div.stack.cards'),
        below = h('div.stack.cards', {hidden: true}, charts, card('Waits', 'Where it has spent its time in the last 10 minutes.', waits), details);

    function draw(answer) {
        const s = answer.statement;

        below.hidden = false;
        markPlans(s.plans ?? []);
        update(details, s.sqlstates?.length > 0 && card('Errors', null, drawErrors(s.sqlstates)), drawPlans(s));
        return drawOne(answer);
    }
    return [
        h('a.back', {href: '#/statements'}, 'Statements'),
        heading('Statement'),
        live(page, ask => ask(`cluster/statements/${page.id}`), draw, 4000),
        below,
    ];
}

export function statements(page) {
    if (page.id !== null) return oneStatement(page);
    const order = choice('Order', {total_us: 'Total time', mean_us: 'Mean time', calls: 'Calls'}, () => list.refresh());
    const period = choice('Period', {all: 'Since the start', ...PERIODS}, applyPeriod, chosenPeriod);
    const list = live(
        page,
        ask =>
            chosenPeriod === 'all'
                ? ask('cluster/statements', {sort: order.value, limit: STATEMENTS_SHOWN, ...chosenFilters})
                : ask('cluster/statement-history', {window: chosenPeriod, limit: STATEMENTS_SHOWN, ...chosenFilters}),
        answer => (chosenPeriod === 'all' ? drawList(answer, order.value) : drawHistoryList(answer)),
        4000,
    );

    function applyPeriod() {
        chosenPeriod = period.value;
        order.hidden = chosenPeriod !== 'all';
        list.refresh();
    }

    order.hidden = chosenPeriod !== 'all';
    return [
        heading('Statements', 'Statements that differ only in their literals are grouped. Select one to see its history, errors and plans.'),
        h('div.toolbar', period, order),
        h('div.buttons', {role: 'search'}, filterBoxes(() => list.refresh())),
        h('div.card', list),
    ];
}
