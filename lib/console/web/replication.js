// The Replication page: logical replication slots and subscriptions.
import {needQuorum} from './api.js';
import {h} from './dom.js';
import * as format from './format.js';
import {badge, card, empty, heading, live, table} from './ui.js';

const TONES = {active: 'good', streaming: 'good', inactive: 'warning', retrying: 'warning', lost: 'bad', paused: 'bad'};

const named = one => [h('b', one.name), h('small', [one.database, one.plugin].filter(Boolean).join(' · '))];
const state = one => badge(one.state, TONES[one.state]);

function drawSlots(slots) {
    if (slots.length === 0) return empty('There are no replication slots.');
    return table(
        'Slots',
        [
            ['Slot', named, 'wide'],
            ['State', state],
            ['Behind', slot => format.roughly(slot.behind_us), 'number'],
            ['Invalidated at', slot => format.time(slot.expires, false), 'number minor'],
            ['Transactions', slot => format.number(slot.transactions), 'number minor'],
            ['Sent', slot => format.bytes(slot.bytes), 'number minor'],
        ],
        slots,
        slot => slot.name,
    );
}

function drawSubscriptions(subscriptions) {
    if (subscriptions.length === 0) return empty('There are no subscriptions.');
    return table(
        'Subscriptions',
        [
            ['Subscription', s => [named(s), s.sqlstate && h('small.failed', [s.sqlstate, s.error].filter(Boolean).join(': '))], 'wide'],
            ['State', state],
            ['Lag', s => format.duration(s.lag_us), 'number'],
            ['Rows written', s => format.number(s.rows_written), 'number minor'],
            ['Job', s => s.job, 'number minor'],
        ],
        subscriptions,
        s => s.job,
    );
}

export function replication(page) {
    const draw = answer =>
        h(
            'div.stack.cards',
            card('Slots', 'A slot retains history until its consumer has confirmed it, or until it is invalidated.', drawSlots(answer.slots)),
            card('Subscriptions', 'A subscription applies the changes of another server. It pauses at an error in the data.', drawSubscriptions(answer.subscriptions)),
        );

    return [heading('Replication', 'Logical replication from and to this cluster.'), live(page, ask => needQuorum() ?? ask('replication'), draw, 3000)];
}
