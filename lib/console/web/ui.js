// The UI components that the pages share.
import {get, isAdmin, post, state} from './api.js';
import {h, replace, update} from './dom.js';
import * as format from './format.js';

export const heading = (title, lead) => h('div.heading', h('h1', {tabindex: -1}, title), lead && h('p', lead));

export function card(title, lead, ...content) {
    return h('section.card', h('h2', title), lead && h('p.lead', lead), content);
}

// Tones are good, warning, bad and plain. The text carries the meaning too, for users who cannot see the colour.
export const badge = (text, tone = 'plain') => h(`span.badge.${tone}`, text);
export const empty = (...text) => h('p.empty', text);
export const note = (tone, ...text) => h(`p.note.${tone}`, text);
export const code = text => h('code.clip', {title: text}, text);
// "database.schema.table" may wrap after its dots.
export const dotted = name => name.split(/(?<=\.)/).map((part, i) => [i > 0 && h('wbr'), part]);
export const bar = share => h('span.bar', {'aria-hidden': 'true'}, h('span', {style: {width: `${Math.min(100, 100 * share || 0).toFixed(1)}%`}}));
export const tiles = (...items) =>
    h(
        'dl.tiles',
        items.map(([name, value, more]) => h('div', h('dt', name), h('dd.value', value), more && h('dd', more))),
    );
export const facts = (...items) =>
    h(
        'dl.facts',
        items.filter(([, value]) => value).map(([name, value]) => h('div', h('dt', name), h('dd', value))),
    );

export function missing(ids) {
    return ids?.length > 0 && note('warning', `This excludes ${format.nodes(ids)}, which did not respond.`);
}

// A column is [title, cell of a row, classes]. "number" aligns to the right, "minor" hides it on a phone, "wide" takes the spare width.
export function table(name, columns, rows, keyOf = () => null) {
    return h(
        'div.scroll',
        {'tabindex': 0, 'role': 'group', 'aria-label': name},
        h(
            'table',
            h(
                'thead',
                h(
                    'tr',
                    columns.map(([title, , classes]) => h('th', {scope: 'col', class: classes}, title || h('span.unseen', 'Actions'))),
                ),
            ),
            h(
                'tbody',
                rows.map(row =>
                    h(
                        'tr',
                        {'data-key': keyOf(row)},
                        columns.map(([, cell, classes]) => h('td', {class: classes}, cell(row))),
                    ),
                ),
            ),
        ),
    );
}

// Radio buttons that look like one control. `options` maps values to labels; returns the control, which has a `value`.
export function choice(name, options, onChange, initial = Object.keys(options)[0]) {
    const group = h(
        'div.choice',
        {'role': 'radiogroup', 'aria-label': name},
        Object.entries(options).map(([value, label]) =>
            h(
                'label',
                h('input', {
                    type: 'radio',
                    name,
                    checked: value === initial,
                    onchange() {
                        group.value = value;
                        onChange();
                    },
                }),
                h('span', label),
            ),
        ),
    );

    group.value = initial;
    return group;
}

// A drop-down list. Its offer() takes the options as [value, label], and the chosen value.
export function menu(onchange) {
    const element = h('select', {onchange});

    element.offer = (options, chosen) => {
        update(
            element,
            options.map(([value, label]) => h('option', {value, 'data-key': value}, label)),
        );
        if (element.value !== chosen) element.value = chosen;
    };
    return element;
}

// "Previous" and "Next" for a list with `size` entries per page. Request a page with cursor(), and report the response to show().
// There, `describe` turns "51 to 100" into the caption. restart() goes to the first page.
export function pager(size, onChange) {
    const element = h('div.buttons.pager');
    let cursors = []; // of the pages before this one, and of this one

    function goTo(next) {
        cursors = next;
        onChange();
    }

    element.cursor = () => cursors.at(-1);
    element.restart = () => goTo([]);
    element.show = (count, next, describe) => {
        const shown = cursors,
            before = shown.length * size;

        update(
            element,
            (shown.length > 0 || next !== null) && [
                h('span.lead', count > 0 && describe(`${format.number(before + 1)} to ${format.number(before + count)}`)),
                h('button.small', {disabled: shown.length === 0, onclick: () => goTo(shown.slice(0, -1))}, 'Previous'),
                h('button.small', {disabled: next === null, onclick: () => goTo([...shown, next])}, 'Next'),
            ],
        );
    };
    return element;
}

export function explain(problem) {
    if (problem.status === 403 && state.caller?.rights === 'role')
        return note('plain', format.sentence(problem.message), ' You can still ', h('a', {href: '#/sql'}, 'run SQL'), '.');
    return note(problem.status === 403 ? 'plain' : 'bad', format.sentence(problem.message), ' ', format.sentence(problem.hint));
}

// ---- components that poll the cluster ----

function sleep(ms, signal) {
    return new Promise(resolve => {
        const timer = setTimeout(end, ms);

        function end() {
            clearTimeout(timer);
            signal.removeEventListener('abort', end);
            resolve();
        }
        signal.addEventListener('abort', end);
    });
}

