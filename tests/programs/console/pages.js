// pages.js LINK: open each page once. The node has a table t with one row.
import assert from 'node:assert/strict';
import {PAGES, assertNoTrouble, launch, openTab, runSql, visit} from './browser.js';

const browser = await launch();

try {
    const tab = await openTab(browser, process.argv[2]);

    for (const title of PAGES) {
        await visit(tab, title);
        await assertNoTrouble(tab);
    }
    assert.doesNotMatch(tab.url(), /link/);
    await tab.getByRole('button', {name: 'Log out'}).click(); // loopback is trusted, but not with SQL
    await tab.getByRole('button', {name: 'Continue as the first superuser'}).click();
    await runSql(tab, 'select k, current_user from t');
    assert.deepEqual(await tab.locator('td').allTextContents(), ['1', 'postgres']);
    assert.deepEqual(tab.faults, []);
} finally {
    await browser.close();
}
