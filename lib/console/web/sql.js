// The SQL page: an editor that shows a statement's rows or plan, on current or historical data.
import {isAdmin, logInByLink, post, state} from './api.js';
import {h, replace} from './dom.js';
import * as format from './format.js';
import {loginForms} from './login.js';
import {drawPlan} from './plan.js';
import {card, empty, heading, note, onePress, table, toast} from './ui.js';

const ROWS_SHOWN = 500,
    VALUE_SHOWN = 2000,
    VALUE_UNWRAPPED = 80;
const SECONDS_AGO = [14400, 7200, 3600, 1800, 600, 300, 120, 60, 30, 10, 5, 0];
const NUMBERS = /^(int[248]|float[48]|numeric|oid|money)$/;
const PLANNED = /^(\s|\(|--.*\n|\/\*([^*]|\*(?!\/))*\*\/)*(select|with|values|table|insert|update|delete|merge)\b/i;
const EXAMPLE = "SELECT schemaname, tablename, tableowner\nFROM pg_tables\nWHERE schemaname = 'public';";

// ---- state that outlives the page ----

const DRAFT = 'linera.draft';

// The editor is kept while the user views other pages, with its results and any running statement.
let opened = null;

export function closeEditor() {
    opened?.controller.abort();
    opened = null;
}

export const forgetDraft = () => sessionStorage.removeItem(DRAFT);

function loadDraft() {
    const draft = JSON.parse(sessionStorage.getItem(DRAFT));

    return draft?.role === state.caller.role ? draft : {database: 'defaultdb', text: EXAMPLE};
}

// The draft survives a reload. A browser may write this storage to disk, so a draft that may contain a secret is not saved.
function saveDraft(text, database) {
    if (text.length > 65536 || /password|secret/i.test(text)) forgetDraft();
    else sessionStorage.setItem(DRAFT, JSON.stringify({role: state.caller.role, database, text}));
}

// ---- results ----

function drawValue(value) {
    if (value === null) return h('span.null', 'null');
    return value.length <= VALUE_UNWRAPPED ? value : h('span.wrapped', value.slice(0, VALUE_SHOWN), value.length > VALUE_SHOWN && '…');
}

function drawResult({command, columns, rows, truncated}) {
    if (command === 'EXPLAIN' && rows.length > 0 && /^[A-Z][^\n]*$/.test(rows[0][0]))
        return card('Plan', null, drawPlan(rows.map(row => row[0]).join('\n')));
    return h(
        'div.card.stack.result',
        h(
            'p.lead',
            command.replace(/^SELECT (\d+)$/, (_, rows) => format.count(Number(rows), 'row')),
            truncated && `; the first ${format.number(rows.length)} are shown`,
        ),
        columns.length > 0 &&
            table(
                'Rows',
                columns.map((column, i) => [column.name, row => drawValue(row[i]), NUMBERS.test(column.type) ? 'number' : null]),
                rows,
            ),
    );
}

// The node's hint does not know about the slider and the buttons.
function hintFor({sqlstate, reason, hint}, text, prefix, isPast) {
    if (isPast && sqlstate === '25006') return 'Move the slider back to "now" to write.';
    if (isPast && reason === 'before_oldest_readable_time') return 'Move the slider to the right.';
    if (sqlstate !== '42601') return hint;
    if (/^\s*\\/.test(text)) return 'Commands with a backslash belong to psql and linera-sql. Here, select from pg_tables or information_schema.';
    if (prefix.startsWith('EXPLAIN') && !PLANNED.test(text)) return 'Only queries and DML statements have a plan. For your own EXPLAIN, press Run.';
    return hint;
}

// The position counts characters from 1, in the text that was sent.
function drawFailure(problem, text, prefix, isPast) {
    const before = problem.position > prefix.length && [...text].slice(0, problem.position - prefix.length - 1).join('');
    const start = before !== false && before.lastIndexOf('\n') + 1,
        [, word, rest] = before === false ? [] : /^(\S*)(.*)/.exec(text.slice(before.length));

    return h(
        'div.note.bad.stack',
        h('p', h('b', format.sentence(problem.message)), problem.sqlstate && ` (${problem.sqlstate})`),
        before !== false && h('pre', before.slice(start), h('mark', word || ' '), rest),
        [problem.sql_detail, hintFor(problem, text, prefix, isPast)].map(more => more && h('p', more)),
    );
}

// ---- the editor ----

// `signal` cancels a running statement.
function editor(signal) {
    const draft = loadDraft(),
        save = () => saveDraft(text.value, database.value);
    const text = h('textarea', {'rows': 6, 'spellcheck': 'false', 'autocapitalize': 'off', 'aria-label': 'SQL', 'oninput': save});
    const database = h('input', {value: draft.database, size: 12, spellcheck: 'false', autocapitalize: 'off', oninput: save});
    const run = h('button.primary', {...onePress(() => send('')), 'title': 'Ctrl+Enter', 'aria-keyshortcuts': 'Control+Enter'}, 'Run');
    // With params, the node takes one statement only.
    const plan = h('button', onePress(() => send('EXPLAIN (FORMAT TEXT) ', {params: []})), 'Show the plan');
    const slider = h('input', {
        type: 'range',
        min: 0,
        max: SECONDS_AGO.length - 1,
        value: SECONDS_AGO.length - 1,
        oninput: showTime,
        onchange: rerun,
    });
    const stop = h('button', {hidden: true, onclick: () => request.abort()}, 'Stop');
    const when = h('b', {'aria-hidden': 'true'}),
        summary = h('p.lead', {role: 'status'}),
        results = h('div.stack.results');
    const secondsAgo = () => SECONDS_AGO[slider.value];
    const selection = () => text.value.slice(text.selectionStart, text.selectionEnd).trim(),
        chosen = () => selection() || text.value;
    let request = new AbortController(),
        lastQuery = null;

    function showTime() {
        when.textContent = secondsAgo() === 0 ? 'now' : `${format.duration(1e6 * secondsAgo())} ago`;
        slider.setAttribute('aria-valuetext', when.textContent);
    }

    function showSelection() {
        const label = selection() === '' ? 'Run' : 'Run the selection';

        if (run.textContent !== label) run.textContent = label;
    }

    // The buttons are not `disabled`, which would take the keyboard focus from them.
    function showRunning(isRunning) {
        stop.hidden = !isRunning;
        for (const button of [run, plan]) button.setAttribute('aria-disabled', isRunning);
    }

    // A running statement may commit even if its request is aborted, so only the slider's rerun of the same query replaces it.
    async function send(prefix, more, isRerun = false) {
        if (!stop.hidden && !isRerun) return;
        if (chosen().trim() === '') return text.focus();
        const typed = chosen(),
            ago = secondsAgo(),
            mine = new AbortController();
        const body = {sql: prefix + typed, database: database.value, limit: ROWS_SHOWN, as_of: ago > 0 ? `-${ago}s` : undefined, ...more};

        request.abort();
        request = mine;
        if (!isRerun && typed !== lastQuery) lastQuery = null;
        showRunning(true);
        summary.textContent = 'Running…';
        results.classList.add('outdated');
        try {
            const answer = await post('sql', body, AbortSignal.any([mine.signal, signal]));
            const shown = answer.results.slice(prefix.includes(';') ? 1 : 0);
            const past = ago > 0 ? `, and read the data as of ${format.time(Date.now() - 1000 * ago)}` : '';

            summary.textContent = `Took ${format.duration(answer.duration_us)}${past}.`;
            replace(
                results,
                answer.notices.map(notice => note('plain', h('b', notice.severity), ' ', notice.message)),
                shown.map(drawResult),
            );
            if (prefix === '') lastQuery = shown.every(result => result.command.startsWith('SELECT') && result.columns.length > 0) ? typed : null;
        } catch (problem) {
            if (request !== mine) return;
            summary.textContent = mine.signal.aborted ? 'Stopped. Anything already committed is kept.' : 'Failed.';
            replace(results, !mine.signal.aborted && drawFailure(problem, typed, prefix, ago > 0));
        }
        showRunning(request !== mine);
        results.classList.toggle('outdated', request !== mine);
    }

    // The slider reruns only queries, and runs them read-only.
    function rerun() {
        if (lastQuery === chosen()) send(secondsAgo() === 0 ? 'SET TRANSACTION READ ONLY;' : '', {}, true);
    }

    text.value = draft.text;
    text.onkeydown = event => {
        if (event.key === 'Enter' && (event.ctrlKey || event.metaKey) && !event.repeat) send('');
    };
    text.addEventListener('input', showSelection);
    document.addEventListener('selectionchange', showSelection, {signal});
    showTime();
    replace(results, empty('Ctrl+Enter runs the text, or its selected part. After a query, drag the slider left to see earlier results.'));
    return [
        h(
            'div.card.stack',
            text,
            h(
                'div.toolbar',
                h('div.buttons', run, plan, stop),
                h('label.inline', 'Database', database),
                h('label.inline.past', 'Time', slider, when),
            ),
        ),
        summary,
        results,
    ];
}

// An operator without an account may create a link for any role, and so can create one for this tab.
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
            isAdmin() && h('button.primary', onePress(useLink), 'Continue as the first superuser'),
            h('details', h('summary', 'Log in as another role'), loginForms(page)),
        ),
    );
}

export function sql(page) {
    const top = heading('SQL', 'Each run uses a new session, with the privileges of your role. It commits unless it fails.');

    if (state.caller.proof === 'trust') return [top, askForAccount(page)];
    if (opened === null) {
        const controller = new AbortController();

        opened = {controller, elements: editor(controller.signal)};
    }
    return [top, opened.elements];
}
