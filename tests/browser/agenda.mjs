// SPDX-License-Identifier: MIT
// What runs, is late and comes next; and counts that agree with their lists.
import {check} from './a11y.mjs';
import {api, contains, equal, go, ids, open, reaches, until, use} from './browser.mjs';
import {start, stop} from './servers.mjs';

export async function agenda() {
    const tasks = [{id: 'agenda-runs', function: 'slow', timeout: 3600},
        {id: 'agenda-late', function: 'nobody', start_time: '-2h'},
        {id: 'agenda-far', function: 'echo', start_time: '+25h'}];
    for (const task of tasks) await api('POST', '/tasks', task);
    const page = await open('#/agenda');
    const row = (name, id) => page.getByRole('table', {name}).getByRole('row')
        .filter({hasText: id});
    await row('Running now', 'agenda-runs').waitFor();
    await row('Late', 'agenda-late').waitFor();
    contains('a schedule comes', 'every',
        await row('Next 24', 'period-00000000001').innerText());
    equal('nothing after a day', 0, await row('Next 24', 'agenda-far').count());
    equal('nothing disabled', 0, await page.getByText(ids.held).count());
    equal('with the time that it usually takes', true, /\d [µm]?s$/.test(await row('Next 24',
        'period-00000000001').locator('[data-label="Usually takes"]').innerText()));
    contains('how late a task is', '2 h', await row('Late', 'agenda-late').innerText());
    await check(page, 'now and next');
    await use(row('Running now', 'agenda-runs').getByRole('link', {name: 'agenda-runs'}));
    await page.locator('.head .RUNNING').waitFor();
    await api('POST', '/tasks/agenda-runs/stop', {});
    await reaches('agenda-runs', 'STOPPED');
    for (const {id} of tasks.slice(1)) await api('DELETE', `/tasks/${id}`);
}

export async function counts() {
    const {id} = await api('POST', '/tasks', {function: 'wrong'});
    await reaches(id, 'FAILED');
    await api('DELETE', `/tasks/${id}`);
    for (const hash of ['#/', '#/groups/main']) {
        const page = await open(hash);
        const failed = page.locator('.tile', {hasText: 'Failed now'});
        const [now, total] = (await failed.innerText()).match(/\d+/g).map(Number);
        equal(`${hash}: a deleted task counts only in the total`, true, now > 0 && total > now);
        await use(failed.getByRole('link'));
        await page.getByText(`Page 1: ${now} tasks`).waitFor();
        equal('"Failed now" leads to as many tasks, and the tabs say which',
            ['Failed', 'Timeout'], (await page.locator('.tabs [aria-current]').allInnerTexts())
                .map((tab) => tab.split(/\s/)[0]));
    }
    for (const start_time of ['-1s', '+1h', '+1h'])
        await api('POST', '/tasks', {function: 'echo', group_name: 'tally', start_time});
    for (const [label, n] of [['Due', '1'], ['Queued', '3']]) {
        const page = await open('#/groups');
        const link = page.locator('tr', {hasText: 'tally'}).locator(`[data-label="${label}"] a`);
        equal(`a group counts what is ${label}`, n, await link.textContent());
        await go(page, await link.getAttribute('href'), 'Tasks');
        await page.getByText(`Page 1: ${n} task`).waitFor();
    }
    await api('POST', '/tasks/actions', {action: 'delete', filter: {group_name: 'tally'}});
}

export async function ages() {
    await reaches((await api('POST', '/tasks', {function: 'wrong'})).id, 'FAILED');
    const searches = /\/api\/v1\/(tasks\?|errors|schedules|counts)/;
    const page = await open('#/nowhere');
    await page.route(searches, async (r) => r.fulfill({headers: {Age: '100'},
        json: await api('GET', r.request().url().split('/api/v1')[1])}));
    for (const [hash, title] of [['#/', 'Overview'], ['#/groups', 'Groups'],
        ['#/groups/main', 'main'], ['#/tasks', 'Tasks'], ['#/errors', 'Errors'],
        ['#/agenda', 'Now and next'], ['#/schedules', 'Schedules']]) {
        await go(page, hash, title);
        await until(`${title} says how old a shared search is`, async () =>
            /\(1\d\d s ago\)/i.test(await page.locator('main').innerText()));
        equal(`${title} shows no error`, [],
            await page.locator('main .notice.bad:visible').allInnerTexts());
    }
    await page.unrouteAll({behavior: 'wait'});
}

export async function deadWorker() {
    const worker = start(process.env.STINT, 'worker', '--config', process.env.WORKER_CONFIG,
        '--name', 'doomed', '--concurrency', '7', '--heartbeat', '0.5');
    await until('a third worker adds its slots', async () =>
        (await api('GET', '/overview')).workers.concurrency === 15);
    await stop(worker, 'SIGKILL');
    const page = await open('#/');
    await page.locator('.tile', {hasText: '1 dead'}).waitFor();
    contains('a dead worker is no capacity', 'of 8 slots',
        await page.locator('.tiles').innerText());
    await check(page, 'dead overview');
    await use(page.locator('.alerts').getByRole('link', {name: 'Workers'}));
    await page.getByText('2 workers, 0 of 8 slots in use; 1 dead').waitFor();
    await check(page, 'dead worker');
    await go(page, '#/groups/main', 'main');
    await until('nor does it serve its group', async () =>
        await page.locator('.tile a[href="#/workers"]').innerText() === '2');

    /* A successor ends the problem only after a minute. */
    await page.route('**/api/v1/troubles', (route) => route.fulfill({json: {troubles: []}}));
    await go(page, '#/', 'Overview');
    await page.locator('.tile', {hasText: 'none is missing'}).waitFor();
    await go(page, '#/tasks?group_name=main', 'Tasks');
    await page.locator('#nav .number.bad').waitFor({state: 'detached'});
    equal('tile and menu are calm when the problem has gone', 1, (await api('GET', '/overview')).workers.dead);
}
