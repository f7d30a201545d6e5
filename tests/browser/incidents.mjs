// SPDX-License-Identifier: MIT
// Four incidents, each in a fleet with its own Redis. The first page names the cause, and
// doctor, top, /readyz, the metric and the webhook say the same. Then the test runs the
// command that the page shows, which must help and must harm no other task.
import {execFileSync, spawnSync} from 'node:child_process';
import {once} from 'node:events';
import {mkdtempSync, rmSync, writeFileSync} from 'node:fs';
import {createServer} from 'node:http';
import {tmpdir} from 'node:os';
import {dirname, join} from 'node:path';
import {json} from 'node:stream/consumers';
import {fileURLToPath} from 'node:url';

import {check} from './a11y.mjs';
import {contains, equal, open, shot, unload, until, use} from './browser.mjs';
import {broker, queue, start, stop} from './servers.mjs';

const PYTHONPATH = fileURLToPath(new URL('../../client/python', import.meta.url));
const STINT_LIBRARY = join(dirname(process.env.STINT), 'lua/library.lua');

const TASKS = `import os, time, stint

@stint.task
def report():
    return "x" * 100000

@stint.task
def charge():
    if not os.path.exists(os.path.join(os.path.dirname(__file__), "mended")):
        raise KeyError("currency")

@stint.task
def invoice(customer):
    if customer == "globex":
        charge()
    if customer == "initech":
        raise ValueError("no address")

@stint.task
def label(item):
    if item == "piano":
        charge()

@stint.task
def order(items):
    run = stint.current_run()
    run.step("reserve", remind)
    run.map("labels", label, items)

@stint.task
def mail():
    time.sleep(0.5)

@stint.task
def remind():
    pass

@stint.task(cronline="0 3 29 2 *")
def backup():
    pass

stint.sync_schedules("shop")
`;

// Waits until the worker has declared its schedule, and queues the tasks that a remedy must
// leave alone.
async function fleetStart(receiver, moreTasks, needsHistory) {
    const dir = mkdtempSync(join(tmpdir(), 'i')), socket = join(dir, 's');
    const at = ['--url', `unix://${socket}`];
    const run = (program, ...words) => spawnSync(program, words,
        {encoding: 'utf8', timeout: 120000, stdio: ['ignore', 'pipe', 'pipe']});
    const f = {dir, at, alerts: [],
        redis: (...words) => run('redis-cli', '-s', socket, ...words).stdout.trim(),
        tries: (...words) => run(process.env.STINT, ...words, ...at),
        stint: (...words) => f.tries(...words).stdout,
        deploy: (...more) => start(process.env.STINT, 'worker', '--config', join(dir, 'worker.json'),
            '--heartbeat', '10', '--log-level', 'error', ...at, ...more)};
    start('redis-server', '--port', '0', '--unixsocket', socket, '--dir', dir, '--save', '',
        '--logfile', 'redis.log');
    await until('Redis answers', () => f.redis('PING') === 'PONG');
    writeFileSync(join(dir, 'tasks.py'), TASKS + moreTasks);
    writeFileSync(join(dir, 'worker.json'), JSON.stringify({concurrency: 1, tasks: {
        '*': {child: ['python3', '-B', '-m', 'stint', 'tasks'],
            setenv: {PYTHONPATH: `${PYTHONPATH}:${dir}`, STINT_LIBRARY}}}}));
    receiver.on('request', async (request, reply) => {
        f.alerts.push(await json(request).catch(() => ({})));
        reply.end();
    });
    await once(receiver.listen(0, '127.0.0.1'), 'listening');
    writeFileSync(join(dir, 'broker.json'), JSON.stringify({webhooks: [{name: 'pager',
        url: `http://127.0.0.1:${receiver.address().port}/`,
        alerts: {troubles: true, every_s: 1}}]}), {mode: 0o600});
    f.worker = f.deploy();
    await until('the schedule is declared', () => f.stint('schedules').includes('backup'));
    ({child: f.broker, url: f.url} = await broker('--config', join(dir, 'broker.json'), ...at));
    f.get = async (path) => (await fetch(f.url + path)).text();
    // What happens before the first stored sample is in no point of the history.
    if (needsHistory)
        await until('the history has begun', () => Number(f.redis('LLEN', '{stint:main}:history:hour')) > 0);
    await f.get('/api/v1/functions'); // The recent runs count from the broker's first reading.
    await until('all is well', async () =>
        JSON.parse(await f.get('/api/v1/troubles')).troubles.length === 0);
    return f;
}

// Returns a function that checks that these tasks are as they were.
export function bystanders(f, fn) {
    f.stint('queue-task', fn, '--id', 'next-week', '--start-time', '+168h');
    f.stint('queue-task', fn, '--id', 'disabled', '--disabled');
    f.stint('queue-task', fn, '--id', 'after', '--depends-on', 'next-week');
    const look = () => ['backup', 'next-week', 'disabled', 'after'].map((id) => {
        const t = JSON.parse(f.stint('task-status', id, '--json'));
        return [t.status, t.times_run, t.next_run_time, t.disabled];
    });
    const before = look();
    return () => equal('no other task is harmed', before, look());
}

