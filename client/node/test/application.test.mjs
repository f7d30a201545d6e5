// SPDX-License-Identifier: MIT
// What applications do to a real worker: runs that go wrong beside others, settings
// by function, and a worker inside the application.
import assert from 'node:assert/strict';
import {spawn, spawnSync} from 'node:child_process';
import {once} from 'node:events';
import {existsSync, readFileSync, writeFileSync} from 'node:fs';
import path from 'node:path';
import test from 'node:test';
import {setTimeout as sleep} from 'node:timers/promises';

import {Client} from '../index.js';
import {STINT, Server} from './server.mjs';

const server = await new Server().start();
test.after(() => server.stop());
const at = (name) => path.join(server.folder, name);

writeFileSync(at('tasks.mjs'), `
import {execFile, spawn} from 'node:child_process';
import {once} from 'node:events';
import {existsSync, writeFileSync} from 'node:fs';
import net from 'node:net';
import {setTimeout as sleep} from 'node:timers/promises';
import {promisify} from 'node:util';
import {task} from '${new URL('../index.js', import.meta.url)}';

async function until(file, signal, ms = 50) {
    while (!existsSync(file))
        await sleep(ms, null, {signal});
}
task('hold', async (run, file, ms) => { console.log('holds', run.id);
    try { await until(file, run.signal, ms); } finally { console.log('leaves', run.id); }
    return process.pid; });
task('pid', () => process.pid);
task('rejects', async (run) => { Promise.reject(new Error('mine'));
                                 await once(run.signal, 'abort'); });
task('deaf', async (run, file) => { await until(file); });
task('declined', (run, file) => Promise.all([Promise.reject(new Error('declined')),
    once(run.signal, 'abort'), sleep(100).then(() => file && writeFileSync(file, ''))]));
task('nan', () => NaN);
task('blocks', async (run, isLate) => {
    if (isLate && !run.signal.aborted) await once(run.signal, 'abort');
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0); });
// One connection serves all runs, and the first query opens it.
const echo = net.createServer((peer) => peer.pipe(peer)).listen(0, '127.0.0.1').unref();
await once(echo, 'listening');
const callbacks = [];
let shared;
function query(callback) {
    shared ??= net.connect(echo.address().port, '127.0.0.1')
        .on('data', (bytes) => bytes.forEach(() => callbacks.shift()()));
    callbacks.push(callback);
    shared.write('q');
}
if (process.env.OPENS_EARLY)
    await new Promise(query);
task('asks', async (run, file) => { await new Promise(query);
    writeFileSync(file + '.asked', ''); await until(file); });
task('throws', () => new Promise(() => query(() => { throw new Error('bug'); })));
task('rejects_there', () => new Promise(() => query(async () => { throw new Error('bug'); })));
// Code of no run sends its query, so nothing points to this run.
let hide;
(async () => { for (;;) query(await new Promise((resolve) => { hide = resolve; })); })();
task('hides', () => new Promise(() => hide(async () => { throw new Error('bug'); })));
// The lock is free only when all that an earlier try started has ended.
task('program', (run, file) => promisify(execFile)('sh', ['-c',
    'flock -nE 75 "$0" sh -c "trap \\\\"\\\\" TERM; sleep 999"; [ $? != 75 ] || : >"$0.twice"',
    file], {signal: run.signal}));
task('executes', (run, file) => promisify(execFile)('sh', ['-c',
    'echo $$ >"$0.new"; mv "$0.new" "$0"; exec sleep 999', file]));
task('interrupted', (run, ...args) => run.step('convert', () => promisify(execFile)('sh', ['-c',
    'trap "exit 1" $1; ! mkdir "$0" || kill -$1 0', ...args])));
task('spawns', (run, file) => once(spawn('sh', ['-c',
    'trap "" TERM; echo $$ >"$0.new"; mv "$0.new" "$0"; exec sleep 999', file]), 'exit', run));
// One program serves all runs, and the first starts it.
let helper;
task('converts', async (run, file) => { helper ??= spawn('cat');
    writeFileSync(file + '.begun', ''); await until(file, run.signal);
    if (helper.signalCode !== null)
        throw new Error('the helper is gone');
    helper.stdin.write('7');
    return Number(await once(helper.stdout, 'data')); });
task('alone', {concurrent: false}, (run, file) => until(file));
task('once', {max_tasks: 1}, () => process.pid);
task('many', {collect: {tasks: 5, wait: 30}}, (runs) => runs.map(() => runs.length));
`);

