// The Overview page: the cluster's health, throughput, latency and nodes.
import {state} from './api.js';
import {LINEAR, LOGARITHMIC, STEPS_MIN, chart} from './chart.js';
import {h, update} from './dom.js';
import * as format from './format.js';
import {badge, card, choice, endButton, heading, isMember, live, nodeBadge, note, regionOf, table, tiles} from './ui.js';

// ---- health ----

// Headlines for the doctor's most common rules. For the others, the finding itself is the headline.
const HEADLINES = {
    'cluster-waiting': 'The cluster is not bootstrapped yet',
    'quorum-lost': 'The quorum is lost: some data cannot be read or written',
    'no-replica': 'Some data has no reachable replica',
    'region-down': 'A region is unreachable',
    'no-leader': 'Some data is waiting for a leader',
    'cut-off': 'A node is cut off',
    'node-down': 'A node is down',
    'slow-disk': 'A disk is slow',
    'store-read-only': 'A disk is full',
    'table-damaged': 'A table is damaged',
    'store-stopped': 'A store has stopped',
    'disk-nearly-full': 'A disk is nearly full',
    'under-replicated': 'Some data is under-replicated',
    'blocker': 'A session is blocking others',
    'long-transaction': 'A transaction has been open for a long time',
    'hot-key': 'One key is hot',
    'worker-stalled': 'A node is stalling',
    'clock-skew': 'A clock is wrong',
    'job-failed': 'A job has failed',
    'schedule-failing': 'Scheduled backups are failing',
    'connection-leak': 'An application is leaking connections',
    'connections-full': 'A node is running out of connections',
    'error-burst': 'A statement keeps failing',
    'no-retry': 'An application does not retry after conflicts',
    'sequence-near-end': 'A sequence is running out of values',
    'plan-regressed': 'A statement has a slower plan than before',
    'full-scans': 'A statement keeps scanning a whole table',
    'backup-vanished': 'A backup has vanished',
    'node-outlier': 'A node is much slower than the others',
    'slow-link': 'The network between two nodes is slow',
    'limit-reached': 'A limit is refusing work',
    'limit-near': 'A limit will soon be reached',
    'credential-expires': 'A credential expires soon',
    'login-refused': 'Logins are being refused',
    'sessions-ended': 'Sessions keep being ended',
    'job-errors': 'A job keeps failing',
    'slow-statements': 'A statement is slow',
};
const PAGE_OF_RULE = {
    'blocker': 'sessions',
    'long-transaction': 'sessions',
    'hot-key': 'map',
    'node-down': 'map',
    'quorum-lost': 'map',
    'cut-off': 'map',
    'region-down': 'map',
    'job-failed': 'jobs',
    'subscription-stopped': 'replication',
    'subscription-differs': 'replication',
    'slot-behind': 'replication',
    'slot-lost': 'replication',
    'slow-statements': 'waits',
    'cpu-saturated': 'waits',
    'node-outlier': 'nodes',
    'job-errors': 'jobs',
    'job-paused': 'jobs',
    'schedule-failing': 'backups',
    'connection-leak': 'sessions',
    'connections-full': 'nodes',
    'full-scans': 'tables',
    'backup-vanished': 'backups',
};
const TONES = {error: 'bad', warning: 'warning', note: 'plain'};

// One problem often produces a finding for each of many ranges. Show only the first.
function fold(findings) {
    const groups = new Map();

    findings.forEach((finding, i) => {
        const key = finding.range !== null || findings[i - 1]?.range != null ? finding.rule : i;

        if (groups.has(key)) groups.get(key).hasMore = true;
        else groups.set(key, {...finding});
    });
    return [...groups.values()];
}

function withCommand({advice, command}) {
    const text = format.sentence(advice);
    const at = command ? text.lastIndexOf(command) : -1;

    if (at < 0) return text;
    return [text.slice(0, at), h('code', command), advice.endsWith(command) ? '' : text.slice(at + command.length)];
}

