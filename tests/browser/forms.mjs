// SPDX-License-Identifier: MIT
// Forms send what was typed, or say why not. They do not repeat what a lost answer has done.
import {execFileSync} from 'node:child_process';
import {check} from './a11y.mjs';
import {api, contains, equal, expect, go, ok, open, press, rows, toast} from './browser.mjs';
import {broker} from './servers.mjs';

const dialog = (page) => page.locator('dialog');
const field = (page, name) => page.locator(`form [name="${name}"]`);
const invalid = (page) => page.locator('[aria-invalid="true"]').first().waitFor().then(() =>
    page.locator('[aria-invalid="true"]').evaluateAll((all) => all.map((n) => n.name)));
const stint = (...words) => String(execFileSync(process.env.STINT, words));
const tagged = async (tag) => (await api('GET', `/tasks?group_name=forms&tag=${tag}`)).tasks;

/* The broker does what the next such request asks, but its answer does not arrive. */
function loseAnswer(page, url) {
    expect(/ERR_FAILED/);
    return page.route(url, async (route) => {
        await route.fetch();
        await route.abort();
    }, {times: 1});
}

export async function typed() {
    const page = await open('#/queue?group_name=forms', (await broker('--hide', 'password')).url);
    await field(page, 'function').fill('f');
    await field(page, 'timeout').pressSequentially('2h');
    await field(page, 'retry_failed').pressSequentially('3-');
    await field(page, 'vars').fill('{"a": 1, "a": 2}');
    await press(page, 'Queue it');
    equal('what would change is refused', ['vars', 'timeout', 'retry_failed'], await invalid(page));
    await check(page, 'typed');
    const vars = (n, password) => `{"z":10.0,"7":[1.0,0.5],"2":${n},"password":"${password}"}`;
    for (const [name, value] of Object.entries({timeout: '7200', retry_failed: '', id: 'typed',
        start_time: '+9h', vars: vars(1, 'sesame')})) await field(page, name).fill(value);
    await press(page, 'Queue it');
    await toast(page, 'Queued as typed.');
    await press(page, 'Edit…');
    equal('an edit begins with the values as they are', vars(1, '(hidden)'),
        await field(page, 'vars').inputValue());
    await field(page, 'vars').fill(vars(2, '(hidden)'));
    await press(page, 'Save');
    await toast(page, 'The task was changed.');
    contains('and leaves the others, the hidden one and the order', vars(2, 'sesame'),
        stint('task-status', 'forms/typed', '--json'));

    await api('POST', '/tasks', {function: 'f', group_name: 'forms', id: 'shifted',
        args: [{n: 1}, 'secret', 'other']});
    await go(page, '#/tasks/forms/shifted', 'f');
    await press(page, 'Edit…');
    expect(/status of 400.*shifted/);
    for (const args of ['["(hidden)", "(hidden)", "(hidden)"]', '[{"n": 1}, "(hidden)"]']) {
        await field(page, 'args').fill(args);
        await Promise.all([page.waitForResponse((r) => r.status() === 400), press(page, 'Save')]);
        await dialog(page).getByText('in another place than the original').waitFor();
    }
    ok('a hidden value that may have moved is refused');
    await press(page, 'Cancel');
    await press(page, 'Priority…');
    await dialog(page).getByLabel('Priority, from').fill('');
    await dialog(page).getByLabel('Priority, from').pressSequentially('2k');
    equal('so is a priority with a letter', 1, await dialog(page).locator('input:invalid').count());

    await go(page, '#/tasks?group_name=forms&from=-1h', 'Tasks');
    await page.getByLabel('Search for tasks').fill('shifted');
    await press(page, 'Search');
    contains('a filter keeps a relative time', 'from=-1h', await page.evaluate(() => location.hash));
    await api('POST', '/groups/forms/purge', {});
}

export async function lostAnswers() {
    const page = await open('#/groups');
    const begin = async (values) => {
        await go(page, '#/queue?group_name=forms', 'Queue a task');
        for (const [name, value] of Object.entries({function: 'f', ...values}))
            await field(page, name).fill(value);
    };
    const pressInVain = async (url) => {
        await loseAnswer(page, url);
        await press(page, 'Queue it');
        await page.getByText('it is not queued twice').waitFor();
    };
    await begin({tags: 'once', start_time: '+9h', repeats: '0'});
    await pressInVain('**/api/v1/tasks');
    const {y, height} = await page.getByText('it is not queued twice').boundingBox();
    equal('the error is on the screen', true, y >= 0 && y + height <= 800);
    await check(page, 'lost answer');
    await press(page, 'Queue it');
    await toast(page, 'exists already');
    equal('a second press queues no second task', 1, (await tagged('once')).length);

    await press(page, 'Queue again…');
    await dialog(page).getByText('its copy is a second schedule').waitFor();
    await pressInVain('**/copy?*');
    await field(page, 'priority').fill('3');
    await press(page, 'Queue it');
    await dialog(page).getByText('without your latest changes').waitFor();
    equal('nor a second copy, even with other values', 2, (await tagged('once')).length);
    await check(page, 'lost copy');
    await press(page, 'Cancel');

    await press(page, 'Signal…');
    await loseAnswer(page, '**/signal?*');
    await press(dialog(page), 'Signal');
    await dialog(page).getByText('cannot be reached').waitFor();
    await press(dialog(page), 'Signal');
    await toast(page, 'gets no second one');

    await api('POST', '/tasks', {function: 'f', group_name: 'forms', id: 'used'});
    await begin({id: 'used'});
    await press(page, 'Queue it');
    await toast(page, 'Nothing new was queued: task used exists already.');
    await go(page, '#/groups', 'Groups');
    await api('POST', '/tasks/actions', {action: 'delete', filter: {group_name: 'forms'}});
}

export async function limitForm() {
    await api('PUT', '/groups/side/limits', {limit: 'shop/acme', running: 2});
    await api('POST', '/groups/side/limits/pause', {limit: 'shop/acme'});
    const page = await open('#/groups/side');
    const row = rows(page).filter({hasText: 'shop/acme'});
    await press(row, 'Change…');
    equal('a change cannot make a second limit', false, await field(page, 'limit').isEditable());
    await field(page, 'running').fill('');
    await field(page, 'waiting').fill('1.2.3');
    await press(dialog(page), 'Set');
    equal('nor drop a value', ['running', 'waiting'], await invalid(page));
    await check(page, 'limit form');
    await press(dialog(page), 'Cancel');
    await press(row, 'Delete');
    await dialog(page).getByText('This also lifts its pause.').waitFor();
    await press(dialog(page), 'Delete');
    await toast(page, 'deleted, with its pause');
    equal('which is true', [], (await api('GET', '/groups/side/limits')).limits
        .filter((l) => l.limit === 'shop/acme'));
}