async function until(holds, why = () => '') {
    for (const end = Date.now() + 90000; !await holds(); await sleep(50))
        assert.ok(Date.now() < end, `${holds}: ${why()}`);
}

let nSpaces = 0;
function space(t) {
    const namespace = `n${++nSpaces}`, client = new Client(server.url, {namespace});
    t.after(() => client.close());
    const ended = async (id) => {
        await client.wait(id, {timeout: 90});
        return client.taskStatus(id, {output: true, runs: true});
    };
    const end = async (...args) => ended(await client.queueTask(...args));
    const running = (n) => until(async () => (await client.stats())[0]?.running === n);
    return {namespace, client, ended, end, running, gate: at(`${namespace}.gate`)};
}

function served(t, ...flags) {
    const all = space(t);
    const worker = server.worker('--node', at('tasks.mjs'), '--namespace', all.namespace,
                                 '--processes', '1', '--concurrency', '100', ...flags);
    t.after(() => worker.kill());
    return {...all, worker};
}

async function oneBadRunOf100({client, ended, end, running, gate, worker}) {
    const ids = await client.queueTasks(Array(98).fill(
        {function: 'hold', args: [gate, 500], timeout: 600}));
    await running(98);
    const rejected = await end('rejects');
    assert.deepEqual([rejected.status, rejected.error, rejected.runs.length],
                     ['FAILED', 'Error: mine', 1]);
    const {result: pid} = await end('pid');
    const deaf = await client.queueTask('deaf', ['/nowhere'], {timeout: 0.1});
    await until(() => /event=(retire|release)/.test(worker.log), () => worker.log);
    writeFileSync(gate, '');
    for (const id of ids) {
        const {result, runs} = await ended(id);
        assert.deepEqual([result, runs.length], [pid, 1]);
    }
    assert.equal((await ended(deaf)).status, 'TIMEOUT');
    assert.ok(!existsSync(`/proc/${pid}`), 'its process is gone when it is reported');
    assert.notEqual((await end('pid')).result, pid);
}

// A busy machine can stall the process, and then the rules send runs back. So the test repeats a
// try that fails after a stall. A run that has gone back needs the only process to itself, so
// the others must end.
test('one bad run of 100 costs the others nothing', async (t) => {
    for (let nTries = 1; ; nTries++) {
        const all = served(t, '--grace', '0.5'), {gate, worker} = all;
        worker.stderr.on('data', () => /event=release/.test(worker.log) && writeFileSync(gate, ''));
        try {
            return await oneBadRunOf100(all);
        } catch (err) {
            if (nTries === 5 || !/event=stall/.test(worker.log))
                throw err;
            t.diagnostic(`the process has stalled in try ${nTries}`);
            worker.kill();
        }
    }
});

async function blocksBeside(t, isLate) {
    const {client, ended, running, gate, worker} = served(t, '--grace', '0.5');
    const ids = await client.queueTasks(Array(2).fill({function: 'hold', args: [gate]}));
    await running(2);
    const blocks = await client.queueTask('blocks', [isLate], {timeout: 0.1});
    await until(() => /release/.test(worker.log), () => worker.log);
    writeFileSync(gate, '');
    for (const id of ids) {
        const {status, times_failed} = await ended(id);
        assert.deepEqual([status, times_failed], ['COMPLETED', 0]);
    }
    assert.equal((await ended(blocks)).status, 'TIMEOUT');
}

test('a run that blocks the event loop costs the others no attempt', (t) =>
    Promise.all([blocksBeside(t, false), blocksBeside(t, true)]));