function advice(finding) {
    const page = PAGE_OF_RULE[finding.rule];

    return [
        finding.advice && h('p.advice', h('b', 'What to do: '), withCommand(finding)),
        (page || finding.session || finding.statement) &&
            h(
                'div.buttons',
                {'data-key': `${finding.session}`},
                finding.session && endButton(finding.session),
                finding.statement && h('a', {href: `#/statements/${finding.statement}`}, 'See the statement'),
                page && h('a', {href: `#/${page}`}, `See the ${page}`),
            ),
    ];
}

const what = finding => format.sentence(finding.what) + (finding.hasMore ? ' Other ranges have the same problem.' : '');

const healthSummary = (sign, headline, ...more) =>
    h('div.health-summary', h('span.sign', {'aria-hidden': 'true'}, sign), h('div.stack', h('div', {role: 'status'}, headline), more));

function drawUnknown() {
    return h(
        'section.card.health.warning',
        healthSummary('?', h('h2', 'The state of the cluster is unknown'), h('p', 'This node is not responding.')),
    );
}

const problemsOf = ({findings, workload = []}) => [...fold(findings), ...workload];

function drawHealth(answer) {
    const [worst, ...others] = problemsOf(answer),
        tone = worst ? TONES[worst.severity] : 'good',
        rest = [...others, ...answer.notes];
    const headline = worst ? HEADLINES[worst.rule] : 'The cluster is healthy';

    return h(
        `section.card.health.${tone}`,
        healthSummary(
            worst ? '!' : '✓',
            headline ? h('h2', headline) : h('h2.long', what(worst)),
            worst
                ? [headline && h('p', what(worst)), advice(worst)]
                : h('p', 'The doctor has checked the nodes, ranges, disks, clocks, sessions, jobs and workload, and found no problems.'),
        ),
        rest.length > 0 &&
            h(
                'ul.findings',
                rest.map(finding => h('li', badge(finding.severity, TONES[finding.severity]), h('div', h('p', what(finding)), advice(finding)))),
            ),
    );
}

// When the node stops responding, the last problem stays on the page, because it may be the cause. A healthy status does not.
function health(page) {
    let wasHealthy = false;

    async function load(ask) {
        try {
            const answer = await ask('findings');

            wasHealthy = problemsOf(answer).length === 0;
            return answer;
        } catch (problem) {
            if (problem.status !== 0 || !wasHealthy) throw problem;
            return null;
        }
    }
    return live(page, load, answer => (answer === null ? drawUnknown() : drawHealth(answer)), 3000);
}

// ---- throughput and latency ----

// The copies of a dead node's samples lack its last seconds, so this tab keeps what it has seen: step -> node -> slot -> sample.
const seen = new Map();
const STEPS_MAX = 1440;

function remember(answer) {
    const first = (Date.parse(answer.start) * 1000) / answer.step_us,
        length = answer.nodes[0]?.statements.length ?? 0;
    const nodes = seen.get(answer.step_us) ?? seen.set(answer.step_us, new Map()).get(answer.step_us);

    for (const n of answer.nodes) {
        const slots = nodes.get(n.node) ?? nodes.set(n.node, new Map()).get(n.node);

        n.statements.forEach((count, i) => count !== null && slots.set(first + i, [count, n.errors[i], n.p50_us[i], n.p99_us[i]]));
        for (const slot of slots.keys()) if (slot < first + length - STEPS_MAX) slots.delete(slot);
    }
    const all = Array.from({length}, (_, i) => [first + i, [...nodes.values()].map(slots => slots.get(first + i)).filter(Boolean)]);
    const firstKnown = all.findIndex(([, samples]) => samples.length > 0);

    return all.slice(Math.min(firstKnown < 0 ? length : firstKnown, length - STEPS_MIN)); // a new cluster fills the chart too
}

