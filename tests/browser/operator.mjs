// SPDX-License-Identifier: MIT
// An operator's day: lists that hold still, tracebacks, long searches, time zones,
// edits, and a Redis that goes away.
import {mkdtempSync, existsSync, writeFileSync} from 'node:fs';
import {tmpdir} from 'node:os';
import {check, checkTab} from './a11y.mjs';
import {api, choose, contains, equal, expect, go, ok, open, press, reaches, rows, toast, until,
    use} from './browser.mjs';
import {broker, queue, start, stop} from './servers.mjs';

const later = (more) => api('POST', '/tasks', {function: 'echo', start_time: '+9h', ...more});
const places = (page) => rows(page).evaluateAll((all) => all.map((tr) =>
    [tr.querySelector('a').textContent, tr.getBoundingClientRect().top]));

export async function steady() {
    const page = await open('#/groups');
    await rows(page).first().waitFor();
    let before = await places(page);
    const {id} = await later({group_name: 'audio'});
    await page.getByRole('button', {name: '1 new'}).waitFor();
    equal('a new group moves no row', before, await places(page));
    await press(page, '1 new');
    equal('it comes when asked for', 'audio', (await places(page))[0][0]);
    before = await places(page);
    await press(page, 'Pause audio');
    await page.getByRole('button', {name: 'Resume audio'}).waitFor();
    equal('nor does a pause', before, await places(page));
    await press(page, 'Resume audio');
    await toast(page, 'handed out again');

    await go(page, '#/tasks?group_name=audio', 'Tasks');
    await rows(page).first().waitFor();
    before = await places(page);
    await api('DELETE', `/tasks/${id}`);
    await later({group_name: 'audio'});
    await later({group_name: 'audio'});
    await page.getByRole('button', {name: '2 new'}).waitFor();
    equal('tasks that come and go move no row', before, await places(page));
    equal('the one that left is grey', 1, await page.locator('tr.outdated').count());
    await check(page, 'news');
    await press(page, '2 new');
    equal('the list is brought up to date', 2, await rows(page).count());
}

export async function tracebacks() {
    const {id} = await api('POST', '/tasks', {function: 'raises', retry_failed: 1,
        retry_delay: 0.01});
    await reaches(id, 'FAILED');
    /* The task fails between the page's first two requests. */
    const page = await open('#/nowhere');
    const json = {...await api('GET', `/tasks/${id}`), status: 'RUNNING', error: null};
    let calls = 0;
    await page.route(`**/tasks/${id}?*`, (r) => (calls++ ? r.continue() : r.fulfill({json})));
    await go(page, `#/tasks/main/${id}`, 'raises');
    await page.locator('.head .FAILED').waitFor();
    await page.locator('.timeline .FAILED').first().waitFor();
    const times = async (part) => (await page.locator('main').innerText()).split(part).length - 1;
    await until('the exception is there once', async () => await times('KeyError: 4711') === 1);
    equal('without frames', 0, await times('in step_99'));
    await use(page.getByText('The whole error'));
    equal('the frames come on demand, once', 1, await times('in step_99'));
    await check(page, 'traceback');
    equal('of JavaScript it is the line above the frames', 'TypeError: x', await page.evaluate(
        async () => (await import('./widgets/traceback.js')).lastLine('TypeError: x\n    at f (a.js:1)\n')));
    equal('a heading gets its next lines', 'ZodError: [ 1 ]', await page.evaluate(
        async () => (await import('./widgets/traceback.js')).lastLine('ZodError: [\n  1\n]\n    at f (a.js:1)')));
    for (const whole of ['Traceback (most recent call last):\n  File "a.py"\nError: x\n',
        'Error: x\n    at f (a.js:1)\n']) {
        equal('printed frames move to the error', {output: 'hello\n', whole},
            await page.evaluate(async (run) => (await import('./widgets/traceback.js')).apart(run),
                {error: 'Error: x', output: `hello\n${whole}`}));
    }
}

