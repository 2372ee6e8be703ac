// drive.js SCENE...: use the console as its users would, on the cluster of tests/long/console.bats.
// With CONSOLE_PICTURES=DIR it leaves a screenshot of each page there: light and dark, wide and narrow.
import assert from 'node:assert/strict';
import {execFile, spawn} from 'node:child_process';
import {readFileSync} from 'node:fs';
import {createServer} from 'node:http';
import {promisify} from 'node:util';
import {PAGES, assertNoTrouble, launch, openTab, runSql, settle, visit} from './browser.js';

const NODES = process.env.LINERA_HTTP.split(','),
    ORIGIN = NODES[0];
const MARKUP = '<script>alert(1)</script><img src=x onerror=alert(2)>';
const WIDE = {width: 1280, height: 860},
    NARROW = {width: 390, height: 760};
const AXE = readFileSync(new URL('node_modules/axe-core/axe.min.js', import.meta.url), 'utf8');

const run = async (...words) => (await promisify(execFile)(words[0], words.slice(1))).stdout.trim();
const sql = (...texts) => run('psql', '-XAtq', '-v', 'ON_ERROR_STOP=1', ...texts.flatMap(text => ['-c', text]));
const button = (tab, name) => tab.getByRole('button', {name, exact: true});
const browser = await launch(),
    clients = [];

// A client that stays until its input ends.
function client(text) {
    const psql = spawn('psql', ['-XAtq'], {stdio: ['pipe', 'pipe', 'ignore']});

    clients.push(psql);
    psql.stdin.write(`${text};\n\\echo done\n`);
    return new Promise(resolve => psql.stdout.on('data', data => `${data}`.includes('done') && resolve()));
}

function load(script, ...options) {
    const pgbench = spawn('pgbench', ['-n', '-T', '600', '-f', '-', ...options], {stdio: ['pipe', 'ignore', 'ignore']});

    clients.push(pgbench);
    pgbench.stdin.end(script);
}

const endClients = () => clients.splice(0).forEach(child => child.kill());

async function logIn(role) {
    const tab = await openTab(browser, ORIGIN);

    await tab.getByLabel('Role').fill(role);
    await tab.getByLabel('Password').fill(`${role}-secret`);
    await tab.keyboard.press('Enter');
    await settle(tab, role === 'alice' ? 'SQL' : 'Overview');
    return tab;
}

async function confirm(tab, opener) {
    await opener.click();
    await tab.locator('dialog button.danger').click();
}

// In both themes and sizes: no page is wider than its window, and axe finds nothing that would hinder a user.
async function inspect(tab, name) {
    await tab.evaluate(AXE);
    for (const [colorScheme, size] of [
        ['light', WIDE],
        ['dark', NARROW],
        ...(process.env.CONSOLE_PICTURES
            ? [
                  ['dark', WIDE],
                  ['light', NARROW],
              ]
            : []),
    ]) {
        await tab.emulateMedia({colorScheme, reducedMotion: 'reduce'});
        await tab.setViewportSize(size);
        await tab.evaluate(() => new Promise(requestAnimationFrame));
        if (process.env.CONSOLE_PICTURES)
            await tab.screenshot({
                path: `${process.env.CONSOLE_PICTURES}/${name}-${colorScheme}-${size === WIDE ? 'wide' : 'narrow'}.png`,
                fullPage: true,
            });
        if ((colorScheme === 'light') !== (size === WIDE)) continue;
        const {violations} = await tab.evaluate(() => window.axe.run({preload: false, resultTypes: ['violations']}));

        tab.faults.push(...violations.map(v => `${name}, ${colorScheme}: ${v.id} at ${v.nodes[0].html}`));
        if (await tab.evaluate(() => document.documentElement.scrollWidth > innerWidth))
            tab.faults.push(`${name} is wider than ${size.width} pixels`);
    }
    await tab.setViewportSize(WIDE);
    await tab.emulateMedia({colorScheme: 'light'});
    assert.deepEqual(tab.faults, []);
}

// The headline of the first page, which nobody reloads.
async function headline(tab, pattern, seconds = 30) {
    const begin = Date.now(),
        summary = tab.locator('.health-summary');

    await summary
        .locator('h2', {hasText: pattern})
        .waitFor({timeout: 1000 * seconds})
        .catch(async error => {
            throw new Error(`no ${pattern} in: ${await tab.locator('.sheet').innerText()}`, {cause: error});
        });
    console.log(`  after ${Math.round((Date.now() - begin) / 1000)} s: ${(await summary.innerText()).replace(/\s+/g, ' ')}`);
}

