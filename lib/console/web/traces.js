// The Traces page: individual statements, span by span across the nodes.
import {h} from './dom.js';
import * as format from './format.js';
import {badge, card, choice, code, empty, heading, live, missing, table} from './ui.js';
import {PHASES} from './waits.js';

const TRACES_SHOWN = 50;
const FAILURES = {
    '08006': 'client disconnected',
    '23505': 'duplicate key',
    '40001': 'conflict',
    '40P01': 'deadlock',
    '55P03': 'lock timeout',
    '57014': 'cancelled',
    '57P01': 'session ended',
};

const percent = (part, whole) => `${Math.min(100, (100 * part) / whole || 0).toFixed(2)}%`;
const legend = () =>
    h(
        'ul.key',
        Object.entries({...PHASES, other: 'other'}).map(([phase, text]) => h('li', h(`span.square.phase-${phase}`), text)),
    );

function longestPhase(trace) {
    const [us, text] = Object.entries(PHASES)
        .map(([phase, words]) => [trace.phases[`${phase}_us`] ?? 0, words])
        .sort((a, b) => b[0] - a[0])[0];

    return us > trace.duration_us / 3 ? text : 'executing';
}

function drawList({traces, missing_nodes}) {
    return [
        missing(missing_nodes),
        traces.length === 0
            ? empty('No matching traces yet. The nodes keep the traces of slow statements, and a sample of the others.')
            : table(
                  'Traces',
                  [
                      ['Started', trace => format.time(trace.started), 'minor'],
                      ['Statement', trace => h('a.plain', {href: `#/traces/${trace.id}`}, code(trace.statement)), 'wide'],
                      ['Duration', trace => format.duration(trace.duration_us), 'number'],
                      ['Main phase', longestPhase, 'minor'],
                      [
                          'Reason',
                          trace =>
                              trace.sqlstate
                                  ? badge(`${FAILURES[trace.sqlstate] ?? 'failed'} (${trace.sqlstate})`, 'bad')
                                  : badge(trace.reason, trace.reason === 'slow' ? 'warning' : 'plain'),
                          'minor',
                      ],
                  ],
                  traces,
                  trace => `${trace.id} ${trace.started}`,
              ),
    ];
}

function drawWaterfall(trace) {
    const dropped = format.sum(trace.statements.map(statement => statement.dropped_spans));
    const place = span => ({left: percent(span.start_us, trace.duration_us), width: percent(span.duration_us, trace.duration_us)});

    return [
        missing(trace.missing_nodes),
        trace.statements.map(s =>
            h(
                'div.card.stack',
                h('pre', s.statement),
                h(
                    'p.lead',
                    `Run by ${s.user} in ${s.database} at node ${s.node}, at ${format.time(s.started)}. It took ${format.duration(s.duration_us)}.`,
                ),
            ),
        ),
        card(
            'Spans',
            'Time runs from left to right. A span is part of the one that it is indented under.',
            h(
                'div.waterfall',
                table(
                    'Spans',
                    [
                        [
                            'Span',
                            span =>
                                h(
                                    'span.indented',
                                    {style: {'--depth': Math.min(span.depth, 8)}},
                                    span.name,
                                    span.peer && h('span.lead.minor', ` to node ${span.peer}`),
                                    span.failed && [' ', badge('failed', 'bad')],
                                ),
                        ],
                        ['Node', span => span.node, 'number minor'],
                        ['Duration', span => format.duration(span.duration_us), 'number'],
                        [
                            'Timeline',
                            span =>
                                h(
                                    'span.track',
                                    {'role': 'img', 'aria-label': `after ${format.duration(span.start_us)}`},
                                    h(`span.phase-${span.phase in PHASES ? span.phase : 'other'}`, {style: place(span)}),
                                ),
                            'wide',
                        ],
                    ],
                    trace.spans,
                ),
            ),
            legend(),
            dropped > 0 && h('p.lead', `${format.count(dropped, 'more span')} did not fit into the trace.`),
        ),
    ];
}

export function traces(page) {
    if (page.id !== null)
        return [
            h('a.back', {href: '#/traces'}, 'Traces'),
            heading('Trace', page.id),
            live(page, ask => ask(`traces/${page.id}`), drawWaterfall, 30000),
        ];
    const least = choice('Minimum duration', {0: 'All', 10000: 'Over 10 ms', 100000: 'Over 100 ms', 1000000: 'Over 1 s'}, () => list.refresh());
    const list = live(page, ask => ask('traces', {min_us: least.value, limit: TRACES_SHOWN}), drawList, 5000);

    return [
        heading('Traces', 'A trace follows one statement across the nodes, and shows what it waited for. The newest come first.'),
        h('div.toolbar', least),
        h('div.card', list),
    ];
}