export async function failures() {
    const newestFirst = [];
    for (const task of [{}, {group_name: 'side'}, {function: 'slow', timeout: 0.1},
        {group_name: 'side'}]) {
        const {id} = await api('POST', '/tasks', {function: 'raises', tags: ['night'], ...task});
        await reaches(id, task.timeout ? 'TIMEOUT' : 'FAILED');
        newestFirst.unshift(id);
    }
    const page = await open('#/tasks?tag=night&status=TIMEOUT&status=FAILED');
    await page.getByText('Page 1: 4 tasks').waitFor();
    equal('both states, newest first over all groups', newestFirst,
        (await places(page)).map(([id]) => id));
    equal('with the last line of a long error', 3,
        await rows(page).getByText('KeyError: 4711').filter({visible: true}).count());
    await rows(page).last().scrollIntoViewIfNeeded();
    await check(page, 'failures');
}

export async function labels() {
    const page = await open('#/nowhere');
    await page.evaluate(async () => {
        const [{Chart}, {duration}] = await Promise.all([import('./widgets/chart.js'),
            import('./base/format.js')]);
        const chart = new Chart(duration(1141412.4), [{class: 's1', get: (p) => p.age}],
            {format: duration});
        document.querySelector('main').append(chart.node);
        chart.show([{at: 0, age: 0}, {at: 10000, age: 79000}]);
        const nav = document.querySelector('#nav ul');
        for (let i = 0; i < 3; i++) nav.append(nav.lastChild.cloneNode(true));
    });
    equal('a duration has two units', '13 d 5 h', await page.locator('figure h2').innerText());
    await page.locator('.plot').getByText('22 h 13 min').waitFor();
    const outside = (parts, whole) => page.locator(parts).evaluateAll((all, selector) => {
        const box = document.querySelector(selector).getBoundingClientRect();
        return all.filter((n) => n.getBoundingClientRect().left < box.left
            || n.getBoundingClientRect().right > box.right).map((n) => n.textContent);
    }, whole);
    await until('the labels of a chart are whole', async () =>
        (await outside('.plot text', '.plot')).length === 0);
    equal('so are those of three more pages', [], await outside('#nav a', 'html'));
    await check(page, 'labels');
    await page.locator('#nav li').evaluateAll((all) => all.slice(-3).forEach((n) => n.remove()));
}

export async function longSearch() {
    const page = await open('#/nowhere');
    /* The broker returns one task a call. The twelfth call hangs. */
    let calls = 0;
    await page.route('**/api/v1/tasks?*', (r) => ++calls === 12
        || r.continue({url: r.request().url().replace(/limit=\d+/, 'limit=1')}));
    await go(page, '#/tasks?group_name=many&status=QUEUED', 'Tasks');
    await until('a search goes on by itself', () => calls === 12);
    await page.getByText(/Searching: \d+ found/).waitFor();
    await check(page, 'searching');
    await press(page, 'Stop searching');
    await page.getByText('Searching:').waitFor({state: 'hidden'});
    equal('until it is stopped', 12, calls);
    await page.unroute('**/api/v1/tasks?*');
    await press(page, 'Search on ›');
    await page.getByText('Page 2: 100 tasks').waitFor();

    const link = rows(page).nth(60).locator('a').first();
    await link.focus();
    const [address, before] = [page.url(), await places(page)];
    await page.keyboard.press('Enter');
    await page.locator('h1', {hasText: 'nightly'}).waitFor();
    await page.goBack();
    await page.getByText('Page 2: 100 tasks').waitFor();
    equal('Back keeps filter and position', [address, before[60]],
        [page.url(), (await places(page))[60]]);

    const offered = () => page.locator('.top-bar button').allInnerTexts();
    equal('waiting tasks cannot be requeued', false, (await offered()).includes('Requeue'));
    await use(page.getByRole('link', {name: /^Failed\b/}));
    await page.getByText('No task matches').waitFor();
    equal('the tab keeps the focus', 'Failed',
        (await page.locator(':focus').innerText()).split(/\s/)[0]);
    equal('actions fit the tab', ['Requeue', 'Delete'], await offered());
    await page.locator('thead input').press('?');
    await page.locator('dialog').waitFor();
    ok('keys work on a checkbox');
}

