// pages.js LINK: open each page once. The node has a table t with one row, u with an unused index, and 60 tables in the database "many".
import assert from 'node:assert/strict';
import {PAGES, assertNoTrouble, launch, openTab, runSql, visit} from './browser.js';

const browser = await launch();

async function browseTables(tab) {
    await visit(tab, 'Tables');
    await tab.getByLabel('Database').selectOption('many');
    await tab.getByText('1 to 50 of 60').waitFor();
    await tab.getByRole('button', {name: 'Next'}).click();
    await tab.getByText('51 to 60 of 60').waitFor();
    await tab.getByLabel('Search').fill('m42');
    await tab.getByRole('link', {name: 'public.m42'}).click();
    await tab.getByText('This table has no index.').waitFor();
    await tab.goBack();
    assert.equal(await tab.getByLabel('Search').inputValue(), 'm42');
    await tab.getByLabel('Search').fill('');
    await tab.getByLabel('Database').selectOption('All');
    await tab.getByRole('radiogroup').getByText('Unused indexes').click();
    await tab.getByRole('row', {name: /u_v_idx unused/}).waitFor();
    assert.equal(await tab.locator('tbody tr').count(), 1);
}

async function pressTwice(tab) {
    const box = tab.locator('textarea'),
        run = tab.getByRole('button', {name: 'Run', exact: true}),
        finished = () => tab.getByText(/^Took /).waitFor();
    let sent = 0;

    await runSql(tab, 'create table once (k int)');
    tab.on('request', request => (sent += request.method() === 'POST'));
    await box.fill('insert into once values (1)');
    await run.dblclick();
    await finished();
    for (const clickCount of [1, 2]) { // a double-click whose first statement has already ended
        await tab.mouse.down({clickCount});
        await tab.mouse.up({clickCount});
        await finished();
    }
    for (const element of [run, box]) {
        await element.focus();
        if (element === box) await tab.keyboard.down('Control');
        for (let repeats = 0; repeats < 3; repeats++) {
            await tab.keyboard.down('Enter');
            await finished();
        }
        await tab.keyboard.up('Enter');
    }
    await tab.keyboard.up('Control');
    await box.fill('select pg_sleep(600)');
    await box.press('Control+Enter');
    await box.press('Control+Enter');
    await visit(tab, 'Sessions');
    await tab.getByRole('row', {name: /pg_sleep\(600\)/}).getByRole('button', {name: /^Cancel/}).dblclick();
    await tab.getByRole('dialog').getByRole('button', {name: 'Cancel the statement'}).click();
    await tab.getByText('was told to cancel').waitFor();
    await visit(tab, 'SQL');
    await tab.getByText('Failed.').waitFor();
    assert.equal(sent, 6);
    await runSql(tab, 'select count(*) from once');
    assert.deepEqual(await tab.locator('td').allTextContents(), ['4']);
}

try {
    const tab = await openTab(browser, process.argv[2]);

    for (const title of PAGES) {
        await visit(tab, title);
        await assertNoTrouble(tab);
    }
    await browseTables(tab);
    await visit(tab, 'SQL');
    assert.doesNotMatch(tab.url(), /link/);
    await tab.getByRole('button', {name: 'Log out'}).click(); // loopback is trusted, but not with SQL
    await tab.getByRole('button', {name: 'Continue as the first superuser'}).click();
    await pressTwice(tab);
    await runSql(tab, 'select chr(27) || chr(155)');
    assert.deepEqual(await tab.locator('td').allTextContents(), ['\\x1B\\x9B']);
    await runSql(tab, 'select k, current_user from t');
    assert.deepEqual(await tab.locator('td').allTextContents(), ['1', 'postgres']);
    await tab.getByRole('slider').press('Home');
    await tab.getByText('Move the slider to the right.').waitFor();
    assert.deepEqual(tab.faults, []);
} finally {
    await browser.close();
}
