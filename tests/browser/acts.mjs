// SPDX-License-Identifier: MIT
// An action applies to what the user saw, and its dialog says all that will happen.
import {mkdtempSync, writeFileSync} from 'node:fs';
import {tmpdir} from 'node:os';
import {dirname, join} from 'node:path';
import {fileURLToPath} from 'node:url';

import {check} from './a11y.mjs';
import {api, choose, contains, equal, expect, go, mode, open, press, reaches, rows, shot, toast, until, use}
    from './browser.mjs';
import {broker, queue, start, stop} from './servers.mjs';

const TASKS = `import os, stint

@stint.task
def card():
    if not os.path.exists("fixed"):
        raise ValueError("declined")

@stint.task
def pay():
    stint.current_run().step("charge", card)

@stint.task
def stages():
    for _ in range(3):
        stint.current_run().wait_for("approval")

@stint.task
def nap():
    stint.current_run().sleep("rest", 86400)

@stint.task
def family():
    stint.current_run().call("child", nap)

class UniqueViolation(Exception):
    pass

@stint.task
def insert():
    print("\\x1b[1;32mconnected\\x1b[0m to the database")
    raise UniqueViolation("duplicate \\x1b[31mkey\\x1b[0m\\nDETAIL: it exists")

@stint.task(cronline="0 3 29 2 *", group_name="acts", id="leap")
def leap():
    pass

stint.sync_schedules("shop")
`;

const add = (task) => api('POST', '/tasks', {group_name: 'acts', ...task});
const look = (id) => api('GET', `/tasks/${id}?runs=1`);
const dialog = (page, name) => page.getByRole('dialog', {name});
const head = (page) => page.locator('.head').first();
const waitsAt = (id, step) => until(`${id} waits at ${step}`, async () => (await look(id)).status === 'QUEUED'
    && (await api('GET', `/tasks/${id}/steps`)).steps.some((s) => s.name === step && s.status === 'WAITING'));

// Runs play(dir) beside a worker that has TASKS, and then deletes the tasks of its group.
const withWorker = (play) => async () => {
    const dir = mkdtempSync(join(tmpdir(), 'acts-'));
    writeFileSync(join(dir, 'tasks.py'), TASKS);
    writeFileSync(join(dir, 'worker.json'), JSON.stringify({groups: ['acts'], concurrency: 1, tasks: {
        '*': {child: ['python3', '-B', '-m', 'stint', 'tasks'], setenv: {
            PYTHONPATH: `${fileURLToPath(new URL('../../client/python', import.meta.url))}:${dir}`,
            STINT_LIBRARY: join(dirname(process.env.STINT), 'lua/library.lua')}}}}));
    const worker = start(process.env.STINT, 'worker', '--config', join(dir, 'worker.json'),
        '--directory', dir, '--heartbeat', '10', '--log-level', 'error');
    await play(dir);
    await stop(worker, 'SIGTERM');
    await api('POST', '/tasks/actions', {action: 'delete', filter: {group_name: 'acts'}});
};

// Presses the button, checks that its dialog says the sentence, and returns that dialog.
async function asks(within, label, title, sentence) {
    await press(within, label);
    const question = dialog(within.page?.() ?? within, title);
    contains(`${label} says what will happen`, sentence, await question.innerText());
    await check(question.page(), `acts ${title.replace(/\W+/g, ' ').trim()}`);
    return question;
}