export async function editing() {
    const {id} = await later({start_time: '2090-01-05T10:00:00Z', args: [1],
        vars: {password: 'sesame'}, function: 'hostile'});
    const page = await open(`#/tasks/main/${id}`, (await broker('--hide', 'password')).url);
    await page.getByText('2090-01-05 10:00:00 UTC').first().waitFor();
    await press(page, 'Times are in UTC');
    await page.reload();
    await page.getByText('2090-01-05 11:00:00 Europe/Berlin').first().waitFor();
    ok('times are in UTC until the reader chooses the browser\'s zone');
    const field = (name) => page.locator(`dialog [name="${name}"]`);
    const refused = async (name, value) => {
        const was = await field(name).inputValue();
        await field(name).fill(value);
        await press(page, 'Save');
        await page.locator(`[name="${name}"][aria-invalid="true"]`).waitFor();
        await field(name).fill(was);
        ok(`${value} is refused at its field`);
    };
    await press(page, 'Edit…');
    expect(/status of 400.*\/api\/v1\/tasks/);
    await refused('timeout', '2h');
    await refused('cronline', '99 * * * *');
    await check(page, 'edit');
    await checkTab(page, 'edit', 'dialog');
    for (const [name, value] of Object.entries({start_time: '2090-01-06T08:30', priority: '7',
        args: '[2]', repeats: '0', period: '90'})) await field(name).fill(value);
    const sent = page.waitForRequest((r) => r.method() === 'PATCH');
    await press(page, 'Save');
    equal('what is hidden is not sent', false, 'vars' in (await sent).postDataJSON());
    await toast(page, 'The task was changed.');
    const task = await api('GET', `/tasks/${id}`);
    equal('time, priority, arguments and schedule', ['2090-01-06T07:30', 7, [2], 0, 90],
        [task.next_run_time.slice(0, 16), task.priority, task.args, task.repeats, task.period]);
    await api('DELETE', `/tasks/${id}`);
    expect(new RegExp(`status of 404.*${id}`));

    await go(page, '#/tasks?group_name=nothing', 'Tasks');
    await page.evaluate(() => {
        window.realNow = Date.now;
        Date.now = () => Date.parse('2027-03-29T10:00:00Z');
    });
    await press(page, 'Yesterday');
    contains('yesterday, when summer time began',
        'group_name=nothing&from=2027-03-27T23:00:00.000Z&until=2027-03-28T21:59:59.999Z',
        await page.evaluate(() => location.hash));
    await press(page, 'Today');
    await until('today', async () =>
        await page.locator('[name="from"]').inputValue() === '2027-03-29T00:00');
    await page.evaluate(() => {
        Date.now = window.realNow;
    });
    await press(page, 'Times are in Europe/Berlin');
}

export async function again() {
    const {id} = await later({function: 'hostile', vars: {password: 'sesame', api_key: 'k'},
        repeats: 0, period: 9000, timeout: 77, retry_failed: 4});
    const page = await open(`#/tasks/main/${id}`, (await broker('--hide', 'password,api_key')).url);
    equal('both fields are hidden', ['(hidden)', '(hidden)'],
        Object.values(JSON.parse(await page.getByLabel('Named arguments').innerText())));
    await press(page, 'Queue again…');
    await page.locator('dialog [name="vars"]').fill('{"password": "(hidden)", "more": 1}');
    await check(page, 'copy');
    await press(page, 'Queue it');
    await page.getByLabel('Output', {exact: true}).getByText('sesame').waitFor();
    const copy = await api('GET', `/tasks/${page.url().split('/').at(-1)}`);
    equal('a copy runs with the real password, and the same options', [1, 0, 77, 4],
        [copy.vars.more, copy.repeats, copy.timeout, copy.retry_failed]);

    await later({id: 'only', function: 'slow', unique: true});
    await go(page, '#/tasks/main/only', 'slow');
    await press(page, 'Queue again…');
    await press(page, 'Queue it');
    await toast(page, 'Nothing new was queued');
}