// Call `step(signal)` now, and `everyMs` after each call ends, until the page is left. Returns a function that restarts it immediately.
export function repeat(page, everyMs, step) {
    let current;

    async function run() {
        current?.abort();
        current = new AbortController();
        const signal = AbortSignal.any([page.signal, current.signal]);

        for (let isFirst = true; !signal.aborted; isFirst = false) {
            if (isFirst || !(document.hidden || state.isPaused)) await step(signal);
            if (!signal.aborted) await sleep(everyMs, signal);
        }
    }
    run();
    return run;
}

// An element that shows `draw(await load(ask))`, refreshed periodically. Each element polls independently, so one that hangs blocks
// no other. After a failure it keeps its old content, and shows its age. Its refresh() polls immediately.
export function live(page, load, draw, everyMs = 2000) {
    const trouble = h('div'),
        content = h('div.stack', empty('Loading…')),
        element = h('div.live', {'aria-busy': 'true', 'tabindex': -1}, trouble, content);
    let answeredAt = null;

    function fail(problem) {
        if (problem.status === undefined) throw problem; // a bug in the console
        if (problem.status >= 400 && problem.status < 500) answeredAt = null;
        if (answeredAt === null) replace(content);
        update(trouble, answeredAt === null ? explain(problem) : age(problem));
        element.classList.add('stale');
    }

    // An unresponsive node is reported only once, at the top of the page.
    function age(problem) {
        const text = `Last updated at ${format.time(answeredAt)}.`;

        return problem.status === 0 ? h('p.lead', text) : note('warning', text, ' ', format.sentence(problem.message));
    }

    // A button often disappears with the row that it acted on. The keyboard focus then stays in this component.
    function show(answer) {
        const hadFocus = content.contains(document.activeElement);

        update(content, draw(answer));
        if (hadFocus && document.activeElement === document.body) element.focus({preventScroll: true});
    }

    element.refresh = repeat(page, everyMs, async signal => {
        try {
            const answer = await load((path, query) => get(path, query, signal));

            if (signal.aborted) return;
            show(answer);
            replace(trouble);
            element.classList.remove('stale');
            answeredAt = Date.now();
        } catch (problem) {
            if (signal.aborted) return;
            fail(problem);
        }
        element.removeAttribute('aria-busy');
    });
    return element;
}

// ---- actions ----

let toastTimer;

export function toast(text, tone = 'plain') {
    const place = document.getElementById('toast');

    replace(place, note(tone, text));
    clearTimeout(toastTimer);
    toastTimer = setTimeout(() => replace(place), 10000);
}

// The handlers of a button that must act once for a double-click, or for a key that is held down.
export const onePress = act => ({
    onclick: event => event.detail > 1 || act(),
    onkeydown: event => !(event.repeat && event.key === 'Enter'),
});

function confirmed(question, consequence, verb) {
    return new Promise(resolve => {
        const dialog = h(
            'dialog',
            {
                'aria-labelledby': 'question',
                'onclose'() {
                    dialog.remove();
                    resolve(dialog.returnValue === 'yes');
                },
            },
            h('h2', {id: 'question'}, question),
            h('p', consequence),
            h(
                'div.buttons',
                h('button', {autofocus: true, ...onePress(() => dialog.close())}, 'Go back'),
                h('button.danger', onePress(() => dialog.close('yes')), verb),
            ),
        );

        document.body.append(dialog);
        dialog.showModal();
    });
}

// The actions whose dialog is open, or whose request has no response yet.
const underWay = new Set();

// A button that posts to `path`, for superusers. `what` names the action. With a `consequence` it asks for confirmation first,
// and `verb` then labels the confirming button.
export function action(label, {what, consequence, verb = label, path, body, done}) {
    async function act() {
        if (underWay.has(what)) return;
        underWay.add(what);
        if (!consequence || (await confirmed(`${what}?`, consequence, verb)))
            await post(path, body).then(
                () => toast(done),
                problem => toast(format.sentence(problem.message), 'bad'),
            );
        underWay.delete(what);
    }
    return isAdmin() && h('button.small', {'aria-label': what, 'data-key': what, ...onePress(act)}, label);
}

export const cancelButton = id =>
    action('Cancel', {
        what: `Cancel the statement of session ${id}`,
        verb: 'Cancel the statement',
        path: `sessions/${id}/cancel`,
        done: `Session ${id} was told to cancel its statement.`,
        consequence: 'The statement fails, and the client stays connected.',
    });

export const endButton = id =>
    action('End session', {
        what: `End session ${id}`,
        path: `sessions/${id}/kill`,
        done: `Session ${id} was ended.`,
        consequence: 'Its transaction is rolled back, its locks are released, and its client is disconnected.',
    });

export function nodeBadge(node) {
    if (node.state === 'lost' || node.state === 'decommissioned') return badge(node.state);
    if (!node.live) return badge('down', 'bad');
    return node.state === 'active' ? badge('up', 'good') : badge(node.state, 'warning');
}

export const isMember = node => node.state !== 'lost' && node.state !== 'decommissioned';
export const regionOf = node => /(?:^|,)region=([^,]*)/.exec(node.locality ?? '')?.[1] ?? null;