export const colleagues = withWorker(async (dir) => {
    expect(/status of 409/);
    for (const id of ['pay-1', 'pay-2', 'pay-3', 'pay-4']) await add({function: 'pay', id});
    await reaches('pay-4', 'FAILED');
    writeFileSync(join(dir, 'fixed'), '');
    const complete = async (id) => {
        await api('POST', `/tasks/${id}/requeue`, {});
        await reaches(id, 'COMPLETED');
    };
    await complete('pay-3');
    const page = await open('#/tasks?group_name=acts&function=pay');
    for (const id of ['pay-1', 'pay-2', 'pay-3']) await use(page.getByLabel(`Select pay ${id}`));
    await complete('pay-1');
    await press(page, 'Requeue');
    await press(dialog(page, 'Requeue 3 tasks?'), 'Requeue');
    await toast(page, '2 tasks requeued; 1 could not be: pay-1: it is COMPLETED now, and not FAILED.');
    await rows(page).filter({hasText: 'pay-1'}).getByText('COMPLETED').waitFor();

    await go(page, '#/tasks/acts/pay-4', 'pay');
    await press(head(page), 'Requeue');
    await dialog(page, 'Requeue this task?').waitFor();
    await complete('pay-4');
    await press(dialog(page), 'Requeue');
    await toast(page, 'Nothing was changed: it is COMPLETED now');
    await head(page).locator('.COMPLETED').waitFor();
    for (const id of ['pay-1', 'pay-4']) {
        const {status, runs} = await look(id);
        equal(`${id} has not run a third time`, ['COMPLETED', 2], [status, runs.length]);
    }

    await add({function: 'stages', id: 'stages'});
    await waitsAt('stages', 'approval');
    await go(page, '#/tasks?group_name=acts&function=stages', 'Tasks');
    await rows(page).getByText('when its wait ends').waitFor();
    await go(page, '#/tasks/acts/stages', 'stages');
    await page.locator('.facts').getByText('when its wait ends').waitFor();
    for (const [label, next] of [['Send signal (approval)', 'approval#2'], ['Signal…', 'approval#3']]) {
        await press(page, label);
        await dialog(page).waitFor();
        await api('POST', '/tasks/stages/signal', {name: 'approval'});
        await waitsAt('stages', next);
        await press(dialog(page), 'Signal');
        await toast(page, 'does not wait at that step any more');
        await page.getByRole('button', {name: `Send signal (${next})`}).waitFor();
    }
    await press(page, 'Send signal (approval#3)');
    await press(dialog(page), 'Signal');
    await reaches('stages', 'COMPLETED');

    const path = '/groups/acts/limits';
    await api('PUT', path, {limit: 'api', running: 9, rate: 5, per: 60});
    await go(page, '#/groups/acts', 'acts');
    await press(page, 'Change…');
    await api('PUT', path, {limit: 'api', running: 2});
    await dialog(page).getByLabel('Weight').fill('3');
    await dialog(page).getByLabel('May start', {exact: true}).fill('6');
    await press(dialog(page), 'Set');
    await toast(page, 'The limit is set');
    const [{running, weight, rate, per}] = (await api('GET', path)).limits;
    equal('Change leaves what a colleague has set', [2, 3, 6, 60], [running, weight, rate, per]);
    await api('DELETE', `${path}?limit=api`);
    await press(page, 'Breaker…');
    await dialog(page).getByLabel('Failures that').fill('7');
    await api('POST', '/groups/acts/breaker', {failures: 3, window: 300});
    await press(dialog(page), 'Set');
    await toast(page, 'The breaker is set');
    equal('and so does the breaker', 300, (await api('GET', '/groups/acts/breaker')).window);

    for (const [hash, heading] of [['#/groups/acts', 'acts'], ['#/groups', 'Groups']]) {
        await go(page, hash, heading);
        const pause = page.getByRole('button', {name: 'Pause acts'});
        await pause.hover();
        const {x, y, width, height} = await pause.boundingBox();
        for (const clickCount of [1, 2]) {
            await page.mouse.move(x + width / 2, y + height / 2);
            await page.mouse.down({clickCount});
            await page.mouse.up({clickCount});
            await page.getByRole('button', {name: 'Resume acts'}).waitFor();
        }
        await toast(page, 'until it is resumed');
        await pause.press('Enter');
        await toast(page, 'until it is resumed');
        equal('Pause never resumes', true, (await api('GET', '/groups/acts')).paused);
        await check(page, `acts paused ${heading}`);
        await press(page, 'Resume acts');
        await toast(page, 'handed out again');
    }
});

