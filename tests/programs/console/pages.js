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
    await runSql(tab, 'select k, current_user from t');
    assert.deepEqual(await tab.locator('td').allTextContents(), ['1', 'postgres']);
    await tab.getByRole('slider').press('Home');
    await tab.getByText('Move the slider to the right.').waitFor();
    assert.deepEqual(tab.faults, []);
} finally {
    await browser.close();
}
