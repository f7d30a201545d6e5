// SPDX-License-Identifier: MIT
// What runs, is late and comes next; and counts that agree with their lists.
import {check} from './a11y.mjs';
import {api, clean, contains, equal, go, open, until} from './browser.mjs';

export async function agenda(browser, ids) {
    const tasks = [{id: 'agenda-runs', function: 'slow'},
        {id: 'agenda-late', function: 'nobody', start_time: '-2h'},
        {id: 'agenda-far', function: 'echo', start_time: '+25h'},
        {id: 'agenda-failed', function: 'wrong'}];
    for (const task of tasks) await api('POST', '/tasks', task);
    const page = await open(browser, '#/agenda');
    const row = (name, id) => page.getByRole('table', {name}).getByRole('row')
        .filter({hasText: id});
    await row('Running now', 'agenda-runs').waitFor();
    await row('Late', 'agenda-late').waitFor();
    contains('a schedule comes', 'every',
        await row('Next 24', 'period-00000000001').innerText());
    equal('nothing after a day', 0, await row('Next 24', 'agenda-far').count());
    equal('nothing disabled', 0, await page.getByText(ids.held).count());
    for (const [width, colorScheme] of [[390, 'dark'], [1280, 'light']]) {
        await page.setViewportSize({width, height: 800});
        await page.emulateMedia({colorScheme});
        await check(page, `agenda, ${width}`);
    }
    await api('POST', '/tasks/agenda-runs/stop', {});
    await until('it failed', async () =>
        (await api('GET', '/tasks/agenda-failed')).status === 'FAILED');
    for (const {id} of tasks.slice(1)) await api('DELETE', `/tasks/${id}`);

    await go(page, '#/groups/main', 'main');
    const link = page.locator('.tile').filter({hasText: 'Failed now'}).getByRole('link');
    await until('failed now is what its list holds', async () => Number(await link.innerText())
        === (await api('GET', '/tasks?group_name=main&status=FAILED,TIMEOUT')).tasks.length);
    await check(page, 'counts of a group');
    await go(page, '#/', 'Overview');
    await link.waitFor();
    await check(page, 'counts of all groups');
    await clean(page, 'agenda');
    await page.context().close();
}
