// The application shell: the menu, the logged-in account, and routing by the URL's fragment.
import {get, hasToken, keepToken, logInByLink, logOut, state} from './api.js';
import {backups} from './backups.js';
import {h, replace, update} from './dom.js';
import {events} from './events.js';
import * as format from './format.js';
import {jobs} from './jobs.js';
import {login} from './login.js';
import {map} from './map.js';
import {nodes} from './nodes.js';
import {overview} from './overview.js';
import {replication} from './replication.js';
import {sessions} from './sessions.js';
import {closeEditor, forgetDraft, sql} from './sql.js';
import {statements} from './statements.js';
import {tables} from './tables.js';
import {tenants} from './tenants.js';
import {traces} from './traces.js';
import {empty, explain, heading, isMember, note, repeat, toast} from './ui.js';
import {waits} from './waits.js';

// A page is a function of {signal, id, restart} that returns its elements. The signal aborts its requests. "#/traces/ID" gives it the id.
const PAGES = [
    ['', 'Overview', overview],
    ['nodes', 'Nodes', nodes],
    ['map', 'Map', map],
    ['tables', 'Tables', tables],
    ['statements', 'Statements', statements],
    ['waits', 'Waits', waits],
    ['sessions', 'Sessions', sessions],
    ['traces', 'Traces', traces],
    ['tenants', 'Tenants', tenants],
    ['jobs', 'Jobs', jobs],
    ['backups', 'Backups', backups],
    ['replication', 'Replication', replication],
    ['events', 'Events', events],
    ['sql', 'SQL', sql],
];
const THEMES = ['auto', 'light', 'dark'];
const RIGHTS = {admin: 'full access', monitor: 'read-only monitoring', role: 'SQL only'};

const main = document.querySelector('main'),
    nav = document.querySelector('nav');
const account = document.getElementById('account'),
    banner = document.getElementById('banner');
let currentPage = new AbortController(),
    watch = new AbortController();
let lastRefusal = null; // why the last link or session did not work

function show(title, draw, id) {
    currentPage.abort();
    currentPage = new AbortController();
    document.title = `${title} · LineraDB`;
    replace(main, draw({signal: currentPage.signal, id, restart: start}));
}

// A role without privileges has only SQL in its menu. Opening another page by its URL shows which privilege is missing.
function route() {
    const offered = state.caller.rights === 'role' ? PAGES.filter(([path]) => path === 'sql') : PAGES;
    const [, name, id] = location.hash.split('/');
    const [path, title, draw] = (name && PAGES.find(([known]) => known === name)) || offered[0];

    update(
        nav,
        offered.map(([to, label]) => h('a', {'href': `#/${to}`, 'aria-current': to === path && 'page'}, label)),
    );
    show(title, draw, /^[0-9a-f]+$/.test(id ?? '') ? id : null);
}

// ---- the account panel ----

const theme = () => localStorage.getItem('linera.theme') ?? THEMES[0];

function applyTheme() {
    document.documentElement.dataset.theme = theme();
    dispatchEvent(new Event('themechange'));
}

function drawAccount() {
    const caller = state.caller,
        then = handler => () => {
            handler();
            drawAccount();
        };
    const nextTheme = () => {
        localStorage.setItem('linera.theme', THEMES[(THEMES.indexOf(theme()) + 1) % THEMES.length]);
        applyTheme();
    };

    update(
        account,
        caller &&
            h(
                'p',
                h('b', caller.role ?? 'Operator'),
                h('span', RIGHTS[caller.rights]),
                state.cluster?.node && h('span', `connected to node ${state.cluster.node}`),
            ),
        h(
            'div.buttons',
            caller &&
                caller.rights !== 'role' &&
                h(
                    'button.small',
                    {
                        onclick: then(() => {
                            state.isPaused = !state.isPaused;
                        }),
                    },
                    state.isPaused ? 'Resume updates' : 'Pause updates',
                ),
            h('button.small', {onclick: then(nextTheme)}, `Theme: ${theme()}`),
            caller && hasToken() && h('button.small', {onclick: () => logOut().then(forgetDraft).then(start)}, 'Log out'),
        ),
    );
}

function otherConsoles() {
    const others =
        state.cluster?.nodes.filter(node => node.id !== state.cluster.node && isMember(node) && /^[\w.:[\]-]+$/.test(node.http ?? '')) ?? [];

    return (
        others.length > 0 && [
            ' Try ',
            others.map((node, i) => [i > 0 && ', ', h('a', {href: `${location.protocol}//${node.http}/`}, `node ${node.id}`)]),
            '.',
        ]
    );
}

async function refreshStatus(signal) {
    try {
        const hadOnlySql = state.caller.rights === 'role';

        state.caller = await get('console/session', {}, signal);
        if (hadOnlySql !== (state.caller.rights === 'role')) route();
        if (state.caller.rights !== 'role') state.cluster = await get('cluster', {}, signal);
        update(
            banner,
            state.caller.remembered &&
                note(
                    'warning',
                    h('b', 'This node cannot read the accounts. '),
                    'Your login stays valid for up to an hour, and it shows its local state. Actions and SQL need a quorum.',
                ),
        );
        drawAccount();
    } catch (problem) {
        if (!signal.aborted) update(banner, note('bad', h('b', format.sentence(problem.message)), otherConsoles()));
    }
}

// ---- logging in ----

function forgetCaller() {
    watch.abort();
    closeEditor();
    state.caller = state.cluster = null;
    replace(nav);
    replace(banner);
    drawAccount();
}

function waitForNode(problem) {
    show('Waiting', page => {
        const timer = setTimeout(start, 3000);

        page.signal.addEventListener('abort', () => clearTimeout(timer));
        return [
            heading(
                'This node cannot log you in yet',
                'The console keeps trying. Without a quorum, a node only accepts the sessions that it ' +
                    'has verified in the last hour. "linera-admin doctor" works with an administrator\'s certificate.',
            ),
            explain(problem),
        ];
    });
}

// Remove the secret from the URL before anything else, so that it stays out of the browser's history.
async function useLink() {
    const secret = /^#link=(\w+)$/.exec(location.hash)?.[1];

    if (secret === undefined) return;
    history.replaceState(null, '', '#/');
    await logInByLink(secret).catch(problem => {
        lastRefusal = problem;
    });
}

async function start() {
    state.onRefused = () => {};
    currentPage.abort();
    forgetCaller();
    await useLink();
    try {
        state.caller = await get('console/session');
    } catch (problem) {
        if (problem.status !== 401) return waitForNode(problem);
        return hasToken() ? endSession(problem) : show('Log in', page => login(page, lastRefusal));
    }
    if (lastRefusal !== null)
        toast(`${format.sentence(lastRefusal.message)} You continue as ${state.caller.role ?? 'an operator, by your address'}.`);
    lastRefusal = null;
    state.onRefused = endSession;
    watch = new AbortController();
    repeat(watch, 4000, refreshStatus);
    drawAccount();
    route();
}

// A trusted address needs no session, so try once more without it.
function endSession(problem) {
    lastRefusal = problem;
    keepToken(null);
    return start();
}

addEventListener('hashchange', () => {
    if (location.hash.startsWith('#link=')) return start();
    if (state.caller === null) return;
    route();
    main.querySelector('h1').focus();
});
document.getElementById('skip').onclick = () => main.querySelector('h1')?.focus();
applyTheme();
replace(main, empty('Connecting to the node…'));
start();
