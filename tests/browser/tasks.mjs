// SPDX-License-Identifier: MIT
// Tasks: queueing by the form, one task and its actions, search, and actions on
// many, in a list of MANY.
import {check} from './a11y.mjs';
import {api, choose, contains, equal, expect, fail, go, ids, inPage, ok, open, press, rows,
    toast, until, use} from './browser.mjs';

const status = async (id) => (await api('GET', `/tasks/${id}`)).status;

export async function queueing() {
    const page = await open('#/queue');
    await page.getByLabel('Function').fill('no such name!');
    await page.getByLabel('Period, s').fill('-3');
    await page.getByLabel('Arguments', {exact: true}).fill('[1, 2');
    const queueIt = page.getByRole('button', {name: 'Queue it'});
    await use(queueIt);
    await page.getByText('This is no JSON').waitFor();
    ok('what is no JSON is told at its field');
    await page.getByLabel('Arguments', {exact: true}).fill('["<b>hello</b>", 2]');
    expect(/status of 400.*\/api\/v1\/tasks/);
    await use(queueIt);
    await page.locator('[aria-invalid="true"][name="period"]').waitFor();
    equal('the server\'s errors are at their fields', ['function', 'period'],
        await page.locator('[aria-invalid="true"]').evaluateAll((all) =>
            all.map((n) => n.name)));
    equal('the first has the focus', 'function', await page.evaluate(() =>
        document.activeElement.name));
    await page.getByLabel('Function').fill('echo');
    await page.getByLabel('Period, s').fill('');
    await page.getByLabel('Label').fill('by <i>hand</i>');
    await use(queueIt);
    await page.locator('h1', {hasText: 'echo'}).waitFor();
    await page.locator('.head .COMPLETED').waitFor();
    contains('it ran, and its output is there', '<b>hello</b> 2',
        await page.getByLabel('Output', {exact: true}).innerText());
    await use(page.getByRole('button', {name: 'Queue again'}));
    contains('the form is filled like it', '<b>hello</b>',
        await page.locator('dialog [name="args"]').inputValue());
}

async function answer(page, verb) {
    await press(page.locator('dialog'), verb);
}

export async function oneTask() {
    const {id} = await api('POST', '/tasks', {function: 'slow', sync_output: 0.2,
        timeout: 3600, task_name: 'slow one'});
    const page = await open(`#/tasks/main/${id}`);
    const output = page.getByLabel('Output', {exact: true});
    await page.locator('.head .RUNNING').waitFor();
    await inPage(page, () => document.querySelector('[aria-label="Output"]')
        ?.textContent.includes('line 2'));
    const before = await output.innerText();
    await until('output follows while it runs', async () =>
        (await output.innerText()).length > before.length);
    await use(page.getByRole('button', {name: 'Signal…'}));
    await page.getByLabel('Data as JSON').fill('{"by": "hand"}');
    await answer(page, 'Signal');
    await until('it gets a signal', async () =>
        (await api('GET', `/tasks/${id}/why`)).reason.includes('keeps 1 signal'));
    await press(page, 'Stop');
    await page.locator('dialog').waitFor();
    await check(page, 'dialog-stop');
    await answer(page, 'Stop');
    await page.locator('.head .STOPPED').waitFor();
    equal('it was stopped', 'STOPPED', await status(id));
    await use(page.getByRole('button', {name: 'Requeue'}));
    await page.locator('dialog').getByText('Redis has looked at this task.').waitFor();
    await use(page.getByLabel('repeat all steps of a workflow'));
    await answer(page, 'Requeue');
    await page.locator('.head .RUNNING').waitFor();
    ok('it was requeued');
    await until('it has two runs', async () =>
        await page.locator('section:has-text("Runs, newest first") tbody tr').count() >= 2);
    await press(page, 'Stop');
    await page.locator('dialog').waitFor();
    await page.keyboard.press('Escape');
    await until('Escape leaves the question', async () =>
        await page.locator('dialog').count() === 0);
    equal('and the focus goes back', 'Stop', await page.evaluate(() =>
        document.activeElement.textContent));
    await press(page, 'Stop');
    await answer(page, 'Stop');
    await page.locator('.head .STOPPED').waitFor();
    contains('its timeline names what happened', 'run ended',
        await page.locator('.timeline').innerText());
    expect(new RegExp(`status of 404.*${id}`));
    await use(page.getByRole('button', {name: 'Delete'}));
    await answer(page, 'Delete');
    await page.locator('h1', {hasText: 'Tasks'}).waitFor();
    equal('it was deleted', 404, (await fetch(`${process.env.BROKER_URL}/api/v1/tasks/${
        id}`)).status);
}

