// The Tables page: the size and use of tables and indexes. The node filters and sorts them, and sends one page at a time.
import {h, replace, update} from './dom.js';
import * as format from './format.js';
import {badge, bar, card, choice, code, dotted, empty, heading, live, menu, missing, note, pager, table, tiles} from './ui.js';

const ROWS_SHOWN = 50,
    POLL_MS = 5000,
    TYPING_MS = 250;

// Each figure that a list can be sorted by, with its title.
const TABLE_FIGURES = {
    size_bytes: 'Size',
    rows: 'Rows',
    full_scans: 'Full scans',
    full_scan_rows: 'Rows scanned',
    index_scans: 'Index scans',
    writes: 'Rows written',
};
const INDEX_FIGURES = {size_bytes: 'Size', scans: 'Scans', rows_read: 'Rows read', table_writes: 'Table writes'};

// ---- the lists ----

// A phone shows only the figure that the list is sorted by.
function figureColumns(figures, sort) {
    const text = (row, member) =>
        member !== 'size_bytes' ? format.number(row[member]) : row.purpose === 'primary key' ? 'in the table' : format.bytes(row[member]);

    return Object.entries(figures).map(([member, title]) => [
        title,
        row => text(row, member),
        member === (sort in figures ? sort : 'size_bytes') ? 'number' : 'number minor',
    ]);
}

function barsOf(rows, sort) {
    const most = Math.max(...rows.map(row => row[sort]));

    return row => sort !== 'name' && bar(row[sort] / most);
}

function drawTables(tables, sort) {
    const barOf = barsOf(tables, sort);
    const name = t => [
        h('a.plain', {href: `#/tables/${t.oid}`}, dotted(`${t.schema}.${t.name}`)),
        t.unused_indexes > 0 && [' ', badge(format.count(t.unused_indexes, 'unused index', 'unused indexes'), 'warning')],
        h('small', t.database),
        barOf(t),
    ];

    return table('Tables', [['Table', name, 'wide'], ...figureColumns(TABLE_FIGURES, sort)], tables, t => t.oid);
}

function drawIndexes(indexes, sort) {
    const barOf = barsOf(indexes, sort);
    const name = x => [
        x.name,
        ' ',
        x.unused && badge('unused', 'warning'),
        x.purpose !== 'queries' && badge(x.purpose, x.purpose === 'invalid' ? 'warning' : 'plain'),
        h('small', `${x.database} · `, h('a', {href: `#/tables/${x.table_oid}`}, dotted(`${x.schema}.${x.table}`)), ` (${x.key})`),
        barOf(x),
    ];

    return table('Indexes', [['Index', name, 'wide'], ...figureColumns(INDEX_FIGURES, sort)], indexes, x => x.oid);
}

const countedSince = when =>
    h('p.lead', 'Each node counts scans and writes from its own start. ', when && `The counts are complete since ${format.time(when, false)}.`);

const UNUSED_ADVICE =
    'No query has scanned these indexes, and no constraint needs them, but writes must maintain them. ' +
    'Before you drop one, consider queries that run rarely, such as monthly reports.';

function drawTotals({totals: t, missing_nodes}) {
    return [
        missing(missing_nodes),
        t.unmeasured_tables > 0 && note('plain', `The sizes exclude ${format.count(t.unmeasured_tables, 'table')} that the node is still measuring.`),
        tiles(
            ['Tables', format.number(t.tables), `with ${format.count(t.indexes, 'index', 'indexes')}`],
            ['Size', format.bytes(t.size_bytes), 'of one replica, with indexes'],
            ['Index size', format.bytes(t.index_bytes), 'without primary keys'],
            missing_nodes.length > 0
                ? ['Unused indexes', '–', 'unknown until all nodes respond']
                : ['Unused indexes', format.number(t.unused_indexes), format.bytes(t.unused_bytes)],
        ),
    ];
}

// ---- one table ----

