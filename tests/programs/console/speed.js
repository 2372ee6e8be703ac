// speed.js LINK [FOLDER]: how long each page takes, from the click until the frame after its last answer. For tests/bench/console-pages.
import {PAGES, assertNoTrouble, launch, openTab, settle} from './browser.js';

const ROUNDS = 5;

// This runs in the page, so the driver's own time does not count.
async function timeVisit(title) {
    const frame = () => new Promise(resolve => requestAnimationFrame(() => setTimeout(resolve)));
    const begin = performance.now();

    [...document.querySelectorAll('nav a')].find(link => link.textContent === title).click();
    while (document.querySelector('h1').textContent !== title || document.querySelector('[aria-busy]')) await frame();
    await frame();
    return Math.round(performance.now() - begin);
}

const browser = await launch();

try {
    const tab = await openTab(browser, process.argv[2], process.argv[3]);
    const times = new Map([...PAGES.slice(1), PAGES[0]].map(title => [title, []]));

    await settle(tab, PAGES[0]);
    for (let round = 0; round < ROUNDS; round++) {
        for (const [title, all] of times) {
            all.push(await tab.evaluate(timeVisit, title));
            await assertNoTrouble(tab);
        }
    }
    console.log('page\tfirst ms\tmedian ms\tlongest ms');
    for (const [title, all] of times) console.log([title, all[0], all.toSorted((a, b) => a - b)[ROUNDS >> 1], Math.max(...all)].join('\t'));
} finally {
    await browser.close();
}
