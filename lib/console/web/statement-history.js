// Statements over time: the list with a small chart for each statement, and the charts of one statement.
import {LINEAR, LOGARITHMIC, STEPS_MIN, chart} from './chart.js';
import {h, svg} from './dom.js';
import * as format from './format.js';
import {card, choice, code, empty, live, missing, table} from './ui.js';

export const PERIODS = {'1h': 'Hour', '24h': 'Day'};

export const statementLink = s => h('a.plain', {href: `#/statements/${s.id}`}, code(s.statement));
export const failures = count => (count > 0 ? h('b.failed', format.number(count)) : 0);

// ---- the list ----

// A bar for each step, as high as its total time. A step with errors also gets a mark below its bar.
function sparkline({samples}, steps) {
    const most = Math.max(1, ...samples.map(sample => sample.total_us));
    const bars = samples.map(({step, total_us}) => `M${step + 0.5} 20v${(-Math.max(1, (20 * total_us) / most)).toFixed(1)}`);
    const marks = samples.filter(sample => sample.errors > 0).map(({step}) => `M${step + 0.5} 22v4`);

    return svg(
        'svg',
        {'class': 'sparkline', 'viewBox': `0 0 ${steps} 26`, 'preserveAspectRatio': 'none', 'aria-hidden': 'true'},
        svg('path', {class: 'axis', d: `M0 20.5H${steps}`}),
        svg('path', {class: 'first', d: bars.join('')}),
        svg('path', {class: 'failed', d: marks.join('')}),
    );
}

export function drawHistoryList({statements, steps, start, missing_nodes}) {
    if (statements.length === 0) return [missing(missing_nodes), empty('No statement has run in this period.')];
    return [
        missing(missing_nodes),
        table(
            'Statements',
            [
                ['Statement', s => [statementLink(s), h('span.phone', sparkline(s, steps))], 'wide'],
                [`Time spent since ${format.time(start, false)}`, s => sparkline(s, steps), 'minor'],
                ['Total', s => format.duration(s.total_us), 'number'],
                ['Calls', s => format.number(s.calls), 'number minor'],
                ['Mean', s => format.duration(s.total_us / s.calls), 'number minor'],
                ['Failed', s => failures(s.errors), 'number'],
            ],
            statements,
            s => `${s.id} ${s.database} ${s.user}`,
        ),
        h('p.lead', 'Each chart has its own scale. A mark below a bar shows that calls failed at that time.'),
    ];
}

// ---- one statement ----

// The samples omit the steps without calls. The axis starts shortly before the first call.
function columnsOf({statements: [found], steps, start, step_us}) {
    const samples = new Map(found?.samples.map(sample => [sample.step, sample]));
    const shown = Array.from({length: steps}, (_, step) => step).slice(Math.max(0, Math.min(steps - STEPS_MIN, (found?.samples[0]?.step ?? 0) - 1)));
    const column = (member, otherwise) => shown.map(step => samples.get(step)?.[member] ?? otherwise);

    return {
        times: shown.map(step => Date.parse(start) / 1000 + (step * step_us) / 1e6),
        calls: column('calls', 0),
        errors: column('errors', 0),
        mean: column('mean_us', null),
        longest: column('max_us', null),
    };
}

// Returns the elements, and a function that takes the statement's plans. The first use of each plan but the oldest is marked.
export function historyCharts(page, initialPeriod) {
    const counts = chart(page, {
        name: 'Calls',
        lines: [
            {name: 'All', tone: 'first', isFilled: true},
            {name: 'Failed', tone: 'failed', isRare: true},
        ],
        scale: LINEAR,
        text: format.number,
        label: format.compact,
    });
    const latency = chart(page, {
        name: 'Latency',
        lines: [
            {name: 'Mean', tone: 'first'},
            {name: 'Longest', tone: 'second'},
        ],
        scale: LOGARITHMIC,
        text: format.duration,
        label: format.durationPower,
    });
    const period = choice('Period', PERIODS, () => poll.refresh(), initialPeriod);
    const unit = h('span', 'Across all nodes.');
    const poll = live(
        page,
        ask => ask('cluster/statement-history', {window: period.value, statement: page.id}),
        answer => {
            const {times, calls, errors, mean, longest} = columnsOf(answer);

            unit.textContent = `In steps of ${format.duration(answer.step_us)}. The last step is incomplete.`;
            counts.show(times, calls, errors);
            latency.show(times, mean, longest);
        },
        4000,
    );
    const markPlans = plans =>
        latency.mark(
            'New plan',
            plans
                .map(plan => Date.parse(plan.first_seen) / 1000)
                .toSorted((a, b) => a - b)
                .slice(1),
        );

    return [
        [
            h('div.toolbar', h('h2', 'Over time'), period),
            poll,
            h('div.pair', card('Calls', unit, counts), card('Latency', 'A dashed line marks the first use of a new plan.', latency)),
        ],
        markPlans,
    ];
}