test('programs end with their run, and effects do not repeat', async (t) => {
    const {end, gate} = served(t, '--grace', '0.5');
    const again = {retry_failed: 2, retry_delay: 0.01};
    const {status, runs} = await end('program', [gate], {...again, timeout: 1});
    assert.deepEqual([status, runs.length], ['TIMEOUT', 3]);
    assert.ok(!existsSync(`${gate}.twice`));
    assert.equal((await end('nan', [], again)).runs.length, 1);
});

test('settings of a function need no file', async (t) => {
    const {client, ended, end} = served(t);
    assert.notEqual((await end('once')).result, (await end('once')).result);
    for (const id of await client.queueTasks(Array(5).fill({function: 'many'})))
        assert.equal((await ended(id)).result, 5);
});

test('a worker takes only the runs that it can start', async (t) => {
    const {client, end, running, gate} = served(t);
    await end('pid');
    const ids = await client.queueTasks(Array(10).fill({function: 'alone', args: [gate]}));
    await running(1);
    assert.equal((await client.stats())[0].queued, 9);
    writeFileSync(gate, '');
    assert.deepEqual(await client.wait(ids), Array(10).fill('COMPLETED'));
});

// Starts an application. It has `worker`, and closes it at SIGTERM.
function application(t, options = {}, more = '', how = {}) {
    const all = space(t), file = at(`${all.namespace}.mjs`);
    writeFileSync(file, `
    import './tasks.mjs';
    import {onStart, onStop, startWorker} from '${new URL('../index.js', import.meta.url)}';
    onStart(() => console.log('start'));
    onStop(() => console.log('stop'));
    const worker = await startWorker(${JSON.stringify({
        concurrency: 10, program: STINT, url: server.url, namespace: all.namespace,
        heartbeat: 20, ...options})});
    process.once('SIGTERM', async () => { const closing = worker.close();
        console.log('closing'); await Promise.all([closing, worker.close()]);
        console.log('closed'); });
    console.log('ready', worker.pid);
    ${more}`);
    const app = spawn(process.execPath, [file], how), said = {stdout: '', stderr: ''};
    for (const name of Object.keys(said))
        app[name].on('data', (text) => { said[name] += text; });
    t.after(() => app.kill('SIGKILL'));
    const says = async (text) => {
        await until(() => text.test(said.stdout), () => JSON.stringify(said));
        return text.exec(said.stdout);
    };
    return {...all, app, said, says, exit: once(app, 'close').then(([status]) => status)};
}

// Each starts a worker of one kind. log() returns its log.
const HOSTS = [(t) => {
    const all = served(t);
    return {...all, log: () => all.worker.log};
}, (t) => {
    const all = application(t, {logLevel: 'info'});
    return {...all, log: () => all.said.stderr};
}];

async function failsByBug(end, name, options = {}) {
    const {status, error} = await end(name, [], options);
    assert.deepEqual([status, error], ['FAILED', 'Error: bug']);
}

async function failsAtOnceAlone(t, host, opensEarly) {
    process.env.OPENS_EARLY = opensEarly;
    const {end, gate, log} = host(t);
    process.env.OPENS_EARLY = '';
    writeFileSync(gate, '');
    for (const name of ['rejects_there', 'throws']) {
        assert.equal((await end('asks', [gate])).status, 'COMPLETED');
        await failsByBug(end, name);
    }
    assert.doesNotMatch(log(), /release/);
}

async function sparesOpener(t, host, name) {
    const {client, ended, end, gate, log} = host(t);
    const id = await client.queueTask('asks', [gate]);
    await until(() => existsSync(`${gate}.asked`), log);
    const guilty = failsByBug(end, name, {timeout: 5});
    await until(() => /event=(retire|release)/.test(log()), log);
    writeFileSync(gate, '');
    const {status, times_failed} = await ended(id);
    assert.deepEqual([status, times_failed], ['COMPLETED', 0]);
    await guilty;
}

test('an error in a callback of a shared connection fails only its run', (t) =>
    Promise.all([failsByBug(served(t).end, 'hides'), ...HOSTS.flatMap((host) => [
        failsAtOnceAlone(t, host, ''), failsAtOnceAlone(t, host, '1'),
        sparesOpener(t, host, 'throws'), sparesOpener(t, host, 'rejects_there')])]));