const healthy = tab => headline(tab, /healthy/, 120);

async function inject(node, fault) {
    const files = `${process.env.LINERA_CERTS}/client.postgres`;

    await run(
        'curl',
        '-sf',
        '--cacert',
        `${process.env.LINERA_CERTS}/ca.crt`,
        '--cert',
        `${files}.crt`,
        '--key',
        `${files}.key`,
        ...(fault ? ['-d', JSON.stringify(fault)] : ['-X', 'DELETE']),
        `${NODES[node - 1]}/api/v1/faults`,
    );
}

const SOME_WORK = '\\set k random(1, 2000)\nSELECT balance FROM accounts WHERE id = :k;\nUPDATE accounts SET balance = balance + 1 WHERE id = :k;\n';
const JOIN =
    'SELECT a.owner, count(*), sum(o.total)\n' +
    'FROM accounts a JOIN orders o ON o.account = a.id\nWHERE o.total > 20\nGROUP BY 1 ORDER BY 3 DESC LIMIT 5';

async function block() {
    await client('BEGIN; UPDATE accounts SET balance = 0 WHERE id = 5000');
    return {waiter: client('UPDATE accounts SET balance = 1 WHERE id = 5000')};
}

const scenes = {
    async 'pages'() {
        load(SOME_WORK, '-R', '20');
        await sql(JOIN);
        await sql('UPDATE accounts SET balance = balance + 1 WHERE id IN (2500, 3500, 4500) AND pg_sleep(0.4) IS NOT NULL');
        await block();
        const tab = await openTab(browser, ORIGIN);

        await settle(tab, 'Log in');
        await inspect(tab, 'login');
        await tab.goto(await run('linera-cluster', 'console'));
        for (const title of [...PAGES.slice(1), PAGES[0]]) {
            await visit(tab, title);
            await assertNoTrouble(tab);
            await inspect(tab, title.toLowerCase());
        }
    },

    async 'details'() {
        const slow = 'SELECT pg_sleep(0.5), count(*) FROM accounts a JOIN orders o ON o.account = a.id';

        await sql(slow, slow); // a worker keeps the plan of a statement that has cost it enough before
        await sql('UPDATE accounts SET balance = balance + 1 WHERE id IN (2500, 3500, 4500) AND pg_sleep(0.4) IS NOT NULL');
        const tab = await logIn('postgres');

        for (const [title, link, detail, part] of [
            ['Map', /^2$/, 'Range 2', 'dd:has-text("id = 500")'],
            ['Tables', /^public.orders$/, 'Table', 'td:has-text("orders_account_idx")'],
            ['Statements', /pg_sleep.*JOIN orders/, 'Statement', '.step'],
            ['Traces', /UPDATE.*pg_sleep/, 'Trace', '.track'],
        ]) {
            await visit(tab, title);
            await tab.locator('main td a', {hasText: link}).first().click();
            await settle(tab, detail);
            await tab.locator(part).first().waitFor();
            await inspect(tab, `one-${detail.split(' ')[0].toLowerCase()}`);
        }
    },

    async 'tables'() {
        await sql('CREATE DATABASE tenants', 'CREATE INDEX ON accounts (owner)');
        await sql(
            '\\connect tenants',
            "DO $$ BEGIN FOR i IN 1..2000 LOOP EXECUTE format('CREATE TABLE t%s (k int PRIMARY KEY, v int UNIQUE)', i); END LOOP; END $$",
            'INSERT INTO t1234 SELECT i, i FROM generate_series(1, 20000) i',
        );
        const tab = await logIn('watcher');

        await visit(tab, 'Tables');
        await tab.locator('tbody tr:first-child', {hasText: 't1234'}).waitFor();
        assert.equal(await tab.locator('tbody tr').count(), 50);
        await inspect(tab, 'many-tables');
        await tab.getByLabel('Database').selectOption('defaultdb');
        for (const [view, name] of Object.entries({'Indexes': 'indexes', 'Unused indexes': 'unused-indexes'})) {
            await Promise.all([tab.waitForResponse(/v1\/indexes/), tab.getByRole('radiogroup').getByText(view, {exact: true}).click()]);
            await tab.getByRole('row', {name: /accounts_owner_idx unused/}).waitFor();
            await inspect(tab, name);
        }
        await sql('DROP DATABASE tenants');
    },

    // A statement loses its index, and some of its calls fail.
    async 'history'() {
        await sql('CREATE TABLE visits AS SELECT i AS k FROM generate_series(1, 50000) i', 'CREATE INDEX ON visits (k)', 'ANALYZE visits');
        const calls = (count, divisor) => sql(...Array(count).fill(`SELECT k / ${divisor} FROM visits WHERE k = 7`));

        await calls(300, 1);
        await sql('DROP INDEX visits_k_idx');
        await calls(300, 1);
        await assert.rejects(calls(1, 0));
        const tab = await logIn('watcher');

        await headline(tab, /slower plan|scanning a whole table/, 90);
        await inspect(tab, 'workload');
        await tab.getByRole('link', {name: 'See the statement'}).first().click();
        await settle(tab, 'Statement');
        await tab.getByRole('row', {name: /22012 division by zero/}).waitFor();
        await tab.locator('.card', {hasText: 'Former plan'}).getByText(/visits_k_idx/).waitFor();
        await tab.getByText(/^New plan at/).waitFor({state: 'attached'});
        await assertNoTrouble(tab);
        await inspect(tab, 'statement-history');
        await visit(tab, 'Statements');
        await tab.getByText('Hour', {exact: true}).click();
        await tab.getByRole('row', {name: /FROM visits WHERE/i}).locator('.minor .sparkline').waitFor();
        await inspect(tab, 'statements-hour');
        await sql('DROP TABLE visits');
    },

    async 'sql'() {
        await sql("CREATE TABLE notes (k int PRIMARY KEY, v text); INSERT INTO notes VALUES (1, 'before')");
        const tab = await logIn('postgres'),
            slider = tab.getByRole('slider');

        await visit(tab, 'SQL');
        await runSql(tab, JOIN, 'Show the plan');
        assert((await tab.locator('.plan ul ul .step').count()) > 1);
        await runSql(tab, `EXPLAIN ANALYZE ${JOIN}`);
        await tab.getByText('% of the time').first().waitFor();
        await inspect(tab, 'sql-plan');
        await runSql(tab, JOIN);
        await inspect(tab, 'sql-rows');
        await runSql(tab, 'SELECT 1; DELETE FROM notes', 'Show the plan');
        await runSql(tab, "SELECT 'ü🙂',\n  nothing FROM notes");
        assert.equal(await tab.locator('mark').textContent(), 'nothing');
        await inspect(tab, 'sql-error');

        await sql('SELECT pg_sleep(5)'); // the slider's first step must find the table
        await runSql(tab, "UPDATE notes SET v = v || ' and after'");
        await slider.press('ArrowLeft');
        await slider.press('ArrowRight'); // must not repeat the UPDATE
        await runSql(tab, 'SELECT v FROM notes');
        await slider.press('ArrowLeft');
        await tab.getByRole('cell', {name: 'before', exact: true}).waitFor();
        await slider.press('End');
        await tab.getByRole('cell', {name: 'before and after', exact: true}).waitFor();

        await tab.locator('textarea').fill('SELECT pg_sleep(600)');
        await tab.locator('textarea').press('Control+Enter');
        await button(tab, 'Stop').click();
        await tab.getByText('Stopped.').waitFor();
        assert.deepEqual(tab.faults, []);
    },

    async 'editor'() {
        const tab = await logIn('postgres'),
            box = tab.locator('textarea');

        await visit(tab, 'SQL');
        await box.fill("SELECT 'first';\nSELECT 'second'");
        await box.press('Shift+Home');
        await button(tab, 'Run the selection').click();
        await tab.getByText(/^Took /).waitFor();
        assert.deepEqual(await tab.locator('td').allTextContents(), ['second']);
        await runSql(tab, '\\dt');
        await tab.getByText('belong to psql').waitFor();
        await runSql(tab, 'CREATE TABLE planless (k int)', 'Show the plan');
        await tab.getByText('Only queries and DML statements have a plan.').waitFor();
        await tab.getByRole('slider').press('ArrowLeft');
        await runSql(tab, 'CREATE TABLE planless (k int)');
        await tab.getByText('Move the slider back').waitFor();
        await tab.getByRole('slider').press('End');
        await runSql(tab, "SELECT repeat('word ', 100) AS long, 'in sight' AS last");
        assert(await tab.locator('.result .scroll').evaluate(rows => rows.scrollWidth <= rows.clientWidth));
        await inspect(tab, 'sql-long');

        // A statement keeps running while its author looks at it from another page.
        await box.fill('SELECT pg_sleep(601)');
        await box.press('Control+Enter');
        await visit(tab, 'Sessions');
        await tab.getByRole('row', {name: /pg_sleep\(601\)/}).waitFor();
        await visit(tab, 'SQL');
        await button(tab, 'Stop').click();
        await tab.getByText('Stopped.').waitFor();

        await tab.reload();
        assert.equal(await box.inputValue(), 'SELECT pg_sleep(601)');
        await box.fill("ALTER ROLE alice PASSWORD 'marked'");
        assert.doesNotMatch(await tab.evaluate(() => JSON.stringify(sessionStorage)), /marked/);
        await box.fill("SELECT 'marked'");
        await button(tab, 'Log out').click();
        await settle(tab, 'Log in');
        assert.equal(await tab.evaluate(() => sessionStorage.length), 0);
    },

    async 'keyboard'() {
        await block();
        const tab = await logIn('postgres'),
            menu = () => tab.locator('nav').boundingBox(),
            before = await menu();

        await button(tab, 'Skip to the content').focus();
        assert.deepEqual(await menu(), before);
        await visit(tab, 'Sessions');
        await tab.locator('.waiter').getByRole('button', {name: /^Cancel/}).press('Enter');
        await tab.keyboard.press('Tab');
        assert.equal(await tab.locator(':focus').textContent(), 'Cancel the statement');
        await tab.keyboard.press('Enter');
        await tab.getByText('No session is waiting for a lock.').waitFor();
        assert.equal(await tab.locator('main :focus').count(), 1);

        await visit(tab, 'Map');
        await tab.getByRole('searchbox').fill('nothing');
        await tab.keyboard.press('Enter');
        await tab.getByText('There is no table').waitFor();
        assert.equal(await tab.getByRole('group', {name: 'Ranges', exact: true}).count(), 0);
    },

    async 'rights'() {
        await sql("SELECT 'marked literal'");
        await client("BEGIN; SELECT 'marked literal'");
        for (const role of ['alice', 'watcher']) {
            const tab = await logIn(role);

            assert.deepEqual(await tab.locator('nav a').allTextContents(), role === 'alice' ? ['SQL'] : PAGES);
            for (const title of role === 'alice' ? PAGES.slice(1) : PAGES) {
                await tab.goto(`${ORIGIN}/#/${title.toLowerCase()}`);
                await settle(tab, title);
                const text = await tab.locator('main').innerText();

                assert.equal(
                    /Permission denied/.test(text),
                    role === 'alice' ? !['SQL', 'Tenants'].includes(title) : title === 'Backups',
                    `${role} on ${title}: ${text}`,
                );
                assert.doesNotMatch(text, /marked literal|End session|Kill|Cut off/);
                if (role === 'alice') assert.doesNotMatch(text, /accounts|127\.0\.0\.1/);
            }
            await runSql(tab, 'TABLE accounts');
            await tab.getByText('(42501)').waitFor();
            await sql(`ALTER ROLE ${role} PASSWORD '${role}-secret'`); // a new salt
            await settle(tab, 'Log in');
            await tab.getByText('The session has ended.').waitFor();
            await tab.close();
        }
    },

    async 'markup'() {
        const name = `"${MARKUP}"`;

        await sql(`CREATE USER ${name}; CREATE TABLE ${name} (${name} int PRIMARY KEY, v text); INSERT INTO ${name} VALUES (1, '${MARKUP}')`);
        await sql(`CREATE INDEX CONCURRENTLY ON ${name} (v)`);
        await run('linera-admin', 'range', 'split', await sql(`SELECT '${name}'::regclass::oid`), '1');
        await sql(`SELECT pg_sleep(1.5) FROM ${name}`);
        await client(`SET application_name = '${MARKUP}'; BEGIN; UPDATE ${name} SET v = v`);
        client(`UPDATE ${name} SET v = v`);
        await sql(`CREATE SUBSCRIPTION ${name} CONNECTION 'host=127.0.0.1' PUBLICATION p WITH (connect = false, slot_name = none)`);
        const tab = await logIn('postgres');

        for (const title of ['Map', 'Tables', 'Statements', 'Waits', 'Sessions', 'Traces', 'Jobs', 'Replication', 'Events']) {
            await visit(tab, title);
            await tab.getByText(MARKUP).first().waitFor();
            assert.equal(await tab.locator('main script, main img').count(), 0);
        }
        await visit(tab, 'SQL');
        for (const [text, how] of [[`TABLE ${name}`], [`TABLE ${name}`, 'Show the plan'], [`SELECT '${MARKUP}'::int`]]) {
            await runSql(tab, text, how);
            assert((await tab.locator('main > .stack').last().innerText()).includes(MARKUP));
            assert.equal(await tab.locator('main script, main img').count(), 0);
        }
        assert.deepEqual(tab.faults, []);
        await assert.rejects(
            tab.evaluate(text => {
                document.body.innerHTML = text;
            }, MARKUP),
            /TrustedHTML/,
        ); // the second line of defence
    },

    // The other site is a server of this test. It even knows a token.
    async 'origin'() {
        const site = createServer((request, reply) => reply.setHeader('Content-Type', 'text/html').end(`<iframe src="${ORIGIN}/"></iframe>`));
        const token = await run('linera-admin', 'token', 'create', 'postgres');

        await new Promise(resolve => site.listen(0, '127.0.0.1', resolve));
        try {
            const tab = await openTab(browser, `http://127.0.0.1:${site.address().port}/`);
            const outcomes = await tab.evaluate(
                ([origin, secret]) => {
                    const body = '{"sql": "CREATE TABLE forged ()"}',
                        headers = {'Content-Type': 'application/json', 'Authorization': `Bearer ${secret}`};

                    return Promise.all(
                        [
                            fetch(`${origin}/api/v1/sql`, {method: 'POST', headers, body}),
                            fetch(`${origin}/health`),
                            fetch(`${origin}/api/v1/sql`, {method: 'POST', mode: 'no-cors', credentials: 'include', body}),
                        ].map(sent =>
                            sent.then(
                                () => 'read',
                                () => 'refused',
                            ),
                        ),
                    );
                },
                [ORIGIN, token],
            );

            assert.deepEqual(outcomes, ['refused', 'refused', 'refused']);
            assert.equal(await sql("SELECT to_regclass('forged')"), '');
            assert.match(tab.faults.join(), /frame-ancestors/);
        } finally {
            site.closeAllConnections();
            site.close();
        }
    },

    // The answers are made up from real ones: 10,000 ranges and 1,000 sessions, in pages.
    async 'large'() {
        await client('SELECT 1');
        const tab = await logIn('postgres');
        const multiply = (member, total) => async route => {
            const answer = await (await route.fetch()).json(),
                limit = Number(new URL(route.request().url()).searchParams.get('limit'));
            const items = Array.from({length: Math.min(total, limit)}, (_, i) => ({...answer[member][i % answer[member].length], id: i + 1}));

            assert(limit > 0 && limit <= 200);
            await route.fulfill({json: {...answer, [member]: items, total, next_cursor: '1'}});
        };

        for (const [period, window] of Object.entries({Hour: '1h', Day: '24h'}))
            await Promise.all([tab.waitForResponse(new RegExp(`window=${window}`)), tab.getByText(period, {exact: true}).click()]);
        await tab.route(/v1\/ranges\?/, multiply('ranges', 10000));
        await tab.route(/cluster\/sessions\?/, multiply('sessions', 1000));
        await tab.reload();
        for (const title of ['Map', 'Sessions']) {
            const begin = Date.now();

            await visit(tab, title);
            console.log(`  ${title}: ${await tab.locator('tbody tr').count()} rows after ${Date.now() - begin} ms`);
        }
        await inspect(tab, 'many-sessions');
        await tab.unrouteAll({behavior: 'ignoreErrors'});
    },

    async 'chaos'() {
        load(SOME_WORK, '-R', '50');
        const tab = await logIn('postgres'),
            node = id => tab.locator(`.node[data-key="${id}"]`);

        await visit(tab, 'Map');
        await confirm(tab, button(tab, 'Cut off region asia'));
        await node(3).getByText('down').waitFor();
        await button(tab, 'Heal all faults').click();
        await node(3).getByText('up', {exact: true}).waitFor();
        await run('linera-admin', 'range', 'lease', '1', '--to', '2');
        await node(2).locator('.lease[data-range="1"]').waitFor();
        await confirm(tab, button(tab, 'Kill node 2'));
        await node(2).getByText('down').waitFor();
        await tab
            .getByText(/The lease of range 1 moved from node 2/)
            .first()
            .waitFor();
        await inspect(tab, 'map-killed');
        assert.match(await run('linera-cluster', 'status'), /^2 +down/m);
        for (const title of PAGES) {
            await visit(tab, title);
            await tab.locator('.stale').first().waitFor({state: 'detached'});
        }
        await run('linera-cluster', 'restart', '2');
        await visit(tab, 'Overview');
        await healthy(tab);
    },

    // ---- incidents: the first page names the cause within 30 s, and its advice ends it ----

    async 'blocker'() {
        load(SOME_WORK, '-R', '50');
        const tab = await logIn('postgres'),
            {waiter} = await block();

        await headline(tab, /blocking others/);
        await inspect(tab, 'blocker');
        await confirm(tab, tab.locator('.health-summary').getByRole('button'));
        await waiter;
        await healthy(tab);
    },

    async 'hot-key'() {
        const tab = await logIn('watcher');

        load('UPDATE accounts SET balance = balance + 1 WHERE id = 7;\n', '-c', '8');
        await headline(tab, /key is hot/);
        endClients();
        await healthy(tab);
    },

    async 'slow-disk'() {
        const tab = await logIn('watcher');

        load(SOME_WORK, '-R', '5');
        await inject(3, {kind: 'disk-slow', ms: 400});
        await headline(tab, /disk is slow/);
        await inject(3, null);
        await healthy(tab);
    },

    async 'full-disk'() {
        const tab = await logIn('watcher');

        load(SOME_WORK, '-R', '5');
        await inject(3, {kind: 'disk-full'});
        // Small writes fit into the log's preallocated space.
        await sql('CREATE TABLE bulk AS SELECT repeat(md5(i::text), 3000) FROM generate_series(1, 100) i');
        await headline(tab, /disk is full/);
        await inject(3, null);
        await healthy(tab);
    },

    async 'lost-nodes'() {
        const tab = await logIn('postgres');

        await run('linera-cluster', 'kill', '3');
        await headline(tab, /region is unreachable/); // it was the region's only node
        await tab.getByText(/^Node 3 has been silent/).waitFor();
        await run('linera-cluster', 'kill', '2');
        await headline(tab, /quorum is lost/);
        await tab.getByText('This node cannot read the accounts.').waitFor();
        await tab.reload();
        await settle(tab, 'Overview');
        await inspect(tab, 'quorum-lost');
        for (const title of ['Nodes', 'Map', 'Tables', 'Statements', 'Sessions', 'Traces', 'Events', 'Overview']) {
            await visit(tab, title);
            await assertNoTrouble(tab);
        }
        for (const title of ['Jobs', 'Backups']) {
            await visit(tab, title);
            await tab.getByText('This needs a quorum.').first().waitFor();
        }
        await visit(tab, 'Overview');
        await run('linera-cluster', 'start');
        await healthy(tab);
        await tab.getByText('full access').waitFor();
        await visit(tab, 'Events');
        await tab.getByText('Node 3 has stopped responding').first().waitFor();
    },

    async 'own-node'() {
        const tab = await logIn('postgres');

        await healthy(tab);
        await run('linera-cluster', 'kill', '1');
        await headline(tab, /is unknown/);
        await tab.getByRole('link', {name: 'node 2'}).waitFor();
        await inspect(tab, 'node-gone');
        await run('linera-cluster', 'restart', '1');
        await settle(tab, 'Log in');
    },
};

try {
    for (const name of process.argv.slice(2)) {
        console.log(name);
        await scenes[name]();
        endClients();
        await Promise.all(browser.contexts().map(context => context.close()));
    }
} finally {
    endClients();
    await browser.close();
}