export const consequences = withWorker(async () => {
    await add({function: 'family', id: 'family'});
    await add({function: 'card', id: 'heir', depends_on: ['family'], priority: 50});
    await add({function: 'nap', id: 'nap'});
    await waitsAt('nap', 'rest');
    await waitsAt('family', 'child');
    const page = await open('#/tasks/acts/family');
    await press(await asks(head(page), 'Stop', 'Stop this task?', '1 child is stopped.\n1 dependent task fails'), 'Cancel');
    await press(await asks(head(page), 'Delete', 'Delete this task?', 'at 2 children and dependent'), 'Cancel');
    await go(page, '#/tasks/acts/heir', 'card');
    await press(head(page), 'Priority…');
    equal('the dialog has the priority', '50', await page.getByLabel('Priority, from').inputValue());
    await press(dialog(page), 'Cancel');
    await go(page, '#/tasks/acts/nap', 'nap');
    await press(await asks(head(page), 'Run now', 'Skip the sleep?', 'The sleep ends early'), 'Cancel');

    await until('the schedule is declared', async () =>
        (await api('GET', '/schedules?group_name=acts')).schedules.length === 1);
    const {next_run_time: due} = await look('leap');
    await go(page, '#/tasks/acts/leap', 'leap');
    await press(await asks(head(page), 'Priority…', 'Priority of this task', 'undoes this change'), 'Cancel');
    const edit = await asks(head(page), 'Edit…', 'Edit this task', 'The code of shop declares this schedule');
    await edit.getByLabel('Cron expression').fill('');
    await press(edit, 'Save');
    await toast(page, 'The task was changed');
    const {next_run_time: next, repeats} = await look('leap');
    equal('without its expression, it runs once at the time that was shown', [due, 1], [next, repeats]);

    for (const [name, n, args] of [['mail', 600, ['spam']], ['sms', 2, ['spam']], ['mail', 1, ['ham']]])
        queue({function: name, group_name: 'acts', args, start_time: '+1h'}, n);
    await go(page, '#/groups/acts', 'acts');
    await press(page, 'Purge…');
    await press(dialog(page), 'Count them');
    contains('a purge lists its functions', '601 mail, 2 sms', await dialog(page, /^Delete/).innerText());
    await check(page, 'acts purge');
    await press(dialog(page), 'Cancel');
    await go(page, '#/tasks?group_name=acts', 'Tasks');
    await rows(page).nth(99).waitFor();
    await use(page.getByLabel('Select this page'));
    await press(await asks(page, 'Stop', 'Stop 100 tasks?', 'Redis has looked at 100 tasks'), 'Cancel');
    await choose(page.locator('select[name=scope]'), 'all');
    await press(await asks(page, 'Stop', 'Stop all', 'Redis has looked at'), 'Cancel');
    await press(await asks(page, 'Run now', 'Run now all', 'skips the rest of its sleep'), 'Cancel');
    await page.getByLabel('Search for tasks').fill('spam');
    const flood = await asks(page, 'Delete', 'Delete all 602 tasks', 'By function: 600 mail, 2 sms.');
    await flood.getByRole('textbox').fill('602');
    await press(flood, 'Delete');
    await toast(page, '602 tasks deleted');
    equal('search text counts even if it was not sent', [['ham']],
        (await api('GET', '/tasks?group_name=acts&function=mail')).tasks.map((task) => task.args));
    await page.getByText('No task matches.').waitFor();
});

export const smallThings = withWorker(async () => {
    await add({function: 'insert', id: 'insert-1'});
    await reaches('insert-1', 'FAILED');
    const page = await open('#/tasks/acts/insert-1');
    const headline = 'UniqueViolation: duplicate key';
    equal('the headline is the first line', headline, await page.locator('.exception').first().innerText());
    equal('output has no colour codes', 'connected to the database',
        (await page.getByLabel('Output', {exact: true}).innerText()).trim());
    await check(page, 'acts headline');
    await go(page, '#/errors?group_name=acts', 'Errors');
    await page.getByRole('link', {name: headline, exact: true}).waitFor();
    await page.evaluate(() => {
        document.documentElement.style.fontSize = '200%';
        document.body.style.fontSize = '28px';
    });
    await shot(page, `acts-large-text-${mode.name}`);
    equal('with large text, the buttons are in view', [true, true], await rows(page).locator('button')
        .evaluateAll((all) => all.map((one) => one.getBoundingClientRect().right <= innerWidth)));

    expect(/status of 401/);
    await open('#/tasks?group_name=acts', (await broker('--users-file', process.env.USERS_FILE,
        '--hide', 'error')).url);
    await page.reload();
    await page.getByLabel('Name').fill('reader');
    await page.getByLabel('Password').fill('secret-of-reader');
    await check(page, 'acts login');
    await press(page, 'Log in');
    await page.locator('h1', {hasText: 'Tasks'}).waitFor();
    contains('a reload of the login keeps the address', '#/tasks?group_name=acts', page.url());
    await page.getByPlaceholder('Search an id').fill('insert-1');
    await press(page, 'Search');
    await until('a reader finds an id', async () => page.url().includes('id_prefix=insert-1')
        && await rows(page).count() === 1);
    equal('and is offered no search in hidden errors', 0, await page.getByLabel('Error contains').count());
    await check(page, 'acts hidden');
    await page.context().clearCookies();
});