async function sparesUserOfHelper(t, host) {
    const {client, ended, end, gate, log} = host(t), ids = [];
    for (const [name, file] of [['converts', `${gate}.never`], ['converts', gate],
                                ['executes', `${gate}.pid.begun`]]) {
        ids.push(await client.queueTask(name, [file]));
        await until(() => existsSync(name === 'converts' ? `${file}.begun` : file), log);
    }
    for (const id of [ids[0], ids[2]]) {
        await client.stopTask(id);
        await client.wait(id, {timeout: 90});
    }
    assert.ok(!existsSync(`/proc/${Number(readFileSync(`${gate}.pid.begun`))}/cwd`));
    writeFileSync(gate, '');
    const {result, times_failed} = await ended(ids[1]);
    assert.deepEqual([result, times_failed], [7, 0]);
    assert.equal((await end('converts', [gate])).result, 7);
}

test('the cancel of the run that has started a shared program fails no other', (t) =>
    Promise.all(HOSTS.map((host) => sparesUserOfHelper(t, host))));

test('a program that a run of startWorker waits for ends with it', async (t) => {
    const {client, gate} = application(t, {grace: 2});
    const id = await client.queueTask('spawns', [gate]);
    await until(() => existsSync(gate));
    await client.stopTask(id);
    await client.wait(id, {timeout: 90});
    await until(() => !existsSync(`/proc/${Number(readFileSync(gate))}/cwd`));
});

test('startWorker runs tasks in the application, and close() waits', async (t) => {
    const {app, said, says, exit, client, ended, end, gate} = application(t, {grace: 0.5});
    assert.equal((await end('pid')).result, app.pid);
    assert.equal((await end('rejects')).error, 'Error: mine');
    assert.equal((await end('deaf', [gate], {timeout: 0.1})).status, 'TIMEOUT');
    const tried = await end('program', [`${gate}.lock`],
                            {timeout: 1, retry_failed: 1, retry_delay: 0.01});
    assert.deepEqual([tried.runs.length, existsSync(`${gate}.lock.twice`)], [2, false]);
    await client.queueTask('hold', [gate], {id: 'a'});
    await says(/holds a/);
    app.kill();
    await says(/closing/);
    writeFileSync(gate, '');
    assert.equal(await exit, 0, 'nothing keeps it alive');
    assert.match(said.stdout, /^start\nready \d+\nholds a\nclosing\nleaves a\nstop\nclosed\n$/);
    const {status, output} = await ended('a');
    assert.deepEqual([status, output], ['COMPLETED', 'holds a\nleaves a\n']);
});

async function sparesStep(t, signal) {
    const env = {...process.env, PATH: `${path.dirname(STINT)}:${process.env.PATH}`};
    const {end, gate, says} = application(t, {program: undefined, shutdown: 1},
        `process.removeAllListeners('SIGTERM').on('SIG${signal}', () => console.log('pressed'));`,
        {detached: true, env});
    await says(/ready/);
    const {status, times_failed} = await end('interrupted', [gate, signal]);
    assert.deepEqual([status, times_failed], ['COMPLETED', 0]);
    await says(/pressed/);
}

test('a signal to its group costs no try of a step, and spares the worker', (t) =>
    Promise.all(['INT', 'TERM', 'HUP', 'USR2'].map((signal) => sparesStep(t, signal))));

test('a failure outlasts a later timeout or shutdown', async (t) => {
    const {app, exit, client, end, gate} = application(t, {shutdown: 0.1, grace: 60});
    const late = await end('declined', [], {timeout: 3});
    await client.queueTask('declined', [gate], {id: 'a'});
    await until(() => existsSync(gate));
    app.kill();
    assert.equal(await exit, 0);
    for (const {status, error} of [late, await client.taskStatus('a', {output: true})])
        assert.deepEqual([status, error], ['FAILED', 'Error: declined']);
});

test('the programs of runs end when their application dies', async (t) => {
    const {app, client, gate} = application(t), names = ['spawns', 'executes'];
    for (const name of names) {
        await client.queueTask(name, [gate + name], {timeout: 900});
        await until(() => existsSync(gate + name));
    }
    app.kill('SIGKILL');
    for (const name of names)
        await until(() => !existsSync(`/proc/${Number(readFileSync(gate + name))}/cwd`));
});