// Rates add up. Quantiles do not, so each is that of the slowest node.
function columnsOf(answer) {
    const slots = remember(answer),
        seconds = answer.step_us / 1e6;
    const rate = i => slots.map(([, samples]) => (samples.length > 0 ? format.sum(samples.map(sample => sample[i])) / seconds : null));
    const worst = i => slots.map(([, samples]) => Math.max(0, ...samples.map(sample => sample[i])) || null);

    return {times: slots.map(([slot]) => (slot + 1) * seconds), statements: rate(0), errors: rate(1), p50: worst(2), p99: worst(3)};
}

function workload(page, onFigures) {
    const rates = chart(page, {
        name: 'Statements per second',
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
            {name: 'p50', tone: 'first'},
            {name: 'p99', tone: 'second'},
        ],
        scale: LOGARITHMIC,
        text: format.duration,
        label: format.durationPower,
    });
    const period = choice('Period', {'10m': '10 minutes', '1h': 'Hour', '24h': 'Day'}, () => gaps.refresh());
    const gaps = live(
        page,
        ask => ask('throughput', {window: period.value}),
        answer => {
            const {times, statements, errors, p50, p99} = columnsOf(answer);
            const silent = answer.nodes.filter(node => !node.answered).map(node => node.node);

            rates.show(times, statements, errors);
            latency.show(times, p50, p99);
            onFigures(statements.at(-1), p99.at(-1));
            return silent.length > 0 && note('warning', `The latest figures exclude ${format.nodes(silent)}, which did not respond.`);
        },
    );

    return [
        h('div.toolbar', h('h2', 'Workload'), period),
        gaps,
        h(
            'div.pair',
            card('Statements per second', 'Total across all nodes.', rates),
            card('Latency', 'Statement latency on the slowest node.', latency),
        ),
    ];
}

// ---- nodes ----

function drawNodes(nodes) {
    const known = text => node => (node.live ? text(node) : '–');

    return table(
        'Nodes',
        [
            ['Node', node => h('b', node.id)],
            ['State', nodeBadge],
            ...(nodes.some(regionOf) ? [['Region', regionOf]] : []),
            ['SQL address', node => node.sql, 'minor'],
            ['Replicas', known(node => format.number(node.ranges)), 'number minor'],
            ['Leases', known(node => format.number(node.leases)), 'number minor'],
            ['Disk used', node => format.bytes(node.disk_used_bytes), 'number minor'],
            ['Disk free', node => format.bytes(node.disk_available_bytes), 'number'],
            ['Uptime', node => format.roughly(node.uptime_us), 'number minor'],
        ],
        nodes,
        node => node.id,
    );
}

export function overview(page) {
    const summary = h('div');
    let nodes = [],
        rate,
        p99;

    function drawSummary() {
        const regions = new Set(nodes.map(regionOf).filter(Boolean)).size;

        update(
            summary,
            tiles(
                [
                    'Nodes up',
                    nodes.length > 0 ? `${nodes.filter(node => node.live).length} of ${nodes.length}` : '–',
                    regions > 0 && `in ${format.count(regions, 'region')}`,
                ],
                ['Statements', format.number(rate), 'per second'],
                ['Latency', format.duration(p99), p99 === null ? 'no recent statements' : 'p99'],
                ['Disk used', format.bytes(format.sum(nodes.map(node => node.disk_used_bytes))), 'by all replicas and logs'],
            ),
        );
    }

    if (state.caller.rights === 'role') return [heading('Overview'), health(page)];
    drawSummary();
    return [
        heading('Overview'),
        health(page),
        summary,
        workload(page, (...figures) => {
            [rate, p99] = figures;
            drawSummary();
        }),
        card(
            'Nodes',
            null,
            live(
                page,
                ask => ask('nodes'),
                answer => {
                    nodes = answer.nodes.filter(isMember);
                    drawSummary();
                    return drawNodes(nodes);
                },
            ),
        ),
    ];
}
