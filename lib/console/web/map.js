// The Map page: nodes by region, with a square for each range. It requests one page of ranges, however many the cluster has.
import {state} from './api.js';
import {h, replace, update} from './dom.js';
import * as format from './format.js';
import {action, badge, card, code, dotted, empty, facts, heading, isMember, live, missing, nodeBadge, pager, regionOf, table} from './ui.js';

const RANGES_SHOWN = 120,
    MOVES_SHOWN = 6,
    CUT_MS = 30000,
    FRESH_MS = 5000;

const nameOf = range => [range.start_key === null && 'catalog and system', range.tables].filter(Boolean).join(', ') || range.start_key;

// ---- what has changed while the page was open ----

// A range is listed once for each of its spans.
const distinct = ranges => [...new Map(ranges.map(range => [range.id, range])).values()];

class Moves {
    list = [];
    #before = new Map();
    #changedAt = new Map(); // "range/node" -> time

    #add(range, node, text) {
        this.#changedAt.set(`${range.id}/${node}`, Date.now());
        this.list = [{at: Date.now(), text}, ...this.list].slice(0, MOVES_SHOWN);
    }

    compare(ranges) {
        for (const [key, at] of this.#changedAt) if (Date.now() - at > FRESH_MS) this.#changedAt.delete(key);
        for (const range of distinct(ranges)) {
            const old = this.#before.get(range.id);

            for (const node of range.nodes)
                if (old && !old.nodes.includes(node)) this.#add(range, node, `Node ${node} got a replica of range ${range.id}.`);
            if (old?.leaseholder && range.leaseholder && range.leaseholder !== old.leaseholder)
                this.#add(
                    range,
                    range.leaseholder,
                    `The lease of range ${range.id} moved from node ${old.leaseholder} to node ${range.leaseholder}.`,
                );
        }
        this.#before = new Map(
            ranges.map(range => [range.id, {nodes: range.nodes, leaseholder: range.leaseholder ?? this.#before.get(range.id)?.leaseholder}]),
        );
    }

    isFresh(range, node) {
        return this.#changedAt.has(`${range.id}/${node.id}`);
    }
}

// ---- the picture ----

function square(range, node, moves) {
    const kind = !range.nodes.includes(node.id)
        ? 'absent'
        : !node.live
          ? 'silent'
          : !range.quorum
            ? 'stuck'
            : range.leaseholder === node.id
              ? 'lease'
              : 'copy';

    return h(`span.square.${kind}${moves.isFresh(range, node) ? '.fresh' : ''}`, {
        'title': `Range ${range.id}: ${nameOf(range)}`,
        'data-range': range.id,
    });
}

const cutButton = (label, name, nodes) =>
    action(label, {
        what: `Cut off ${name}`,
        path: 'faults/cut',
        body: {nodes: nodes.map(node => node.id), for_ms: CUT_MS},
        done: `The partition of ${name} ends in ${CUT_MS / 1000} seconds.`,
        consequence:
            `For ${CUT_MS / 1000} seconds no messages pass between ${name} and the other nodes. ` +
            'Each range is served by the side that has a majority of its replicas.',
    });

const killButton = node =>
    action('Kill', {
        what: `Kill node ${node.id}`,
        path: 'faults/kill',
        body: {node: node.id},
        done: `Node ${node.id} was killed.`,
        consequence: [
            'Its process ends immediately, as in a crash. It stays down until you start it, for example with ',
            h('code', `linera-cluster restart ${node.id}`),
            '.',
        ],
    });

function describeNode(node, ranges) {
    if (!node.live) return node.silence_ms === null ? 'Unreachable' : `Silent for ${format.roughly(1000 * node.silence_ms)}`;
    const isStuck = ranges.length > 0 && ranges.every(range => !range.quorum); // its leases then serve nothing

    return `${isStuck ? 'No quorum' : format.count(node.leases, 'lease')}, ${format.count(node.ranges, 'replica')}`;
}

function drawNode(node, cluster, ranges, moves) {
    const isAsked = node.id === cluster.node;

    return h(
        `div.node${node.live ? '' : '.down'}`,
        {'data-key': node.id},
        h('div.title', h('h3', `Node ${node.id}`), nodeBadge(node)),
        h('p.lead', describeNode(node, ranges), isAsked && ' · serves this page'),
        h(
            'div.squares',
            {'aria-hidden': 'true'},
            distinct(ranges).map(range => square(range, node, moves)),
        ),
        state.caller.chaos &&
            node.live &&
            cluster.nodes.length > 1 &&
            h('div.buttons', cutButton('Cut off', `node ${node.id}`, [node]), !isAsked && killButton(node)),
        state.caller.chaos && !node.live && h('p.lead.revive', 'If it was killed: ', h('code', `linera-cluster restart ${node.id}`)),
    );
}

function drawRegions(cluster, ranges, moves) {
    const regions = new Map();

    for (const node of cluster.nodes.filter(isMember)) regions.set(regionOf(node), [...(regions.get(regionOf(node)) ?? []), node]);
    return h(
        'div.regions',
        [...regions].map(([name, nodes]) =>
            h(
                'section.region',
                {'data-key': `${name}`, 'style': {'--nodes': Math.min(nodes.length, 3)}},
                h(
                    'div.title',
                    h('h2', name ?? (regions.size > 1 ? 'No region' : 'Nodes')),
                    state.caller.chaos && regions.size > 1 && cutButton('Cut off region', `region ${name ?? 'none'}`, nodes),
                ),
                h(
                    'div.nodes',
                    nodes.map(node => drawNode(node, cluster, ranges, moves)),
                ),
            ),
        ),
    );
}

const legend = () =>
    h(
        'ul.key',
        [
            ['lease', 'leaseholder'],
            ['copy', 'replica'],
            ['copy.fresh', 'just moved here'],
            ['absent', 'no replica'],
            ['silent', 'replica on a silent node'],
            ['stuck', 'no quorum'],
        ].map(([kind, text]) => h('li', h(`span.square.${kind}`), text)),
    );

function drawFaults(faults) {
    const cuts = faults.filter(fault => fault.kind === 'partition');

    return (
        faults.length > 0 &&
        h(
            'div.note.warning.title',
            cuts.length > 0
                ? `Injected fault: this node is cut off from ${cuts.map(cut => (cut.peers ? format.nodes(cut.peers) : 'all others')).join(' and ')}.`
                : `Faults injected into this node: ${faults.map(fault => fault.kind).join(', ')}.`,
            action('Heal', {what: 'Heal all faults', path: 'faults/heal', done: 'The faults were removed.'}),
        )
    );
}

// The squares of one range light up on all nodes.
function pointAt(picture, event) {
    for (const lit of picture.querySelectorAll('.lit')) lit.classList.remove('lit');
    if (event.target.dataset.range)
        for (const same of picture.querySelectorAll(`[data-range="${event.target.dataset.range}"]`)) same.classList.add('lit');
}

// ---- the lists ----

const rangeLink = id => h('a', {'href': `#/map/${id}`, 'aria-label': `Range ${id}`}, id);

function drawRanges(ranges) {
    return table(
        'Ranges',
        [
            ['Range', range => rangeLink(range.id)],
            ['Data', range => [dotted(nameOf(range)), range.start_values && h('small.clip', `from ${range.start_values}`)], 'wide'],
            [
                'Lease',
                range => (!range.quorum ? badge('no quorum', 'bad') : range.leaseholder ? `node ${range.leaseholder}` : badge('none', 'warning')),
            ],
            ['Replicas', range => range.nodes.toSorted((a, b) => a - b).join(', '), 'minor'],
            ['Size', range => format.bytes(range.size_bytes), 'number minor'],
            ['Lease checks/s', range => format.number(range.reads_per_second), 'number minor'],
            ['Raft proposals/s', range => format.number(range.writes_per_second), 'number minor'],
        ],
        ranges,
        range => `${range.id}/${range.span}`,
    );
}

function drawBusiest({ranges, missing_nodes}) {
    const usual = ({statements: [first]}) => first && h('a.plain', {href: `#/statements/${first.id}`}, code(first.statement));
    const hottest = ({keys: [key]}) => (key ? `${key.percent} %${key.waiters > 0 ? `, ${key.waiters} waiting` : ''}` : '–');

    return [
        missing(missing_nodes),
        ranges.length === 0
            ? empty('No range is busy.')
            : table(
                  'Busiest ranges',
                  [
                      ['Range', range => rangeLink(range.id)],
                      [
                          'Table and top statement',
                          range => [dotted(range.keys[0]?.table ?? range.table ?? 'catalog and system'), usual(range)],
                          'wide',
                      ],
                      ['Busiest key', hottest, 'number'],
                      ['Sampled reads/s', range => format.number(range.reads_per_second), 'number minor'],
                      ['Sampled commits/s', range => format.number(range.writes_per_second), 'number minor'],
                  ],
                  ranges,
                  range => range.id,
              ),
    ];
}

const bound = (key, values) => (values ? [values, h('small', key)] : key);

const describeWork = range => `${format.count(range.reads_per_second, 'lease check')} and ${format.count(range.writes_per_second, 'Raft proposal')}`;

function oneRange(page) {
    return [
        h('a.back', {href: '#/map'}, 'Map'),
        heading(`Range ${page.id}`, 'What it contains, and why it moves, splits or stays.'),
        live(
            page,
            ask => Promise.all([ask(`ranges/${page.id}`), ask(`ranges/${page.id}/why`)]),
            ([{range}, {why}]) =>
                h(
                    'div.pair',
                    card(
                        'Details',
                        null,
                        facts(
                            ['Data', [dotted(nameOf(range)), range.spans > 1 && h('small', `the first of ${range.spans} spans`)]],
                            ['From', bound(range.start_key, range.start_values) ?? 'the first key'],
                            [range.end_key === null ? 'To' : 'Before', bound(range.end_key, range.end_values) ?? 'the last key'],
                            ['Lease', range.leaseholder ? `node ${range.leaseholder}` : 'none'],
                            ['Size', format.bytes(range.size_bytes)],
                            ['Replicas', range.replicas.map(r => `node ${r.node} (${r.type}${r.live ? '' : ', silent'})`).join(', ')],
                            ['Per second', describeWork(range)],
                        ),
                    ),
                    card(
                        'Placement decisions',
                        null,
                        facts(
                            ...[
                                ['Replicas', why.replicas],
                                ['Lease', why.lease],
                                ['Split', why.split],
                                ['Merge', why.merge],
                                ['Last change', why.last_change],
                                ['Advice', why.advice],
                            ].map(([name, text]) => [name, format.sentence(text)]),
                        ),
                    ),
                ),
        ),
    ];
}

export function map(page) {
    if (page.id !== null) return oneRange(page);
    const moves = new Moves(),
        list = h('div.stack'),
        pages = pager(RANGES_SHOWN, () => picture.refresh());
    const filter = h('input', {type: 'search', placeholder: 'All tables', onchange: pages.restart});

    const load = ask =>
        Promise.all([
            ask('cluster'),
            ask('ranges', {limit: RANGES_SHOWN, table: filter.value.trim(), cursor: pages.cursor()}),
            state.caller.chaos ? ask('faults') : {faults: []},
        ]).catch(problem => {
            if (problem.status >= 400 && problem.status < 500) {
                replace(list, empty('None.'));
                replace(pages);
            }
            throw problem;
        });
    const picture = live(
        page,
        load,
        ([cluster, {ranges, next_cursor}, {faults}]) => {
            moves.compare(ranges);
            update(list, drawRanges(ranges));
            pages.show(ranges.length, next_cursor, span => `Ranges ${span}, in key order`);
            return [
                drawFaults(faults),
                drawRegions(cluster, ranges, moves),
                legend(),
                moves.list.length > 0 &&
                    h(
                        'ul.moves',
                        moves.list.map(move => h('li', h('span.lead', format.time(move.at)), ' ', move.text)),
                    ),
            ];
        },
        1000,
    );
    const top = heading(
        'Map',
        'Tables are split into ranges, one square each. A range has replicas on several nodes, and needs a majority of them: its quorum. ' +
            'The leaseholder serves its reads and writes.',
    );

    if (state.caller.rights === 'role') return [top, picture];
    picture.onpointerover = event => pointAt(picture, event);
    picture.onclick = event => {
        if (event.target.dataset.range) location.hash = `#/map/${event.target.dataset.range}`;
    };
    return [
        top,
        h('div.toolbar', h('label.inline', 'Table', filter), pages),
        picture,
        card(
            'Busiest ranges',
            'Estimated from a sample of recent requests at all replicas. ' +
                'A busy range splits automatically, unless one key gets most of its requests.',
            live(page, ask => ask('hot-ranges', {limit: 5}), drawBusiest, 4000),
        ),
        card(
            'Ranges on the map',
            'Counted at the leaseholder over about a second, so these figures differ from the samples above. ' +
                "Reads, locks, writes and the cluster's own work all check the lease.",
            list,
        ),
    ];
}