export async function family() {
    const card = `${mkdtempSync(`${tmpdir()}/shop`)}/card`; /* charge fails without it */
    await api('POST', '/tasks', {id: 'order-charge', function: 'charge', args: [card],
        disabled: true});
    await api('POST', '/tasks', {id: 'order-ship', function: 'echo',
        depends_on: ['order-charge']});
    await api('POST', '/tasks/order-charge/enable', {});
    const shipFails = (what) => until(what, async () =>
        (await api('GET', '/tasks/order-ship')).status === 'FAILED');
    await shipFails('a child fails with its parent');
    const page = await open('#/tasks/main/order-charge');
    await press(page, 'Requeue');
    await use(page.getByLabel('Also requeue the 1 task that failed'));
    await check(page, 'requeue');
    await press(page.locator('dialog'), 'Requeue');
    await toast(page, '1 task will follow it.');
    await shipFails('a requeued dependent waits for its parent');

    await go(page, '#/tasks?group_name=main&id_prefix=order-', 'Tasks');
    for (const name of ['order-ship', 'order-charge'])
        await use(page.getByRole('checkbox', {name}));
    const requeue = async (withDependents) => {
        await api('POST', '/groups/main/pause', {});
        await press(page, 'Requeue');
        if (withDependents) await use(page.getByLabel('Also requeue the tasks that failed'));
        await press(page.locator('dialog'), 'Requeue');
        await toast(page, '2 tasks requeued.');
        await page.locator('button[aria-busy]').waitFor({state: 'detached'});
        await api('POST', '/groups/main/resume', {});
    };
    await requeue();
    await shipFails('so does a child that was chosen first');
    await go(page, '#/tasks?status=FAILED&id_prefix=order-', 'Tasks');
    await choose(page.locator('select[name="scope"]'), 'all');
    await requeue();
    await shipFails('and one of all that failed');

    await go(page, '#/tasks/main/order-ship', 'echo');
    await until('failures without a run stay', async () =>
        await page.locator('section:has-text("Runs, newest first") tbody tr').count() === 3);

    writeFileSync(card, '');
    await go(page, '#/tasks?group_name=main&id=order-charge', 'Tasks');
    await choose(page.locator('select[name="scope"]'), 'all');
    await requeue(true);
    await reaches('order-ship', 'COMPLETED');
    ok('all that match take their dependents along');
    await go(page, '#/tasks/main/order-charge', 'charge');
    await page.locator('.timeline li.COMPLETED').scrollIntoViewIfNeeded();
    equal('the timeline keeps each failure', 4, await page.locator('.timeline li.FAILED').count());
    await check(page, 'history');

    await later({id: 'lone-child', caller: 'main/gone@1'});
    await reaches('lone-child', 'STOPPED');
    await go(page, '#/tasks?group_name=main&id=lone-child&status=STOPPED', 'Tasks');
    await choose(page.locator('select[name="scope"]'), 'all');
    await press(page, 'Requeue');
    await toast(page, 'Left out, because their workflows have gone on without them: 1 task.');
    await api('DELETE', '/tasks/lone-child');
    ok('a filter takes no lone child');
}

export async function redisAway() {
    const dir = mkdtempSync(`${tmpdir()}/r`);
    const url = `unix://${dir}/s`;
    const startRedis = () => start('redis-server', '--port', '0', '--unixsocket', `${dir}/s`,
        '--dir', dir, '--logfile', 'log');
    const redis = startRedis();
    await until('a second Redis listens', () => existsSync(`${dir}/s`));
    const home = (await broker('--url', url)).url;
    queue({function: 'f'}, 3, '--url', url);
    expect(/status of 503/);
    const page = await open('#/', home);
    await page.getByText('3 queued in total').waitFor();
    const isGrey = () => page.evaluate(() => new Set(['.tile .big', '.tile dt'].map((part) =>
        getComputedStyle(document.querySelector(part)).color)).size === 1);
    equal('current numbers are not grey', false, await isGrey());

    await stop(redis, 'SIGTERM');
    await page.getByText(/Redis cannot be reached.*as of .*\d\d:\d\d:\d\d UTC/).waitFor();
    equal('old numbers stay, in grey', [true, true],
        [await page.getByText('3 queued in total').isVisible(), await isGrey()]);
    await check(page, 'stale');

    startRedis();
    await page.locator('#lost').waitFor({state: 'hidden'});
    queue({function: 'f'}, 1, '--url', url);
    await page.getByText('4 queued in total').waitFor();
    equal('with Redis, the numbers are current again', false, await isGrey());
}