test('a worker starts under a service manager that is written in Node.js', async (t) => {
    process.env.NODE_CHANNEL_FD = '3';
    const {end} = served(t);
    delete process.env.NODE_CHANNEL_FD;
    assert.equal((await end('pid')).status, 'COMPLETED');
});

test('a run that outlasts close() is cancelled, and keeps its attempt', async (t) => {
    const {app, said, says, exit, client} = application(t, {shutdown: 0.1, grace: 60});
    await client.queueTask('hold', ['/nowhere'], {id: 'a'});
    await says(/holds a/);
    app.kill();
    assert.equal(await exit, 0);
    assert.match(said.stdout, /leaves a\nstop\nclosed\n$/);
    const {status, times_failed} = await client.taskStatus('a');
    assert.deepEqual([status, times_failed], ['QUEUED', 0]);
});

test('neither the application nor its worker outlives the other', async (t) => {
    const own = application(t, {heartbeat: 1}, // Its task goes on when its lease ends.
                            `process.on('SIGUSR2', () => Promise.reject(new Error('own')));`);
    const [, pid] = await own.says(/ready (\d+)/);
    await own.client.queueTask('hold', [own.gate], {id: 'a'});
    await own.says(/holds a/);
    own.app.kill('SIGUSR2');
    assert.equal(await own.exit, 1, 'an error outside all runs goes its usual way');
    assert.match(own.said.stderr, /Error: own/);
    await until(() => { try { return / Z /.test(readFileSync(`/proc/${pid}/stat`, 'utf8')); }
                        catch { return true; } });
    writeFileSync(own.gate, '');
    const next = server.worker('--node', at('tasks.mjs'), '--namespace', own.namespace,
                               '--heartbeat', '1');
    t.after(() => next.kill());
    assert.equal((await own.ended('a')).status, 'COMPLETED');

    const left = application(t, {}, 'setInterval(() => {}, 1000);');
    process.kill(Number((await left.says(/ready (\d+)/))[1]), 'SIGKILL');
    assert.equal(await left.exit, 1);
    assert.match(left.said.stdout, /stop\n$/);
    assert.match(left.said.stderr, /the worker ended by SIGKILL/);
});

test('startWorker says why it cannot start', (t) => Promise.all([
    [{concurrency: 0}, /startWorker: the worker ended with status 2: .*--concurrency/],
    [{program: '/nowhere'}, /cannot start the program stint/],
    [{concurency: 1}, /concurency: unknown option/],
].map(async ([options, text]) => {
    const {exit, said} = application(t, options);
    assert.equal(await exit, 1);
    assert.match(said.stderr, text);
    assert.match(said.stdout, /^(start\nstop\n)?$/);
})));

test('startWorker keeps its definition when a bundler loads a module again', () => {
    const url = JSON.stringify(server.url);
    const {stdout, stderr} = spawnSync(process.execPath, ['--input-type=module', '-e', `
        import {startWorker, task} from '${new URL('../index.js', import.meta.url)}';
        task('bundled', () => 'first');
        const worker = await startWorker({program: '${STINT}', url: ${url}});
        console.log(await (await task('bundled', () => 'second').delay()).result());
        await worker.close();`], {encoding: 'utf8', env: {...process.env, STINT_URL: server.url}});
    assert.equal(stdout, 'first\n', stderr);
    assert.match(stderr, /task bundled is defined again/);
});

test('startWorker refuses two tasks with one name', () => {
    const {status, stderr} = spawnSync(process.execPath, ['--input-type=module', '-e', `
        import {startWorker, task} from '${new URL('../index.js', import.meta.url)}';
        task('cleanup', () => 'drafts');
        task('cleanup', () => 'accounts');
        await (await startWorker(${JSON.stringify({program: STINT, url: server.url})})).close();`],
    {encoding: 'utf8'});
    assert.equal(status, 1);
    assert.match(stderr, /startWorker: task cleanup: there is one already/);
});
