// SPDX-License-Identifier: MIT
// Each kind of QUEUED task has a count and a list, and a purge can take one kind.
import {check} from './a11y.mjs';
import {api, choose, contains, equal, ok, open, rows, use} from './browser.mjs';

export async function kinds() {
    const queue = (more) => api('POST', '/tasks', {function: 'wrong', group_name: 'side', ...more});
    await api('POST', '/groups/side/purge', {});
    await queue({id: 'retried', retry_failed: 5, retry_delay: 3600});
    await queue({cronline: '0 0 1 1 *'});
    for (let i = 0; i < 2; i++) await queue({start_time: '+1d'});
    const page = await open('#/tasks?group_name=side');
    const tab = (name) => page.getByRole('navigation', {name: 'Queued tasks by kind'})
        .getByRole('link', {name, exact: true});
    for (const name of ['retrying 1', 'later 2', 'schedule 1', 'paused 0']) await tab(name).waitFor();
    await use(tab('retrying 1'));
    await page.getByText('Page 1: 1 task').waitFor();
    contains('the list of retries has the error', 'evil', await rows(page).innerText());
    await check(page, 'kinds');

    const errors = await open('#/errors');
    await rows(errors).getByRole('link', {name: '1 retrying'}).waitFor();
    await check(errors, 'kinds-errors');
    ok('the page of errors has the retry');

    const group = await open('#/groups/side');
    const dialog = group.locator('dialog[open]');
    await use(group.getByRole('button', {name: 'Purge'}));
    await choose(dialog.getByLabel('State of the tasks'), 'later');
    await use(dialog.getByRole('button', {name: 'Count them'}));
    await dialog.getByText('By kind: 2 later.').waitFor();
    await dialog.getByLabel('To confirm').fill('side');
    await use(dialog.getByRole('button', {name: 'Delete 2 tasks'}));
    await group.getByText('2 tasks deleted. By kind: 2 later.').first().waitFor();
    for (const kind of ['retrying', 'schedule'])
        equal(`the kind ${kind} stays`, 1, (await api('POST', '/groups/side/purge', {kind})).done);
}
