// SPDX-License-Identifier: MIT
// Groups, workers, schedules and events: looking at them and changing them.
import {check} from './a11y.mjs';
import {api, base, choose, contains, equal, expect, go, ids, ok, open, press, rows, toast,
    until, use} from './browser.mjs';

const dialog = (page) => page.locator('dialog');

export async function groups() {
    const page = await open('#/groups');
    const row = rows(page).filter({hasText: 'side'});
    await use(row.getByRole('button', {name: 'Pause'}));
    await row.getByText('paused').waitFor();
    equal('it is paused', true, (await api('GET', '/groups/side')).paused);
    equal('which is no fault', 200, (await fetch(`${base}/readyz`)).status);
    await go(page, '#/', 'Overview');
    await page.locator('.alerts', {hasText: 'side'}).first().waitFor();
    contains('the overview says so', 'paused', await page.locator('.alerts').innerText());
    await go(page, '#/groups/side', 'side');
    await use(page.getByRole('button', {name: 'Resume'}));
    await until('it goes on', async () =>
        (await api('GET', '/groups/side')).paused === false);
    const events = page.getByRole('button', {name: /^Turn events (on|off)$/});
    const before = await events.innerText();
    await use(events);
    await until('its events were turned the other way', async () =>
        await events.innerText() !== before);
    const n = (await api('GET', '/groups/side')).queued;
    await use(page.getByRole('button', {name: 'Purge'}));
    await choose(dialog(page).getByLabel('State of the tasks'), 'QUEUED');
    await use(dialog(page).getByRole('button', {name: 'Count them'}));
    await dialog(page).getByText(`Delete ${n} tasks?`).waitFor();
    const go1 = dialog(page).getByRole('button', {name: `Delete ${n} tasks`});
    equal('it has to be confirmed', true, await go1.isDisabled());
    await dialog(page).getByLabel('To confirm').fill('sid');
    equal('by the whole name', true, await go1.isDisabled());
    await dialog(page).getByLabel('To confirm').fill('side');
    await check(page, 'dialog-purge');
    await use(go1);
    await toast(page, `${n} tasks deleted.`);
    equal('they are gone', 0, (await api('GET', '/groups/side')).queued);
}

export async function limits() {
    const page = await open('#/groups/side');
    const set = dialog(page).getByRole('button', {name: 'Set'});
    const row = rows(page).filter({hasText: 'api/acme'});
    await use(page.getByRole('button', {name: 'Limit…'}));
    await dialog(page).getByLabel('Name').fill('api/acme');
    await dialog(page).getByLabel('May start', {exact: true}).fill('7');
    expect(/status of 4.*limits/);
    await use(set);
    await dialog(page).getByText('a rate needs its period').waitFor();
    await dialog(page).getByLabel('Within').fill('1.5');
    await use(set);
    await use(row.getByRole('button', {name: 'Change'}));
    await dialog(page).getByLabel('May run at once').fill('42');
    await check(page, 'dialog-limit');
    await use(set);
    await row.getByText('42').waitFor();
    const [{running, rate, per}] = (await api('GET', '/groups/side/limits')).limits;
    equal('a limit is set and changed', [42, 7, 1.5], [running, rate, per]);
    await api('PUT', '/groups/side/limits', {limit: 'api', running: 3, waiting: 987});
    await row.filter({hasText: '987'}).getByText('42').waitFor(); // The key has that of its name.
    await api('DELETE', '/groups/side/limits?limit=api');
    await use(row.getByRole('button', {name: 'Delete'}));
    await use(dialog(page).getByRole('button', {name: 'Delete'}));
    await row.waitFor({state: 'detached'});
    equal('and deleted', [], (await api('GET', '/groups/side/limits')).limits);

    const {id} = await api('POST', '/tasks', {function: 'echo', unique: 'k', disabled: true});
    await go(page, '#/queue', 'Queue a task');
    await page.locator('[name="function"]').fill('echo');
    await page.getByLabel('Limits').fill('api/acme, gpu');
    await page.getByLabel('Unique key').fill('k');
    await choose(page.getByLabel('If a task has the key'), 'replace');
    await use(page.getByRole('button', {name: 'Queue it'}));
    await toast(page, `Task ${id} has the key, and was replaced.`);
    equal('a task names limits', ['api/acme', 'gpu'], (await api('GET', `/tasks/${id}`)).limits);
}

