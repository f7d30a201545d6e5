// SPDX-License-Identifier: MIT
// What the dashboard says of holds, pauses, kept failures and dead workers, and what the page of a
// task shows of streams, undos, limits of steps and large values.
import {execFileSync} from 'node:child_process';
import {rmSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';

import {check} from './a11y.mjs';
import {contains, equal, go, open, press, rows, toast, until, use} from './browser.mjs';
import {count, incident} from './incidents.mjs';
import {broker, queue} from './servers.mjs';

const TASKS = `
def is_there(name):
    return os.path.exists(os.path.join(os.path.dirname(__file__), name))

@stint.task
def fetch():
    if not is_there("mended"):
        raise stint.Retry(after=3600, limit="api")

@stint.task(retry_failed=1, retry_delay=0)
def answer():
    run = stint.current_run()
    for value in ["Redis ", "holds ", {"id": 2 ** 53 + 1}, "<b>all</b>"] if is_there("mended") else ["A wrong ", "start"]:
        run.emit(value)
    if not is_there("mended"):
        while not is_there("mended"):
            time.sleep(0.05)
        raise ValueError("cut off")

@stint.task
def cancel(what):
    pass

@stint.task(limits=["llm"])
def summarize():
    pass

@stint.task
def travel(how):
    run = stint.current_run()
    for what in ["hotel", "flight"]:
        run.undo(what, cancel, what)
        run.step(what, remind)
    if how == "bug":
        raise KeyError("seat")
    run.step("summary", summarize)

@stint.task
def export():
    return "x" * 300000

@stint.task
def exports():
    run = stint.current_run()
    run.step("here", export)
    return run.call("there", export)
`;

const HELD = /held until (\d{4}-\d\d-\d\d )?\d\d:\d\d(?!:)/;
const fix = (f) => writeFileSync(join(f.dir, 'mended'), '');
const problem = (page, code) => page.locator(`[data-code=${code}]`);
const link = (within, name) => within.getByRole('link', {name, exact: true});
const dialog = (page) => page.locator('dialog');
const step = (page, name) => page.locator('.steps tbody tr')
    .filter({has: page.locator('th', {hasText: new RegExp(`^${name}$`)})});

async function holds(f) {
    const fetches = (key, n, more) => queue({function: 'fetch', limits: [`api/${key}`], ...more}, n, ...f.at);
    f.stint('limit', 'api', '--running', '1');
    fetches('acme', 1);
    await until('a run holds its key', () => f.stint('limits').includes('held'));
    const page = await open('#/', f.url);
    await problem(page, 'limit_held').getByText(HELD).waitFor();
    fetches('acme', 249, {start_time: '-2m'});
    fetches('acme', 1, {id: 'last'});
    const clogged = problem(page, 'limit_clogged');
    await clogged.getByText(HELD).waitFor();
    equal('a hold is no flood', [['Lift the hold of api/acme'], 0, false],
        [await clogged.getByRole('button').allTextContents(), await problem(page, 'limit_held').count(),
            /raise|stop-task/.test(await clogged.textContent())]);
    await check(page, 'insight-hold-overview');
    for (const [hash, heading] of [['backlog', 'Backlog'], ['groups/main', 'main'], ['tasks?function=fetch', 'Tasks'],
        ['agenda', 'Now and next'], ['tasks/main/last', 'fetch']]) {
        await go(page, `#/${hash}`, heading);
        await page.getByText(HELD).first().waitFor();
        await check(page, `insight-hold-${heading}`);
    }
    fix(f);
    f.stint('limit', 'api/acme', '--pause');
    await press(page, 'Lift the hold of api/acme');
    await press(dialog(page), 'Lift');
    await toast(page, 'is lifted');
    equal('the button lifts the hold, and nothing else', [undefined, true], await f.get(
        '/api/v1/groups/main/limits?limit=api/acme').then((t) => JSON.parse(t).limits.flatMap((l) => [l.held, l.paused])));

    for (const key of ['later', 'both']) f.stint('limit', `api/${key}`, '--pause');
    for (const key of ['later', 'both']) fetches(key, 3, {start_time: '+1h'});
    fetches('both', 2);
    for (const [key, end, n] of [['later', /is paused$/, 3], ['both', /is paused, and holds 2 due tasks$/, 2]]) {
        await go(page, '#/', 'Overview');
        const paused = problem(page, 'limit_paused').filter({hasText: `api/${key}`});
        await paused.getByText(end).waitFor();
        await use(link(paused, 'Tasks'));
        await page.getByText(`Page 1: ${n} tasks`).waitFor();
    }

    f.stint('group', 'main', '--pause');
    await go(page, '#/backlog', 'Backlog');
    await link(rows(page).filter({hasText: 'the end of the pause'}), '253').waitFor();
    equal('a paused group blames no limit', 1, await rows(page).count());
    await check(page, 'insight-paused-backlog');
    await use(link(page, '253'));
    await page.getByText('Page 1: 100 tasks').waitFor();
}

async function keptFailures(f) {
    const invoices = (as, key, n, more) =>
        queue({function: 'invoice', args: [as], limits: [`customer/${key}`], ...more}, n, ...f.at);
    f.stint('limit', 'customer', '--running', '9');
    invoices('acme', 'acme', 300);
    invoices('globex', 'globex', 20);
    invoices('globex', 'hooli', 4);
    invoices('globex', 'hooli', 2, {retry_failed: 1, retry_delay: 3600});
    await until('they have run', () => count(f, '--status', 'FAILED,COMPLETED') === 324);
    invoices('initech', 'initech', 3);
    await until('another customer has failed', () => count(f, '--status', 'FAILED') === 27);

    const page = await open('#/', f.url);
    const kept = page.locator('.failures tbody tr');
    await kept.nth(4).waitFor();
    equal('failures stand by error and customer, newest first',
        [['customer/initech', '3'], ['', '24'], ['customer/globex', '20'], ['customer/hooli', '4'],
            ['customer/hooli', '2 retrying']],
        await kept.evaluateAll((all) => all.map((tr) => [1, 3].map((i) => tr.children[i].textContent))));
    await problem(page, 'failed_kept')
        .getByText("24 of invoice, 20 of them for customer/globex, ended with this error: KeyError: 'currency'").waitFor();
    await check(page, 'insight-failures');
    fix(f);
    await press(kept, 'Requeue… customer/globex');
    await press(page.getByRole('dialog', {name: 'Requeue all 20 tasks that match?'}), 'Requeue');
    await toast(page, '20 tasks requeued.');
    equal('Requeue takes all of its row, and no other', 7, count(f, '--status', 'FAILED'));
    await problem(page, 'failed_kept').getByText('4 of invoice for customer/hooli').waitFor();
}

// No death counts in the first minute of Redis. So this uses the Redis that all tests share,
// with a namespace of its own.
export async function deaths() {
    const redis = (...words) => execFileSync('redis-cli',
        ['-s', join(process.env.STINT_HOME, 'redis/redis.sock'), ...words], {encoding: 'utf8', timeout: 120000});
    const {url} = await broker('--namespace', 'deaths');
    // A worker that started so many seconds ago. Its last heartbeat came `silent` s ago; null lets it leave.
    const pretend = (name, started, silent, groups = ['ferry', 'tram']) => redis('FCALL', 'stint_fleet_heartbeat', '1',
        '{deaths}', '1', '0', name, JSON.stringify({name, groups, status: 'ACTIVE',
            started_ms: Date.now() - 1000 * started, lease_ms: silent ? 1000 * silent : 600000}),
        silent === null ? '0' : silent ? '1' : '600000');
    const dead = async () => (await (await fetch(`${url}/api/v1/troubles?reminders=1`)).json()).troubles
        .filter((t) => t.code === 'worker_dead').map((t) => t.name).sort().join();
    await until('Redis has run for a minute', () => /uptime_in_seconds:(\d+)/.exec(redis('INFO'))[1] > 60);
    pretend('bystander', 7200, 0, ['main']);
    for (const name of ['a', 'b', 'c']) pretend(name, 7200, 1800);
    pretend('brief', 10, 0);
    pretend('brief', 10, null);
    const page = await open('#/', url);
    await page.getByText('3 workers have died').waitFor();
    equal('deaths share a line', 1, await page.locator('[aria-label=Problems] > [data-code=worker_dead]').count());
    await check(page, 'insight-deaths');
    pretend('heir', 900, 600, ['tram', 'ferry']);
    await until('of a worker that died in their place, only its own death is left', async () => await dead() === 'heir');
    pretend('last', 120, 0, ['bus', 'ferry', 'tram']);
    await problem(page, 'worker_dead').first().waitFor({state: 'detached'});
    pretend('last', 120, null);
    pretend('other', 7200, 60);
    await problem(page, 'worker_dead').getByText('worker other has died').waitFor();
    equal('no death returns when the replacement is stopped', 'other', await dead());
}

async function streams(f) {
    queue({function: 'answer', id: 'q1'}, 1, ...f.at);
    const page = await open('#/tasks/main/q1', f.url);
    const shows = (what, text) => until(what, async () =>
        await page.getByLabel('Stream', {exact: true}).textContent() === text);
    await shows('strings run on while the task runs', 'A wrong start');
    fix(f);
    const whole = 'Redis holds \n{"id":9007199254740993}\n<b>all</b>';
    await shows('a restart discards them, and other values are JSON', whole);
    await page.locator('.head .COMPLETED').waitFor();
    await check(page, 'insight-stream');
    await page.reload();
    await shows('the stream of an ended task is there', whole);
    f.tries('requeue-task', 'q1');
    await until('it has run again', async () => await page.locator('tbody .COMPLETED').count() === 2);
    await shows('a requeue does not double it', whole);
}

async function undos(f) {
    f.stint('limit', 'llm', '--running', '1', '--hold', '3600');
    queue({function: 'travel', id: 'waits', args: ['well']}, 1, ...f.at);
    queue({function: 'travel', id: 'bug', args: ['bug']}, 1, ...f.at);
    const page = await open('#/workflows', f.url);
    await rows(page).getByText(HELD).waitFor();
    await check(page, 'insight-workflows');
    await go(page, '#/tasks/main/waits', 'travel');
    await step(page, 'summary').getByText('Waits for its limits.').waitFor();
    await page.getByRole('button', {name: 'Lift the hold of llm'}).waitFor();
    contains('a step shows its undo', 'Would call cancel', await step(page, 'hotel undo').innerText());
    await check(page, 'insight-step-limit');
    await press(page, 'Stop');
    await dialog(page).getByText('This workflow undoes these steps: flight, hotel.').waitFor();
    await check(page, 'insight-stop');
    await press(dialog(page), 'Stop');
    await page.getByText('It has undone its work').waitFor();

    await go(page, '#/tasks/main/bug', 'travel');
    await page.getByText('It has not run its undos').waitFor();
    await check(page, 'insight-owed');
    await press(page, 'Undo…');
    await dialog(page).getByText('flight, hotel').waitFor();
    await check(page, 'insight-undo');
    await press(dialog(page), 'Undo');
    await page.getByText('It has undone its work').waitFor();
    for (const name of ['flight undo', 'hotel undo']) await step(page, name).getByText('COMPLETED').waitFor();
    equal('undone work offers no retry and no undo', 0, await page.getByRole('button', {name: /Retry from|Undo/}).count());
    await check(page, 'insight-undone');

    queue({function: 'travel', id: 'yearly', args: ['well'], period: 31536000, repeats: 0}, 1, ...f.at);
    await until('a schedule owes undos', () => f.stint('why', 'yearly').includes('summary'));
    await go(page, '#/schedules', 'Schedules');
    await press(page, 'Stop yearly');
    await dialog(page).getByText('undoes these steps: flight, hotel.').waitFor();
    await check(page, 'insight-stop-schedule');
    await press(dialog(page), 'Cancel');
    f.stint('delete-task', 'yearly', '--now');
}

async function largeValues(f) {
    f.stint('delete-task', 'q1', 'waits', 'bug');
    f.stint('group', 'main', '--archive', 'on');
    queue({function: 'exports', id: 'large'}, 1, ...f.at);
    const page = await open('#/tasks/main/large', f.url);
    await page.getByText('It has 293 KiB of JSON.').waitFor();
    await step(page, 'here').getByText('A large value of 293 KiB.').waitFor();
    await link(page.locator('.steps'), 'Download').waitFor();
    for (const one of await link(page, 'Download').all())
        equal('a link downloads the whole result', 300000,
            await one.evaluate(async (a) => (await (await fetch(a.href)).json()).length));
    await check(page, 'insight-large');
    for (const [hash, heading] of [['#/', 'Overview'], ['#/groups/main', 'main']]) {
        await go(page, hash, heading);
        await page.locator('.tile', {hasText: 'Archive lag'}).getByText('2 tasks not archived').waitFor();
        await check(page, `insight-archive-${heading}`);
    }
}

const inOneFleet = (...plays) => incident(async (f) => {
    for (const play of plays) {
        rmSync(join(f.dir, 'mended'), {force: true});
        await play(f);
    }
}, TASKS, {needsHistory: false});

export const overviewTruths = inOneFleet(keptFailures, holds);
export const taskPages = inOneFleet(streams, undos, largeValues);