export async function waiting() {
    const page = await open(`#/tasks/main/${ids.held}`);
    await page.getByText('Why it does not run').waitFor();
    contains('why it does not run', 'disabled',
        (await page.locator('.notice', {hasText: 'Why it does not run'}).innerText())
            .toLowerCase());
    await use(page.getByRole('button', {name: 'Priority'}));
    await page.getByLabel('Priority, from').fill('7');
    await answer(page, 'Set');
    await until('its priority was set', async () =>
        (await api('GET', `/tasks/${ids.held}`)).priority === 7);
    await use(page.getByRole('button', {name: 'Enable'}));
    await page.locator('.head .COMPLETED').waitFor();
    ok('it was enabled and ran');
    await go(page, `#/tasks/main/${ids.child}`, 'echo');
    await page.locator('.graph .box').first().waitFor();
    equal('the graph has its three tasks', 3, await page.locator('.graph .box').count());
    await page.locator('.graph a').first().focus();
    await page.keyboard.press('Enter');
    await inPage(page, (id) => !location.hash.endsWith(id), ids.child);
    ok('a node of the graph leads to its task');
    await page.locator('.timeline li').first().waitFor();
}

const shown = (page) => rows(page).count();

/* As someone would type it. Empties the fields of the last search afterwards. */
async function search(page, fields) {
    const asked = () => page.evaluate(() =>
        Object.fromEntries(new URLSearchParams(location.hash.split('?')[1])));
    const before = await asked();
    for (const name of Object.keys({...fields, ...before})) {
        const control = page.locator(`form[role="search"] [name="${name}"]`);
        const value = fields[name] ?? '';
        if (name === 'status') await choose(control, value);
        else if (value !== before[name]) await control.fill(value);
    }
    await press(page, 'Search');
    equal('the address has the fields', Object.keys(fields).sort(),
        Object.keys(await asked()).sort());
    await inPage(page, () => !document.querySelector('main [aria-busy]'));
}

export async function searching() {
    const page = await open('#/tasks?text=no-such-text');
    await page.getByText('No task matches').waitFor();
    await press(page, 'Clear');
    await rows(page).first().waitFor();
    await use(page.getByText('More filters'));
    const one = async (what, fields, id) => {
        await search(page, fields);
        await until(`found by ${what}`, async () => await shown(page) === 1
            && (await rows(page).first().innerText()).includes(id.slice(-10)));
    };
    await one('the start of its id', {id: ids.hostile.slice(0, -1),
        group_name: 'main'}, ids.hostile);
    await one('its error', {error: 'onerror', id: 'wrong-', group_name: 'main'}, ids.wrong);
    await one('its tag', {tag: 'peculiar', group_name: 'main'}, ids.tagged);
    await one('its label', {task_name: 'needle', group_name: 'main'}, ids.tagged);
    await one('text of its arguments', {text: 'in-a-haystack', group_name: 'main'},
        ids.tagged);
    await one('state and function', {status: 'FAILED', function: 'wrong', id: 'wrong',
        group_name: 'main'}, ids.wrong);
    const address = page.url();
    await page.reload();
    await until('the address brings the same', async () => await shown(page) === 1);
    equal('and the fields', 'wrong', await page.locator('[name="function"]')
        .inputValue());
    equal('the address says it', true, address.includes('status=FAILED'));
    contains('so do the folded fields', 'Function: wrong', await page.locator('.more').innerText());
    await use(page.getByText('More filters'));
    await search(page, {from: '2001-01-01T00:00', until: '2001-01-02T00:00',
        group_name: 'main'});
    await page.getByText('No task matches').waitFor();
    ok('nothing is of another time');
}

/* Presses the button, and "Stop here" while request `nth` of the action is under way. */
async function stopAt(page, nth, within, name) {
    const calls = [];
    await page.route('**/tasks/actions', (r) => calls.push(r) === nth || r.continue());
    await press(within, name);
    await until(`step ${nth} is under way`, () => calls.length === nth);
    if (nth > 1) await page.locator('progress[value]').waitFor();
    await answer(page, 'Stop here');
    await page.locator('dialog').waitFor({state: 'detached'});
    await calls.at(-1).continue();
    await page.locator('button[aria-busy]').waitFor({state: 'detached'});
    equal('no step follows, and no question', [nth, 0],
        [calls.length, await page.locator('dialog').count()]);
    await page.unroute('**/tasks/actions');
}

