// What has happened to the cluster, the newest first.
import {h} from './dom.js';
import * as format from './format.js';
import {badge, choice, empty, heading, live, table} from './ui.js';

const EVENTS_KEPT = 5000,
    EVENTS_SHOWN = 200;
const KINDS = {all: /./, nodes: /^(node|cluster)_/, ranges: /^(range|lease)_/, schema: /^(ddl|job|setting)$/};
const TONES = {node_lost: 'bad', problem: 'bad', history_shrunk: 'warning', node_connected: 'good', range_repaired: 'good'};

function drawEvents(all) {
    if (all.length === 0) return empty('There is no such event.');
    return table(
        'Events',
        [
            ['Time', event => format.time(event.time)],
            ['Kind', event => badge(event.type.replaceAll('_', ' '), TONES[event.type]), 'minor'],
            [
                'What',
                event => [
                    h('b', [event.node && `Node ${event.node}`, event.range && `Range ${event.range}`].filter(Boolean).join(', ')),
                    ' ',
                    event.text || event.type.replaceAll('_', ' '),
                ],
                'wide',
            ],
        ],
        all.slice(-EVENTS_SHOWN).reverse(),
        event => event.id,
    );
}

export function events(page) {
    let known = [];

    // A node that has restarted counts from 1 again, so a failure makes the page start over.
    async function load(ask) {
        let all = known;

        known = [];
        for (let hasMore = true; hasMore;) {
            const answer = await ask('events', {cursor: all.at(-1)?.id, limit: 1000});

            all = [...all, ...answer.events].slice(-EVENTS_KEPT);
            hasMore = answer.next_cursor !== null;
        }
        return (known = all);
    }

    const kind = choice('Which events', {all: 'All', nodes: 'Nodes', ranges: 'Ranges', schema: 'Changes'}, () => list.refresh());
    const list = live(page, load, all => drawEvents(all.filter(event => KINDS[kind.value].test(event.type))), 3000);

    return [heading('Events', 'What has happened to the cluster lately, the newest first.'), h('div.toolbar', kind), h('div.card', list)];
}