function drawOne([{tables, missing_nodes, counted_since}, {indexes}]) {
    const [t] = tables;

    if (t === undefined) return empty('This table does not exist. It may have been dropped.');
    return [
        missing(missing_nodes),
        h('div.card.stack', code(`${t.database}.${t.schema}.${t.name}`), countedSince(counted_since)),
        tiles(
            ['Size', format.bytes(t.size_bytes), `${format.bytes(t.index_bytes)} of it in indexes`],
            ['Rows', format.number(t.rows), 'estimated'],
            ['Full scans', format.number(t.full_scans), `read ${format.count(t.full_scan_rows, 'row')}`],
            [
                'Rows written',
                format.number(t.writes),
                ['inserted', 'updated', 'deleted'].map(how => `${format.number(t[how])}\u00a0${how}`).join(', '),
            ],
        ),
        card('Indexes', null, indexes.length > 0 ? drawIndexes(indexes, 'name') : empty('This table has no index.')),
    ];
}

function oneTable(page) {
    const load = ask => Promise.all([ask('tables', {table: page.id}), ask('indexes', {table: page.id, sort: 'name', limit: 1000})]);

    return [h('a.back', {href: '#/tables'}, 'Tables'), heading('Table'), live(page, load, drawOne, POLL_MS)];
}

// ---- the page ----

// The filters are kept while the user looks at a table or at another page.
const chosen = {view: 'tables', database: '', search: '', sort: 'size_bytes'};

const orders = () => ({...(chosen.view === 'tables' ? TABLE_FIGURES : INDEX_FIGURES), name: 'Name'});

function drawList(answer) {
    const rows = answer.tables ?? answer.indexes;

    if (rows.length === 0) {
        const noun = {tables: 'tables', indexes: 'indexes', unused: 'unused indexes'}[chosen.view];

        return empty(chosen.search === '' ? `No ${noun} found.` : `No ${noun} match "${chosen.search}".`);
    }
    return [
        chosen.view === 'unused' && h('p', UNUSED_ADVICE),
        (answer.tables ? drawTables : drawIndexes)(rows, chosen.sort),
        countedSince(answer.counted_since),
    ];
}

export function tables(page) {
    if (page.id !== null) return oneTable(page);
    const totals = h('div.stack'),
        pages = pager(ROWS_SHOWN, () => list.refresh());
    const view = choice('List', {tables: 'Tables', indexes: 'Indexes', unused: 'Unused indexes'}, applyFilters, chosen.view);
    const database = menu(applyFilters),
        sort = menu(applyFilters);
    const search = h('input', {type: 'search', value: chosen.search, placeholder: 'Name', size: 14, oninput: awaitPause});
    let timer;

    function awaitPause() {
        clearTimeout(timer);
        timer = setTimeout(applyFilters, TYPING_MS);
    }

    function applyFilters() {
        Object.assign(chosen, {view: view.value, database: database.value, search: search.value.trim()});
        chosen.sort = sort.value in orders() ? sort.value : 'size_bytes';
        sort.offer(Object.entries(orders()), chosen.sort);
        pages.restart();
    }

    const offerDatabases = names => database.offer([['', 'All'], ...names.toSorted().map(name => [name, name])], chosen.database);

    function load(ask) {
        const query = {database: chosen.database, search: chosen.search, sort: chosen.sort, limit: ROWS_SHOWN, cursor: pages.cursor()};

        return ask(chosen.view === 'tables' ? 'tables' : 'indexes', {...query, unused: chosen.view === 'unused' || null}).catch(problem => {
            if (problem.status >= 400 && problem.status < 500) {
                replace(totals);
                replace(pages);
            }
            throw problem;
        });
    }

    const list = live(
        page,
        load,
        answer => {
            update(totals, drawTotals(answer));
            offerDatabases(answer.databases);
            pages.show((answer.tables ?? answer.indexes).length, answer.next_cursor, span => `${span} of ${format.number(answer.total)}`);
            return drawList(answer);
        },
        POLL_MS,
    );

    offerDatabases(chosen.database === '' ? [] : [chosen.database]);
    sort.offer(Object.entries(orders()), chosen.sort);
    page.signal.addEventListener('abort', () => clearTimeout(timer));
    return [
        heading('Tables', 'The size and use of tables and indexes, across all nodes. Sizes and row counts are estimates.'),
        h('div.toolbar', h('label.inline', 'Database', database)),
        totals,
        h('div.toolbar', view, h('div.filters', h('label.inline', 'Search', search), h('label.inline', 'Sort by', sort))),
        h('div.card.stack', pages, list),
    ];
}
