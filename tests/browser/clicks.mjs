// SPDX-License-Identifier: MIT
// Three incidents, each resolved from the overview by clicks alone. Outside the page, only the
// faulty code is fixed. No remedy may harm another task.
import {writeFileSync} from 'node:fs';
import {join} from 'node:path';

import {check, checkTab} from './a11y.mjs';
import {contains, equal, open, press, rows, toast, until, use} from './browser.mjs';
import {bystanders, count, incident} from './incidents.mjs';
import {queue} from './servers.mjs';

const fix = (f) => writeFileSync(join(f.dir, 'mended'), '');
const link = (within, name) => within.getByRole('link', {name, exact: true});
const visit = (page, name) => use(page.locator('#nav').getByRole('link', {name}));
const dialog = (page, title) => page.getByRole('dialog', {name: title});
const TRACE = '0af7651916cd43dd8448eb211c80319c';

export const oneCustomer = incident(async (f) => {
    const areUnharmed = bystanders(f, 'invoice');
    const invoices = (customer, n) => queue({function: 'invoice', args: [customer],
        limits: [`customer/${customer}`], tags: ['billing'],
        traceparent: `00-${TRACE}-b7ad6b7169203331-01`}, n, ...f.at);
    f.stint('limit', 'customer', '--running', '2');
    invoices('acme', 4);
    invoices('globex', 36);
    await until('all have ended', () => count(f, '--status', 'FAILED,COMPLETED') === 40);

    const page = await open('#/', f.url);
    const problem = page.locator('[data-code=runs_failing]');
    await problem.getByRole('button', {name: 'Pause customer/globex'}).waitFor();
    equal('the command is folded', false, await problem.locator('code').first().isVisible());
    await check(page, 'clicks-overview');
    await checkTab(page, 'clicks-overview');
    await use(problem.locator('summary'));
    await problem.getByText('36 of 36 have the limit customer/globex').waitFor();
    await press(problem, 'Pause customer/globex');
    await press(dialog(page, 'Pause customer/globex?'), 'Pause');
    await toast(page, 'customer/globex is paused');
    invoices('globex', 3);
    invoices('acme', 2);
    await until('other customers go on', () => count(f, '--status', 'COMPLETED') === 6);
    equal('the paused one waits', 3, count(f, '--waits-for', 'limit'));

    await use(link(problem, 'Tasks'));
    await page.getByText('Page 1: 36 tasks').waitFor();
    contains('a row has the customer and the runs', 'customer/globex', await rows(page).first().innerText());
    contains('and its failed run', '1 failed', await rows(page).first().textContent());
    await use(page.getByText('More filters'));
    for (const [label, name] of [['Group', 'main'], ['Function', 'invoice'], ['Tag', 'billing'],
        ['Limit or its key', 'customer/globex']]) {
        await page.getByLabel(label, {exact: true}).focus();
        await until(`${label} offers ${name}`, () => page.getByLabel(label, {exact: true})
            .evaluate((input, wanted) => [...input.list.options].some((o) => o.value === wanted), name));
    }
    await use(rows(page).first().locator('a.mono'));
    await page.getByText(TRACE, {exact: true}).waitFor();
    await link(page.locator('.facts'), 'customer/globex').waitFor();
    await page.locator('.timeline li').first().getByText('queued', {exact: true}).waitFor();

    await visit(page, 'Functions');
    await rows(page).filter({hasText: 'invoice'}).getByRole('link', {name: /^36 \(/}).waitFor();
    await check(page, 'clicks-functions');
    await visit(page, 'Tasks');
    for (const tab of ['Failed 36', 'Completed 6', 'Queued 7', 'All 49']) await link(page, tab).waitFor();

    fix(f);
    await visit(page, 'Errors');
    await rows(page).getByText('36 of 36 have the limit customer/globex').waitFor();
    await check(page, 'clicks-errors');
    await press(rows(page), 'Resume customer/globex');
    await toast(page, 'start again');
    await visit(page, 'Overview');
    await press(problem, 'Requeue… invoice');
    await press(dialog(page, 'Requeue all 36 tasks that match?'), 'Requeue');
    await toast(page, '36 tasks requeued');
    await until('all have completed', () => count(f, '--status', 'COMPLETED') === 45);
    await visit(page, 'Tasks');
    for (const tab of ['Failed 0', 'Completed 45']) await link(page, tab).waitFor();
    areUnharmed();
});

export const floodByClicks = incident(async (f) => {
    const areUnharmed = bystanders(f, 'mail');
    queue({function: 'mail'}, 4000, ...f.at);
    f.stint('queue-task', 'remind', '--id', 'behind');
    const page = await open('#/', f.url);
    const problem = page.locator('[data-code=workers_behind]', {hasText: 'mail has'});
    await use(link(problem, 'Tasks'));
    await page.getByText('Page 1: 100 tasks').waitFor();
    await visit(page, 'Overview');
    await press(problem, 'Delete the flood… mail');
    const question = dialog(page, /^Delete [\d,]+ tasks of mail/);
    await question.waitFor();
    equal('nothing is deleted before the answer', true, JSON.parse(f.stint('stats', '--json')).due > 3000);
    await check(page, 'clicks-flood');
    await use(question.getByRole('button', {name: 'Delete'}));
    await toast(page, 'tasks deleted');
    await until('the task behind it has run', () => f.stint('task-status', 'behind').includes('COMPLETED'));
    await problem.waitFor({state: 'detached'});
    areUnharmed();
});

export const failedChild = incident(async (f) => {
    const areUnharmed = bystanders(f, 'label');
    const items = [...'abcdefg', 'piano'];
    queue({function: 'order', id: 'order-7', args: [items]}, 1, ...f.at);
    queue({function: 'order', args: [['desk']]}, 2, ...f.at);
    await until('all have ended', () =>
        count(f, '--function', 'order', '--status', 'FAILED,COMPLETED') === 3);

    const page = await open('#/', f.url);
    await visit(page, 'Workflows');
    await link(page, '2 completed of order').waitFor();
    await use(link(page, '1 failed of order'));
    const listed = page.getByRole('region', {name: 'Workflows', exact: true}).locator('tbody tr');
    await until('only the failed one is listed', async () => await listed.count() === 1);
    contains('with its step', 'labels', await listed.innerText());
    await check(page, 'clicks-workflows');
    await checkTab(page, 'clicks-workflows');

    await use(link(listed, 'order order-7'));
    const children = page.locator('.steps tbody tr').filter({has: link(page, 'label')});
    await children.filter({hasText: 'FAILED'}).getByText("KeyError: 'currency'").waitFor();
    equal('the failed child is shown, though it is the last', 6, await children.count());
    await check(page, 'clicks-workflow');
    await press(page, 'Show more children (2)');
    await until('all children are shown', async () => await children.count() === 8);

    fix(f);
    await press(page.locator('.head').first(), 'Requeue');
    await press(dialog(page, 'Requeue this task?'), 'Requeue');
    await page.locator('.head .COMPLETED').waitFor();
    await until('all children have completed', async () =>
        await children.filter({hasText: 'COMPLETED'}).count() === 8);
    await visit(page, 'Workflows');
    await link(page, '3 completed of order').waitFor();
    areUnharmed();
});
