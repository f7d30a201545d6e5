// SPDX-License-Identifier: MIT
// The page of errors: a row leads to its tasks, and deletes only these.
import {check} from './a11y.mjs';
import {api, clean, contains, ok, open} from './browser.mjs';

export async function errors(browser) {
    /* Children of a stopped task fail, and their error names it. */
    for (const [parent, children] of [['mother', 3], ['father', 1]]) {
        await api('POST', '/tasks', {function: 'orphan', id: parent, disabled: true});
        for (let i = 0; i < children; i++)
            await api('POST', '/tasks', {function: 'orphan', depends_on: [parent]});
        await api('POST', `/tasks/${parent}/stop`, {});
    }
    const page = await open(browser, '#/errors');
    const row = (word) => page.getByRole('row').filter({hasText: word});
    await row('mother').getByText('3 in 24 hours').waitFor();
    for (const width of [390, 1280]) {
        await page.setViewportSize({width, height: 800});
        await check(page, `errors, ${width}`);
    }
    await page.getByLabel('Charts show').selectOption('days');
    contains('the chart follows', '3 in 14 days', await row('mother').innerText());
    await row('mother').getByRole('link', {name: '3', exact: true}).click();
    await page.getByRole('heading', {name: 'Tasks', exact: true}).waitFor();
    await row('orphan').first().waitFor();
    contains('the link finds these tasks', '3', String(await row('orphan').count()));
    await page.goBack();
    for (const parent of ['mother', 'father']) {
        await row(parent).getByRole('button', {name: 'Delete'}).click();
        await page.locator('dialog[open]').getByRole('button', {name: 'Delete'}).click();
        await row(parent).waitFor({state: 'detached'});
        ok(`the children of ${parent} are deleted`);
    }
    await clean(page, 'errors');
    await page.context().close();
}