export async function charts() {
    const page = await open('#/');
    const plot = page.getByRole('slider').first();
    await page.locator('.plot .line').first().waitFor({state: 'attached'});
    const length = page.locator('figure', {hasText: 'Queue length'}).locator('.readout');
    equal('a chart says of when its numbers are, and calls no other count due', true,
        /^\d\d:\d\d:\d\d · free to start \d/.test(await length.innerText()));
    await plot.focus();
    await page.keyboard.press('Home');
    const first = await plot.getAttribute('aria-valuetext');
    await page.keyboard.press('ArrowRight');
    const other = await plot.getAttribute('aria-valuetext');
    contains('a chart is read by the arrow keys', 'completed', first);
    equal('moment by moment', false, first === other);
    await plot.hover({position: {x: 200, y: 60}});
    ok(`a chart is read by pointing: ${await page.locator('.readout').first()
        .innerText()}`);
    await use(page.locator('figure summary').first());
    await page.locator('figure tbody tr').first().waitFor();
    equal('and as a table', true, await page.locator('figure tbody tr').count() > 0);
    for (const span of ['day', 'month', 'hour'])
        await choose(page.getByLabel('Charts'), span);
    await Promise.all([page.waitForResponse(/groups\/main\/history/),
        choose(page.locator('select[name="group"]'), 'main')]);
}

export async function breaker() {
    let page = await open('#/groups/main');
    await use(page.getByRole('button', {name: 'Breaker'}));
    await dialog(page).getByLabel('Failures that open it').fill('1');
    await use(dialog(page).getByRole('button', {name: 'Set'}));
    await toast(page, 'The breaker is set.');
    await api('POST', '/tasks', {function: 'wrong'});
    page = await open('#/');
    await page.locator('[data-code=breaker_open]').getByRole('button', {name: 'Close the breaker'})
        .waitFor();
    page = await open('#/groups/main');
    const table = page.getByRole('table', {name: 'Held by the circuit breaker'});
    await table.getByText('open', {exact: true}).waitFor();
    await check(page, 'breaker');
    /* The next failure would open it again. */
    await api('POST', '/groups/main/pause', {});
    await until('no trial runs', async () => {
        const {running, assigned} = await api('GET', '/groups/main');
        return running + assigned === 0;
    });
    await press(table, 'Close');
    await table.getByText('closing').waitFor();
    await api('POST', '/groups/main/breaker', {failures: 0});
    await api('POST', '/groups/main/resume', {});
}

export async function batches() {
    const page = await open('#/batches');
    await api('POST', '/tasks', {function: 'echo', batch: 'import', disabled: true});
    const row = rows(page).filter({hasText: 'import'});
    for (const [name, then] of [['Close', row.getByText('closed')],
        ['Stop', row.getByText('1 of 1')], ['Delete', page.getByText('There is no batch yet')]]) {
        await use(row.getByRole('button', {name}));
        if (name !== 'Close') await dialog(page).getByText('Redis has looked at').waitFor();
        await use(dialog(page).getByRole('button', {name}));
        await then.waitFor();
        ok(`${name} a batch`);
    }
}

