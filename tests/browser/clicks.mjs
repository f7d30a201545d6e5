// SPDX-License-Identifier: MIT
// Three incidents, each resolved from the overview by clicks alone. Outside the page, only the
// faulty code is fixed. No remedy may harm another task. Two of them begin with a day of other
// failures, and act while the worker runs.
import {writeFileSync} from 'node:fs';
import {join} from 'node:path';

import {check, checkTab} from './a11y.mjs';
import {choose, contains, equal, open, press, rows, toast, until, use} from './browser.mjs';
import {bystanders, count, incident} from './incidents.mjs';
import {queue, stop} from './servers.mjs';

const fix = (f) => writeFileSync(join(f.dir, 'mended'), '');
const link = (within, name) => within.getByRole('link', {name, exact: true});
const visit = (page, name) => use(page.locator('#nav').getByRole('link', {name}));
const dialog = (page, title) => page.getByRole('dialog', {name: title});
const TRACE = '0af7651916cd43dd8448eb211c80319c';

const filterOf = async (question) => (await question.getByLabel('Filter').innerText()).split('\n');

// Moves the failed tasks whose ids begin with ARGV[1] back in time: see failedBefore.
const AGE = `local ms = 0
for _, id in ipairs(redis.call('ZRANGE', KEYS[1], 0, -1)) do
    if id:find(ARGV[1], 1, true) == 1 then
        ms = ARGV[3] == 'each' and ms + ARGV[2] or tonumber(ARGV[2])
        local head, due, start, stop, rest =
            redis.call('HGET', KEYS[2], id):match('^(%S+ %S+ %S+ %S+) (%d+) (%d+) (%d+)(.*)')
        redis.call('HSET', KEYS[2], id, ('%s %d %d %d%s'):format(head, due - ms, start - ms, stop - ms, rest))
        redis.call('ZADD', KEYS[1], ('%d'):format(stop - ms), id)
    end
end`;

// Leaves n failed invoices of the customer. They have failed ms ago, or with `each`, one every ms.
async function failedBefore(f, customer, n, ms, each = '') {
    const prefix = `old-${customer}`;
    for (let i = 0; i < n; i++)
        queue({function: 'invoice', id: `${prefix}-${i}`, args: [customer],
            limits: [`customer/${customer}`]}, 1, ...f.at);
    await until('they have failed', () => count(f, '--id-prefix', prefix, '--status', 'FAILED') === n);
    equal('long ago', '', f.redis('EVAL', AGE, '2', '{stint:main}:failed', '{stint:main}:state',
        prefix, String(ms), each));
}

const dayOfFailures = (f) => failedBefore(f, 'globex', 24, 3600000, 'each');

