// Long work that outlives its client and its node.
import {needQuorum} from './api.js';
import {h} from './dom.js';
import * as format from './format.js';
import {action, badge, bar, code, empty, heading, live, table} from './ui.js';

const JOBS_SHOWN = 100;
const TONES = {running: 'good', paused: 'warning', reverting: 'warning', failed: 'bad'};

const isOpen = job => job.state === 'running' || job.state === 'paused';

function progress(job) {
    const done = /backup|archive/.test(job.kind) ? format.bytes(job.rows_done) : format.count(job.rows_done, 'row');

    return [done, isOpen(job) && job.rows_total !== null && bar(job.rows_done / job.rows_total)];
}

function buttons(job) {
    const order = (label, done, consequence) =>
        action(label, {
            what: `${label} job ${job.id}`,
            verb: `${label} the job`,
            path: `jobs/${job.id}/${label.toLowerCase()}`,
            done: `Job ${job.id} was ${done}.`,
            consequence,
        });

    return (
        isOpen(job) &&
        h(
            'div.buttons.row',
            {'data-key': job.state},
            job.state === 'paused' ? order('Resume', 'resumed') : order('Pause', 'paused'),
            order('Cancel', 'cancelled', 'The job undoes its work, and its statement fails.'),
        )
    );
}

function drawJobs(answer) {
    const all = answer.jobs.toSorted((a, b) => isOpen(b) - isOpen(a) || b.id - a.id);

    if (all.length === 0) return empty('There has been no job yet.');
    return [
        table(
            'Jobs',
            [
                ['Job', job => h('b', job.id), 'minor'],
                [
                    'What',
                    job => [
                        code(job.statement),
                        h('small', [job.kind, isOpen(job) && job.phase, job.error ?? job.sqlstate].filter(Boolean).join(' · ')),
                    ],
                    'wide',
                ],
                ['State', job => badge(job.state, TONES[job.state])],
                ['Done', progress, 'number minor'],
                ['Began', job => format.time(job.created), 'number minor'],
                ...(all.some(isOpen) ? [['', buttons, 'number']] : []),
            ],
            all.slice(0, JOBS_SHOWN),
            job => job.id,
        ),
        all.length > JOBS_SHOWN && h('p.lead', `These are ${JOBS_SHOWN} of ${format.count(all.length, 'job')}.`),
    ];
}

export function jobs(page) {
    return [
        heading('Jobs', 'Schema changes, backups and other long work. If a node stops, another one continues its jobs.'),
        h(
            'div.card',
            live(page, ask => needQuorum() ?? ask('jobs'), drawJobs, 3000),
        ),
    ];
}