export async function workers() {
    const page = await open('#/workers');
    const row = rows(page).filter({has: page.locator('th', {hasText: /^w2/})});
    await row.getByRole('button', {name: 'Disable'}).hover();
    await page.mouse.down();
    for (let i = 0; i < 2; i++) await page.waitForResponse(/\/workers$/);
    await page.mouse.up();
    await row.getByText('DISABLED').waitFor();
    ok('a worker was disabled, by a click during which its row changed');
    await use(row.getByRole('button', {name: 'Resume'}));
    await row.getByText('ACTIVE').waitFor();
    ok('and resumed');
    await use(row.locator('summary'));
    contains('what it can run', 'echo', await row.locator('details').innerText());
    const {workers: all} = await api('GET', '/workers');
    await page.route(/\/workers$/, (route) => route.fulfill({json: {
        workers: all.map((w) => ({...w, troubles: ['it cannot be woken']}))}}));
    await row.getByText('Problem: it cannot be woken.').waitFor();
    ok('its trouble is shown');
    await page.unroute(/\/workers$/);
    await row.getByText('Problem:').waitFor({state: 'detached'});
    await use(row.getByRole('button', {name: 'Kill'}));
    await dialog(page).waitFor();
    for (let i = 0; i < 2; i++) await page.waitForResponse(/\/workers$/);
    await press(dialog(page), 'Cancel');
    contains('the focus returns to a row that has changed meanwhile', 'Kill',
        await page.locator('button:focus').innerText());
    await use(row.getByRole('button', {name: 'Terminate'}));
    await use(dialog(page).getByRole('button', {name: 'Terminate'}));
    await until('it left', async () => (await api('GET', '/workers')).workers
        .filter((w) => w.shown === 'w2' && w.status === 'ACTIVE').length === 0);
}

export async function schedules() {
    const page = await open('#/schedules');
    await use(page.getByRole('button', {name: 'Times are in UTC'}));
    const row = rows(page).filter({hasText: ids.cron});
    await row.getByText('Europe/Berlin').waitFor();
    equal('the schedules among many tasks are there at once', 5,
        await rows(page).filter({hasText: 'nightly'}).count());
    await use(row.locator('summary'));
    await row.locator('li').nth(9).waitFor();
    equal('its next ten times', 10, await row.locator('li').count());
    contains('at six, in that zone', '06:00:00', await row.locator('li').first()
        .innerText());
    await use(row.getByRole('button', {name: 'Disable'}));
    await row.getByText('disabled').waitFor();
    ok('it was disabled');
    await use(row.getByRole('button', {name: 'Enable'}));
    await row.getByRole('button', {name: 'Disable'}).waitFor();
    await use(row.getByRole('button', {name: 'Run now'}));
    await until('it ran now', async () =>
        (await api('GET', `/tasks/${ids.cron}`)).times_run >= 1);
    await page.getByLabel('Cron expression').fill('99 * * * *');
    expect(/status of 400.*cron\/next/);
    /* By keyboard: the table above may grow, and move a button under the mouse. */
    await page.getByLabel('Cron expression').press('Enter');
    await page.locator('[aria-invalid="true"]').waitFor();
    ok('a wrong expression is told');
    await page.getByLabel('Cron expression').fill('*/5 * * * *');
    await page.getByRole('button', {name: 'Show its next'}).press('Enter');
    await page.locator('form li').nth(9).waitFor();
    ok('a right one has ten times');
    await press(page, 'Times are in Europe/Berlin');
}

export async function events() {
    const page = await open('#/events?group_name=main');
    await page.locator('.head .live').waitFor();
    const {id} = await api('POST', '/tasks', {function: 'echo', args: ['live']});
    const mine = rows(page).filter({hasText: id.slice(-10)});
    await mine.filter({hasText: 'COMPLETED'}).first().waitFor();
    ok('an event is there as it happens');
    await page.getByLabel('Only those that contain').fill(id);
    await until('and can be looked for', async () => {
        const n = await page.locator('main tbody tr').count();
        return n >= 2 && n === await mine.count();
    });
    await use(page.getByRole('button', {name: 'Pause'}));
    await page.getByRole('button', {name: 'Resume'}).waitFor();
}
