// A box for SQL, with its rows or its plan, now or in the past.
import {isAdmin, logInByLink, post, state} from './api.js';
import {h, replace} from './dom.js';
import * as format from './format.js';
import {loginForms} from './login.js';
import {drawPlan} from './plan.js';
import {card, empty, heading, note, table, toast} from './ui.js';

const ROWS_SHOWN = 500,
    VALUE_SHOWN = 2000;
const SECONDS_AGO = [14400, 7200, 3600, 1800, 600, 300, 120, 60, 30, 10, 5, 0];
const NUMBERS = /^(int[248]|float[48]|numeric|oid|money)$/;

// It outlives a visit to another page, but not a change of the role.
let draft = null;

// ---- results ----

const drawValue = value => (value === null ? h('span.null', 'null') : value.length > VALUE_SHOWN ? `${value.slice(0, VALUE_SHOWN)}…` : value);

function drawResult({command, columns, rows, truncated}) {
    if (command === 'EXPLAIN' && rows.length > 0 && /^[A-Z][^\n]*$/.test(rows[0][0]))
        return card('Plan', null, drawPlan(rows.map(row => row[0]).join('\n')));
    return h(
        'div.card.stack.result',
        columns.length > 0 &&
            table(
                'Rows',
                columns.map((column, i) => [column.name, row => drawValue(row[i]), NUMBERS.test(column.type) ? 'number' : null]),
                rows,
            ),
        h(
            'p.lead',
            command.replace(/^SELECT (\d+)$/, (_, rows) => format.count(Number(rows), 'row')),
            truncated && `; the first ${format.number(rows.length)} are shown`,
        ),
    );
}

// The position counts characters from 1, in the text that was sent.
function drawFailure(problem, text, prefix) {
    const before = problem.position > prefix.length && [...text].slice(0, problem.position - prefix.length - 1).join('');
    const start = before !== false && before.lastIndexOf('\n') + 1,
        [, word, rest] = before === false ? [] : /^(\S*)(.*)/.exec(text.slice(before.length));

    return h(
        'div.note.bad.stack',
        h('p', h('b', format.sentence(problem.message)), problem.sqlstate && ` (${problem.sqlstate})`),
        before !== false && h('pre', before.slice(start), h('mark', word || ' '), rest),
        [problem.sql_detail, problem.hint].map(more => more && h('p', more)),
    );
}

// ---- the box ----

function editor(page) {
    const text = h(
        'textarea',
        {
            'rows': 6,
            'spellcheck': 'false',
            'autocapitalize': 'off',
            'aria-label': 'SQL',
            'oninput'() {
                draft.text = text.value;
            },
        },
        draft.text,
    );
    const database = h('input', {
        value: draft.database,
        size: 12,
        spellcheck: 'false',
        autocapitalize: 'off',
        oninput() {
            draft.database = database.value;
        },
    });
    const slider = h('input', {
        type: 'range',
        min: 0,
        max: SECONDS_AGO.length - 1,
        value: SECONDS_AGO.length - 1,
        oninput: showTime,
        onchange: travel,
    });
    const stop = h('button', {hidden: true, onclick: () => request.abort()}, 'Stop');
    const when = h('b', {'aria-hidden': 'true'}),
        summary = h('p.lead', {role: 'status'}),
        results = h('div.stack');
    const secondsAgo = () => SECONDS_AGO[slider.value];
    let request = new AbortController(),
        lastQuery = null;

    function showTime() {
        when.textContent = secondsAgo() === 0 ? 'now' : `${format.duration(1e6 * secondsAgo())} ago`;
        slider.setAttribute('aria-valuetext', when.textContent);
    }

    async function send(prefix, more) {
        const typed = text.value,
            ago = secondsAgo(),
            mine = new AbortController();
        const body = {sql: prefix + typed, database: database.value, limit: ROWS_SHOWN, as_of: ago > 0 ? `-${ago}s` : undefined, ...more};

        request.abort();
        request = mine;
        stop.hidden = false;
        summary.textContent = 'Running…';
        try {
            const answer = await post('sql', body, AbortSignal.any([mine.signal, page.signal]));
            const shown = answer.results.slice(prefix.includes(';') ? 1 : 0);
            const past = ago > 0 ? `, and read the data of ${format.time(Date.now() - 1000 * ago)}` : '';

            summary.textContent = `Took ${format.duration(answer.duration_us)}${past}.`;
            replace(
                results,
                answer.notices.map(notice => note('plain', h('b', notice.severity), ' ', notice.message)),
                shown.map(drawResult),
            );
            if (prefix === '') lastQuery = shown.every(result => result.command.startsWith('SELECT') && result.columns.length > 0) ? typed : null;
        } catch (problem) {
            if (request !== mine) return;
            summary.textContent = mine.signal.aborted ? 'Stopped. What had committed by then stays.' : 'Failed.';
            replace(results, !mine.signal.aborted && drawFailure(problem, typed, prefix));
        }
        stop.hidden = request === mine;
    }

    // Only a query is repeated by the slider, and it cannot write then.
    function travel() {
        if (lastQuery === text.value) send(secondsAgo() === 0 ? 'SET TRANSACTION READ ONLY;' : '');
    }

    text.onkeydown = event => {
        if (event.key === 'Enter' && (event.ctrlKey || event.metaKey)) send('');
    };
    showTime();
    replace(results, empty('Run a query, then pull the slider to the left: it shows the same rows as they were.'));
    return [
        h(
            'div.card.stack',
            text,
            h(
                'div.toolbar',
                h(
                    'div.buttons',
                    h('button.primary', {'onclick': () => send(''), 'title': 'Ctrl+Enter', 'aria-keyshortcuts': 'Control+Enter'}, 'Run'),
                    h('button', {onclick: () => send('EXPLAIN (FORMAT TEXT) ', {params: []})}, 'Show the plan'),
                    stop,
                ), // with params the node takes one statement only
                h('label.inline', 'Database', database),
                h('label.inline.past', 'Time', slider, when),
            ),
        ),
        summary,
        results,
    ];
}

// An operator without an account may make a link for any role, and so one for this tab.
function askForAccount(page) {
    async function useLink() {
        await post('console/links')
            .then(({link}) => logInByLink(link.url.split('#link=')[1]))
            .then(page.restart, problem => toast(format.sentence(problem.message), 'bad'));
    }
    return h(
        'div.narrow',
        card(
            'SQL needs an account',
            'This node trusts your address for the other pages. A statement always runs as a role.',
            isAdmin() && h('button.primary', {onclick: useLink}, 'Continue as the first superuser'),
            h('details', h('summary', 'Log in as another role'), loginForms(page)),
        ),
    );
}

export function sql(page) {
    const top = heading('SQL', 'Each run is a session of its own, with the rights of your role. It commits unless it fails.');

    if (state.caller.proof === 'trust') return [top, askForAccount(page)];
    if (draft?.role !== state.caller.role)
        draft = {
            role: state.caller.role,
            database: 'defaultdb',
            text: "SELECT schemaname, tablename, tableowner\nFROM pg_tables\nWHERE schemaname = 'public';",
        };
    return [top, editor(page)];
}