export const oneCustomer = incident(async (f) => {
    const areUnharmed = bystanders(f, 'invoice');
    const invoices = (customer, n, more = {}) => queue({function: 'invoice', args: [customer],
        limits: [`customer/${customer}`], tags: ['billing'],
        traceparent: `00-${TRACE}-b7ad6b7169203331-01`, ...more}, n, ...f.at);
    for (const group of ['main', 'eu']) f.stint('limit', 'customer', '--running', '9', '--group', group);
    const second = f.deploy('--group', 'eu');
    await dayOfFailures(f);
    await failedBefore(f, 'initech', 13, 180000);
    invoices('acme', 4);
    invoices('globex', 10);
    invoices('globex', 4, {group_name: 'eu', retry_failed: 1, retry_delay: 3600});
    await until('all have run', () => count(f, '--status', 'FAILED,COMPLETED') === 51
        && count(f, '--kind', 'retrying') === 4);

    const page = await open('#/', f.url);
    const problem = page.locator('[data-code=runs_failing]', {hasText: 'group main'});
    await problem.getByRole('button', {name: 'Pause customer/globex'}).waitFor();
    equal('the command is folded', false, await problem.locator('code').first().isVisible());
    await check(page, 'clicks-overview');
    await checkTab(page, 'clicks-overview');
    contains('the problem names the latest error and its customer',
        "10 tasks of customer/globex ended with this error: KeyError: 'currency'", await problem.innerText());
    await press(problem, 'Pause customer/globex');
    await press(dialog(page, 'Pause customer/globex?'), 'Pause');
    await toast(page, 'customer/globex is paused');
    invoices('globex', 3);
    invoices('acme', 2);
    await until('other customers go on', () => count(f, '--status', 'COMPLETED') === 6);
    equal('the paused one waits', 3, count(f, '--waits-for', 'limit'));
    const paused = page.locator('[data-code=limit_paused]', {hasText: 'customer/globex of group main'});
    await paused.waitFor();

    await use(link(problem, 'Tasks'));
    await page.getByText('Page 1: 10 tasks').waitFor();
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
    await check(page, 'clicks-functions');
    await use(rows(page).filter({hasText: 'in eu'}).getByRole('link', {name: /^4 \(/}));
    await link(page, '4 retrying').waitFor();
    equal('the failed runs lead to the tasks that are being retried', 1, await rows(page).count());
    await visit(page, 'Tasks');
    for (const tab of ['Failed 47', 'Completed 6', 'Queued 11', 'All 64']) await link(page, tab).waitFor();

    await visit(page, 'Errors');
    const errors = (group) => rows(page).filter({hasText: 'KeyError'}).filter({hasText: `in ${group}`});
    await errors('main').getByRole('button', {name: 'Resume customer/globex'}).waitFor();
    await errors('eu').getByRole('button', {name: 'Pause customer/globex'}).waitFor();
    await check(page, 'clicks-errors');

    fix(f);
    f.stint('limit', 'customer', '--pause');
    await visit(page, 'Overview');
    await press(paused, 'Resume customer/globex');
    await toast(page, 'customer/globex is resumed, but the limit customer is still paused.');
    await press(page.locator('[data-code=limit_paused]'), 'Resume customer');
    await toast(page, 'customer is resumed.');
    await press(problem, 'Requeue… invoice');
    const question = dialog(page, 'Requeue all 10 tasks that match?');
    equal('the dialog says the filter', ['Group: main', 'Function: invoice', 'Limit: customer/globex',
        'State: FAILED, TIMEOUT, EXPIRED', "Error: KeyError: 'currency'"], (await filterOf(question)).slice(0, 5));
    await check(page, 'clicks-requeue');
    await press(question, 'Requeue');
    await toast(page, '10 tasks requeued.');
    await until('all have completed', () => count(f, '--status', 'COMPLETED') === 19);
    equal('the other failures stay', 37, count(f, '--status', 'FAILED'));
    await problem.getByText('13 tasks of customer/initech ended with this error: ValueError').waitFor();
    await use(link(page.locator('[data-code=failed_kept]', {hasText: '37 failed tasks'}), 'Errors'));
    await errors('main').getByRole('link', {name: '24', exact: true}).waitFor();
    await stop(second, 'SIGTERM');
    areUnharmed();
});

// Under a rate alone, one customer floods the worker. Then a function without limits does.
export const floodByClicks = incident(async (f) => {
    const areUnharmed = bystanders(f, 'mail');
    const mails = (customer, n) => queue({function: 'mail', start_time: '-2m',
        limits: customer ? [`customer/${customer}`] : []}, n, ...f.at);
    const of = (customer, ...filter) => count(f, '--limit-key', `customer/${customer}`, ...filter);
    f.stint('limit', 'customer', '--rate', '100000/60');
    await dayOfFailures(f);
    for (const [customer, n] of [['acme', 900], ['b', 10], ['c', 10]]) mails(customer, n);
    const page = await open('#/', f.url);
    const problem = page.locator('[data-code=workers_behind]');
    // The worker goes on while the reader thinks about the question.
    const answer = async (name) => {
        const question = dialog(page, /^Delete all [\d,]+ tasks/);
        const filter = await filterOf(question), before = count(f, '--status', 'COMPLETED');
        await check(page, `clicks-flood-${name}`);
        await until('more tasks have run', () => count(f, '--status', 'COMPLETED') > before + 4);
        await question.getByRole('textbox').fill(await question.locator('code').innerText());
        await press(question, 'Delete');
        await toast(page, 'had started, ended or changed meanwhile');
        return filter;
    };
    await press(problem, 'Delete the flood… customer/acme');
    equal('the dialog names the customer', ['Group: main', 'Limit: customer/acme', 'Kind: due'],
        await answer('customer'));
    equal('its tasks are gone', 0, of('acme', '--status', 'QUEUED'));
    // A list may miss a task that moves meanwhile, or have it twice.
    const areOthersWhole = () => of('b') === 10 && of('c') === 10;
    await until('and only those', areOthersWhole);

    mails('d', 572);
    await visit(page, 'Backlog');
    await use(rows(page).filter({hasText: 'customer/d'}).getByRole('link', {name: /^5\d\d$/}));
    await page.getByText('Page 1: 100 tasks').waitFor();
    await choose(page.locator('select[name="scope"]'), 'all');
    await press(page, 'Delete');
    await answer('backlog');
    equal('none of its tasks waits', 0, of('d', '--status', 'QUEUED'));

    mails(null, 4000);
    f.stint('queue-task', 'remind', '--id', 'behind');
    await visit(page, 'Overview');
    await use(link(problem.filter({hasText: 'mail has'}), 'Tasks'));
    await page.getByText('Page 1: 100 tasks').waitFor();
    await visit(page, 'Overview');
    await press(problem, 'Delete the flood… mail');
    await answer('function');
    await until('the task behind it has run', () => f.stint('task-status', 'behind').includes('COMPLETED'));
    await problem.waitFor({state: 'detached'});
    await page.locator('[data-code=failed_kept]', {hasText: '24 failed tasks'}).waitFor();
    await until('the other customers have lost nothing', areOthersWhole);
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
