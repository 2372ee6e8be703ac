// The Tenants page: what each tenant uses, next to its limits.
import {needQuorum} from './api.js';
import {h} from './dom.js';
import * as format from './format.js';
import {badge, bar, empty, heading, live, table} from './ui.js';

const TENANTS_SHOWN = 100;

const usage = (used, limit, show) => (limit === null ? show(used) : [`${show(used)} of ${show(limit)}`, bar(used / limit)]);

function drawTenants(answer) {
    const all = answer.tenants.toSorted((a, b) => b.cpu_us - a.cpu_us);

    if (all.length === 0) return empty('There are no tenants. "linera-admin tenant create" adds one.');
    return [
        table(
            'Tenants',
            [
                ['Tenant', t => [h('b', t.name), ' ', t.state === 'suspended' && badge(t.state, 'warning')], 'wide'],
                ['Weight', t => t.cpu_weight, 'number minor'],
                ['CPU time', t => format.duration(t.cpu_us), 'number'],
                ['Connections', t => usage(t.connections, t.max_connections, format.number), 'number minor'],
                ['Queued', t => format.number(t.queued), 'number minor'],
                ['Memory', t => format.bytes(t.memory_bytes), 'number minor'],
                ['Disk', t => usage(t.disk_bytes, t.max_disk_bytes, format.bytes), 'number'],
                ['History', t => usage(t.history_bytes, t.max_history_bytes, format.bytes), 'number minor'],
            ],
            all.slice(0, TENANTS_SHOWN),
            t => t.name,
        ),
        all.length > TENANTS_SHOWN && h('p.lead', `Showing the busiest ${TENANTS_SHOWN} of ${format.count(all.length, 'tenant')}.`),
    ];
}

export function tenants(page) {
    return [
        heading('Tenants', 'Databases and roles with a CPU weight or limits of their own.'),
        h(
            'div.card',
            live(page, ask => needQuorum() ?? ask('tenants'), drawTenants, 10000),
        ),
    ];
}
