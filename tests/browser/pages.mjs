// SPDX-License-Identifier: MIT
// Whether every page can be used: in MODE, or else wide and light, and narrow and
// dark. What the pages show is full of what would run if it were not text.
import {check, checkTab, checkTexts} from './a11y.mjs';
import {api, clean, contains, fail, go, ids, mode, ok, open, setMode} from './browser.mjs';

export async function pages() {
    const list = [
        ['overview', '#/', 'Overview', '.plot .line'],
        ['groups', '#/groups', 'Groups', 'tbody tr'],
        ['group', '#/groups/main', 'main', '.plot .line'],
        ['tasks', '#/tasks?group_name=main', 'Tasks', 'tbody tr'],
        ['failed', '#/tasks?status=FAILED&text=script', 'Tasks', 'tbody tr'],
        ['workflows', '#/workflows', 'Workflows', ':is(tbody tr, .empty:visible)'],
        ['functions', '#/functions', 'Functions', 'tbody tr'],
        ['errors', '#/errors', 'Errors', 'tbody tr'],
        ['backlog', '#/backlog', 'Backlog', ':is(tbody tr, .empty:visible)'],
        ['task', `#/tasks/main/${ids.hostile}`, 'hostile', '.timeline li'],
        ['task-failed', `#/tasks/main/${ids.wrong}`, 'wrong', '.timeline li'],
        ['task-graph', `#/tasks/main/${ids.child}`, 'echo', '.graph .box'],
        ['workers', '#/workers', 'Workers', 'tbody tr'],
        ['agenda', '#/agenda', 'Now and next', 'tbody tr'],
        ['schedules', '#/schedules', 'Schedules', 'tbody tr'],
        ['events', '#/events', 'Events', 'tbody tr'],
        ['queue', '#/queue', 'Queue a task', 'form'],
        ['audit', '#/audit', 'Audit log', ':is(tbody tr, .empty:visible)'],
        ['missing', '#/nowhere/at/all', 'There is no such page', 'p a'],
    ];
    const page = await open('#/');
    for (const [name, hash, heading, there] of list) {
        await go(page, hash, heading);
        await page.locator(`main ${there}`).first().waitFor({state: 'attached'});
        await check(page, name);
        await checkTexts(page, name);
        if (!process.env.MODE) {
            await setMode(mode.width === 390 ? '1280-light-keys' : '390-dark-keys');
            await check(page, name);
            await checkTexts(page, name);
        }
        await checkTab(page, name, name === 'missing' ? 'body' : 'main');
        await clean(page, name);
    }
}

/* What the payload is made of stands there letter by letter. */
export async function literally() {
    const page = await open(`#/tasks/main/${ids.hostile}`);
    await page.locator('.COMPLETED').first().waitFor();
    await page.getByLabel('Output', {exact: true}).waitFor();
    const text = await page.locator('main').innerText();
    for (const part of ['<script>window.pwned=1</script>',
        '"><img src=x onerror=window.pwned=1>', 'שלום', '漢字', '\\u202e', '\\u0007',
        '\\u001b[31m'])
        contains(`the task's page shows ${JSON.stringify(part)}`, part, text);
    const task = await api('GET', `/tasks/${ids.hostile}?group_name=main&output=1`);
    contains('as the task has it', '<script>', JSON.stringify(task.args));
    const output = await page.getByLabel('Output', {exact: true}).innerText();
    contains('output is text', '<script>window.pwned=1</script>', output);
    const exact = await page.getByLabel('Named arguments').innerText();
    contains('a number keeps its digits', '9007199254740993', exact);
    const bad = await page.evaluate(() => document.querySelectorAll(
        'main [onerror], main [onclick], main [style]:not(.bar > span)').length);
    if (bad) fail('an attribute of a payload is there');
    ok('no attribute came out of a payload');
}
