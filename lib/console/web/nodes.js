// The Nodes page: charts of each node's CPU, memory, connections, disk and network, for a few nodes at a time.
import {BINARY, LINEAR, LOGARITHMIC, STEPS_MIN, chart} from './chart.js';
import {h, update} from './dom.js';
import * as format from './format.js';
import {badge, choice, heading, live, pager} from './ui.js';

const NODES_SHOWN = 6;

const percent = value => (value == null ? format.number(null) : `${format.number(value)}\u00a0%`);

// `factor` converts a column of the response to the chart's unit.
const CHARTS = [
    {
        title: 'CPU',
        column: 'cpu_us',
        factor: 1e-4,
        scale: LINEAR,
        text: percent,
        limit: node => node.cores && `limit ${percent(100 * node.cores)}`,
    },
    {
        title: 'Memory',
        column: 'memory_kib',
        factor: 1024,
        scale: BINARY,
        text: format.bytes,
        limit: node => node.memory_limit_bytes && `limit ${format.bytes(node.memory_limit_bytes)}`,
    },
    {
        title: 'Connections',
        column: 'connections',
        factor: 1,
        scale: BINARY,
        text: format.number,
        limit: node => node.connection_limit && `limit ${format.number(node.connection_limit)}`,
    },
    {
        title: 'Disk',
        column: 'disk_mib',
        factor: 1 << 20,
        scale: BINARY,
        text: format.bytes,
        limit: node => node.disk_bytes && `limit ${format.bytes(node.disk_bytes)}`,
    },
    {title: 'Log sync', column: 'sync_us', isTime: true},
    {title: 'Round trip', column: 'round_trip_us', isTime: true},
].map(one => (one.isTime ? {factor: 1, scale: LOGARITHMIC, text: format.duration, label: format.durationPower, limit() {}, ...one} : one));

// The element's close() releases its charts.
function nodeCard(page, id) {
    const closed = new AbortController(),
        signal = AbortSignal.any([page.signal, closed.signal]);
    const title = h('div.title'),
        captions = CHARTS.map(() => h('div.title'));
    const charts = CHARTS.map(({title: name, scale, text, label, isTime}) =>
        chart({signal}, {name: `${name} of node ${id}`, lines: [{name: isTime ? 'Longest' : 'In use', tone: 'first', isFilled: !isTime}], scale, text, label}),
    );
    const element = h('section.card.stack', title, h('div.triple', captions.map((caption, i) => h('div', caption, charts[i]))));

    element.close = () => closed.abort();
    element.show = (node, times) => {
        update(title, h('h2', `Node ${id}`), !node.answered && badge('not responding', 'bad'));
        CHARTS.forEach(({title: name, column, factor, limit, isTime}, i) => {
            update(captions[i], h('h3', name), h('span.lead', limit(node)));
            charts[i].show(
                times,
                node[column].slice(-times.length).map(value => (value === null || (isTime && value === 0) ? null : value * factor)),
            );
        });
    };
    return element;
}

// All charts share one time axis. It starts at the first sample, so a new cluster fills them too.
function timesOf({start, step_us, nodes}) {
    const length = nodes[0]?.cpu_us.length ?? 0;
    const firsts = nodes.map(node => node.cpu_us.findIndex(value => value !== null)).filter(first => first >= 0);

    return Array.from({length}, (_, i) => Date.parse(start) / 1000 + ((i + 1) * step_us) / 1e6).slice(Math.min(length - STEPS_MIN, ...firsts));
}

export function nodes(page) {
    const list = h('div.stack.cards'),
        pages = pager(NODES_SHOWN, () => poll.refresh());
    const period = choice('Period', {'10m': '10 minutes', '1h': 'Hour', '24h': 'Day'}, () => poll.refresh());
    let cards = new Map();

    function draw(answer) {
        const times = timesOf(answer),
            before = cards;

        cards = new Map(answer.nodes.map(({node}) => [node, before.get(node) ?? nodeCard(page, node)]));
        for (const [id, old] of before) if (!cards.has(id)) old.close();
        if ([...cards.keys()].join() !== [...before.keys()].join()) list.replaceChildren(...cards.values());
        for (const node of answer.nodes) cards.get(node.node).show(node, times);
        pages.show(cards.size, answer.next_cursor, span => `Nodes ${span}, in order of id`);
    }

    const poll = live(page, ask => ask('resources', {window: period.value, limit: NODES_SHOWN, cursor: pages.cursor()}), draw);

    return [
        heading('Nodes', 'The resources of each node, and its round trip to the farthest other node. For CPU, 100\u00a0% is one core.'),
        h('div.toolbar', period, pages),
        poll,
        list,
    ];
}
