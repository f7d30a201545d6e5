// SPDX-License-Identifier: MIT
// The page of errors: a row leads to its tasks, and deletes only these.
import {check} from './a11y.mjs';
import {api, choose, contains, ok, open, rows, use} from './browser.mjs';

export async function errors() {
    /* Children of a stopped task fail, and their error names it. */
    for (const [parent, children] of [['mother', 3], ['father', 1]]) {
        await api('POST', '/tasks', {function: 'orphan', id: parent, disabled: true});
        for (let i = 0; i < children; i++)
            await api('POST', '/tasks', {function: 'orphan', depends_on: [parent]});
        await api('POST', `/tasks/${parent}/stop`, {});
    }
    const page = await open('#/errors');
    const row = (word) => rows(page).filter({hasText: word});
    await row('mother').getByText('3 in 24 hours').waitFor();
    await check(page, 'errors of orphans');
    await choose(page.getByLabel('Charts show'), 'days');
    contains('the chart follows', '3 in 14 days', await row('mother').innerText());
    await use(row('mother').getByRole('link', {name: '3', exact: true}));
    await page.getByRole('heading', {name: 'Tasks', exact: true}).waitFor();
    await row('orphan').first().waitFor();
    contains('the link finds these tasks', '3', String(await row('orphan').count()));
    await page.goBack();
    for (const parent of ['mother', 'father']) {
        await use(row(parent).getByRole('button', {name: 'Delete'}));
        await use(page.locator('dialog[open]').getByRole('button', {name: 'Delete'}));
        await row(parent).waitFor({state: 'detached'});
        ok(`the children of ${parent} are deleted`);
    }
}
