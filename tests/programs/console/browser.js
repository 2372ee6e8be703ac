// Chromium for the tests of the console. It resolves no name but localhost, and so reaches nothing outside.
import assert from 'node:assert/strict';
import {execFileSync} from 'node:child_process';
import {chromium} from 'playwright-core';

export const PAGES = [
    'Overview', 'Nodes', 'Map', 'Tables', 'Statements', 'Waits', 'Sessions', 'Traces', 'Tenants', 'Jobs', 'Backups', 'Replication', 'Events', 'SQL',
];

export function launch() {
    return chromium.launch({
        executablePath: execFileSync('sh', ['-c', 'command -v "${CHROMIUM:-chromium}"'], {encoding: 'utf8'}).trim(),
        args: [
            '--disable-gpu',
            '--disable-quic',
            '--no-first-run',
            '--disable-background-networking',
            '--disable-component-update',
            '--disable-sync',
            '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost',
        ],
    });
}

// A tab of its own browser profile. Its `faults` lists errors of scripts, breaches of the policy, dialogs, and requests to other origins.
// With `files`, the scripts and the style sheet come from that folder and not from the node.
export async function openTab(browser, url, files) {
    const context = await browser.newContext({ignoreHTTPSErrors: true, viewport: {width: 1280, height: 860}}); // the cluster is its own authority
    const tab = await context.newPage();

    tab.faults = [];
    tab.setDefaultTimeout(60000);
    tab.on('pageerror', error => tab.faults.push(error.stack));
    tab.on('dialog', dialog => {
        tab.faults.push(`a dialog: ${dialog.message()}`);
        dialog.dismiss();
    });
    tab.on('console', line => line.type() === 'error' && !line.text().startsWith('Failed to load resource') && tab.faults.push(line.text()));
    tab.on('request', request => new URL(request.url()).origin === new URL(url).origin || tab.faults.push(request.url()));
    if (files !== undefined)
        await tab.route(/\/(?!uplot)[\w-]+\.(js|css)$/, route => route.fulfill({path: `${files}/${route.request().url().split('/').at(-1)}`}));
    await tab.goto(url);
    return tab;
}

// Until each part of the page has its first answer.
export async function settle(tab, title) {
    await tab.locator('h1', {hasText: new RegExp(`^${title}$`)}).waitFor();
    await tab.locator('[aria-busy]').first().waitFor({state: 'detached'});
    assert.deepEqual(tab.faults, []);
}

export async function visit(tab, title) {
    await tab.locator('nav a', {hasText: title}).click();
    await settle(tab, title);
}

export const assertNoTrouble = async tab => assert.deepEqual(await tab.locator('.stale').allTextContents(), []);

export async function runSql(tab, text, button = 'Run') {
    await tab.locator('textarea').fill(text);
    await Promise.all([tab.waitForResponse(/\/sql$/), tab.getByRole('button', {name: button, exact: true}).click()]);
    await tab.getByText(/^(Took |Failed\.)/).waitFor();
}