// Waits until all name the trouble, and returns its notice on the first page.
async function allSay(f, code, cause) {
    const begun = Date.now(), page = await open('#/', f.url);
    const notice = page.locator(`.alerts [data-code=${code}]`, {hasText: cause});
    await notice.waitFor();
    console.log(`# the first page names ${code} after ${Date.now() - begun} ms`);
    await use(notice.locator('summary'));
    await check(page, `incident-${code}`);
    const remedy = (await notice.locator('.remedy').innerText()).replace('What to do: ', '');
    const finding = JSON.parse(f.stint('doctor', '--json')).findings.find((one) => one.code === code);
    contains('doctor names the cause', cause, finding?.text);
    equal('and gives the same remedy', remedy, finding.advice.replaceAll('`', ''));
    contains('top has it', `${code}: `, f.stint('top', '--once', '--interval', '0.1'));
    await until('the metric has it', async () =>
        (await f.get('/metrics')).includes(`stint_trouble{code="${code}"`));
    await until('/readyz warns of it', async () => {
        const ready = JSON.parse(await f.get('/readyz'));
        return ready.status === 'ready' && ready.warnings.some((one) => one.includes(code));
    });
    await until('the webhook says the same', () => f.alerts.some((a) => a.code === code
        && a.state === 'firing' && a.text.includes(cause) && a.remedy === finding.advice));
    return notice;
}

// Runs the notice's command that has these words, as if it were pasted into a shell.
async function follow(f, notice, words) {
    const command = await notice.locator('code', {hasText: words}).innerText();
    execFileSync('sh', ['-c', `stint() { "$STINT" "$@"; }; ${command}`],
        {env: {...process.env, STINT_URL: f.at[1]}, timeout: 120000, stdio: 'pipe'});
}

async function isOver(f, notice, code) {
    await notice.waitFor({state: 'detached'});
    await until('the alert is resolved', () =>
        f.alerts.some((a) => a.code === code && a.state === 'resolved'));
    await shot(notice.page(), `incident-${code}-over`);
}

export const count = (f, ...filter) =>
    f.stint('list', '--limit', '0', '--json', ...filter).split('\n').filter(Boolean).length;

export const incident = (play, moreTasks = '', {needsHistory = true} = {}) => async () => {
    const receiver = createServer();
    try {
        const f = await fleetStart(receiver, moreTasks, needsHistory);
        await play(f);
        await unload();
        await stop(f.worker, 'SIGTERM');
        rmSync(f.dir, {recursive: true});
    } finally {
        receiver.close().closeAllConnections();
    }
};

// Results fill a Redis in which somebody has turned their early deletion off.
export const fullRedis = incident(async (f) => {
    const areUnharmed = bystanders(f, 'report');
    f.stint('memory', '--share', 'off');
    f.redis('CONFIG', 'SET', 'maxmemory', '12mb');
    // A trouble has one alert. Between 98 % and the limit, that would not yet name the excess.
    f.broker.kill('SIGSTOP');
    queue({function: 'report'}, 150, ...f.at);
    await until('the backlog has run', () => count(f, '--status', 'COMPLETED') === 150);
    f.broker.kill('SIGCONT');
    contains('queueing is refused', 'OOM', f.tries('queue-task', 'remind').stderr);
    const notice = await allSay(f, 'memory_full', 'above maxmemory 12.0 MiB');
    await notice.page().locator('.tile.bad', {hasText: 'Redis memory'}).getByText('of 12 MiB').waitFor();
    contains('the problem is critical', 'Critical', await notice.innerText());
    await follow(f, notice, 'memory');
    await until('queueing works', () => f.tries('queue-task', 'remind').status === 0);
    await notice.page().locator('[data-code=retention_shortened]').waitFor();
    await isOver(f, notice, 'memory_full');
    areUnharmed();
});

// A function fails in every run, and its tasks have retries for hours.
export const retries = incident(async (f) => {
    const areUnharmed = bystanders(f, 'charge');
    queue({function: 'charge', retry_failed: 10, retry_delay: 3600}, 30, ...f.at);
    await until('all wait for a retry', () => count(f, '--kind', 'retrying') === 30);
    const notice = await allSay(f, 'runs_failing', 'runs of charge');
    contains('the page has the error', "KeyError: 'currency'", await notice.innerText());
    writeFileSync(join(f.dir, 'mended'), '');
    await follow(f, notice, 'run-now');
    await until('all have completed', () => count(f, '--status', 'COMPLETED') === 30);
    areUnharmed();
});

// One function has more tasks than the worker can run in half an hour.
export const flood = incident(async (f) => {
    const areUnharmed = bystanders(f, 'mail');
    queue({function: 'mail', start_time: '-2m'}, 4000, ...f.at);
    f.stint('queue-task', 'remind', '--id', 'behind');
    f.stint('queue-task', 'mail', '--id', 'reminder', '--start-time', '+1s');
    f.stint('queue-task', 'remind', '--id', 'parent', '--priority', '1');
    f.stint('queue-task', 'mail', '--id', 'child', '--depends-on', 'parent');
    const notice = await allSay(f, 'workers_behind', 'mail has');
    await follow(f, notice, 'delete-task');
    for (const id of ['behind', 'reminder', 'child'])
        await until(`the task ${id} has run`, () => f.stint('task-status', id).includes('COMPLETED'));
    await isOver(f, notice, 'workers_behind');
    areUnharmed();
});

// Somebody empties Redis. The remedy is a deployment, which restarts the worker.
export const emptied = incident(async (f) => {
    f.redis('FLUSHALL');
    const notice = await allSay(f, 'data_lost', 'Redis has lost its data');
    await until('the schedule is back', () => f.stint('schedules').includes('backup'));
    const areUnharmed = bystanders(f, 'remind');
    await stop(f.worker, 'SIGTERM');
    f.worker = f.deploy();
    await until('the new worker is there', () => f.stint('workers').includes('ACTIVE'));
    await isOver(f, notice, 'data_lost');
    areUnharmed();
});