export async function thousands() {
    const many = (await api('GET', '/groups/many')).queued;
    const page = await open('#/tasks?group_name=many&status=QUEUED');
    const first = () => rows(page).first().locator('a').first().getAttribute('title');
    await rows(page).first().waitFor();
    equal(`a page of ${many} has a hundred`, 100, await shown(page));
    const seen = [await first()];
    for (let i = 0; i < 3; i++) {
        await use(page.getByRole('button', {name: 'Next'}));
        await inPage(page, (id) => document.querySelector('main tbody a')
            ?.title !== id, seen.at(-1));
        seen.push(await first());
    }
    equal('four pages are four', 4, new Set(seen).size);
    for (let i = 2; i >= 0; i--) {
        await use(page.getByRole('button', {name: /Previous|first/}));
        await inPage(page, (id) => document.querySelector('main tbody a')
            ?.title === id, seen[i]);
    }
    ok('and back');

    /* Three of them by hand. */
    for (let i = 0; i < 3; i++)
        await use(rows(page).nth(i).locator('input'));
    await press(page, 'Delete');
    await answer(page, 'Delete');
    await toast(page, '3 tasks deleted.');
    await inPage(page, (id) => document.querySelector('main tbody a')
        ?.title !== id, seen[0]);
    ok('the chosen were deleted');

    /* All that match are counted first; who stops that has done nothing. */
    await choose(page.locator('select[name="scope"]'), 'all');
    await stopAt(page, 1, page, 'Delete');
    equal('and nothing was done', many - 3, (await api('GET', '/groups/many')).queued);

    /* Some thousands: begun, and stopped on the way. */
    await go(page, '#/groups', 'Groups');
    await go(page, '#/tasks?group_name=bulk', 'Tasks');
    await rows(page).first().waitFor();
    await choose(page.locator('select[name="scope"]'), 'all');
    await press(page, 'Delete');
    await page.getByText('Delete all 3,000 tasks that match?').waitFor();
    equal('they were counted, and nothing was done', 3000,
        (await api('GET', '/groups/bulk')).queued);
    equal('a click does not delete so many', true,
        await page.locator('dialog [type="submit"]').isDisabled());
    await page.getByLabel('To confirm').fill('3000');
    await check(page, 'dialog-all');
    await stopAt(page, 2, page.locator('dialog'), 'Delete');
    await toast(page, 'deleted.');
    const left = (await api('GET', '/groups/bulk')).queued;
    if (left <= 0 || left >= 3000) fail(`stopped on the way, ${left} are left`);
    ok(`stopped on the way: ${left} are left`);
}

/* An action on all that a filter matches, to its end. */
export async function filtered() {
    const page = await open('#/tasks?group_name=side&tag=batch');
    await rows(page).first().waitFor();
    await choose(page.locator('select[name="scope"]'), 'all');
    await press(page, 'Delete');
    await answer(page, 'Cancel');
    equal('who leaves the question changes nothing', 30, await shown(page));
    const all = async (button, question, told) => {
        await choose(page.locator('select[name="scope"]'), 'all');
        await press(page, button);
        if (question) {
            await page.locator('dialog form').waitFor();
            await answer(page, question);
        }
        await toast(page, told);
    };
    await choose(page.locator('select[name="scope"]'), 'all');
    await use(page.getByRole('button', {name: 'Priority…'}));
    await page.getByLabel('Priority, from').fill('-5');
    await answer(page, 'Set');
    await page.getByText('Change all 30 tasks that match?').waitFor();
    await answer(page, 'Change');
    await toast(page, '30 tasks given the priority.');
    equal('all have it', 30, (await api('GET', '/tasks?group_name=side&tag=batch'))
        .tasks.filter((t) => t.priority === -5).length);
    await all('Stop', 'Stop', '30 tasks stopped.');
    await api('POST', '/groups/side/pause', {}); /* a running task is not deleted */
    await all('Requeue', null, 'A filter without a state requeues only failed tasks.');
    await go(page, '#/tasks?group_name=side&tag=batch&status=STOPPED', 'Tasks');
    await all('Requeue', 'Requeue', '30 tasks requeued.');
    await go(page, '#/tasks?group_name=side&tag=batch', 'Tasks');
    await all('Delete', 'Delete', '30 tasks deleted.');
    await page.getByText('No task matches').waitFor();
    ok('all that matched are gone');
    await api('POST', '/groups/side/resume', {});
}
