// SPDX-License-Identifier: MIT
// Runs that share a process keep their errors, output and programs apart.
import assert from 'node:assert/strict';
import {once} from 'node:events';
import {writeFileSync} from 'node:fs';
import test from 'node:test';

import {Driver, frame} from './driver.mjs';

const TASKS = `
import {execFile, spawn} from 'node:child_process';
import {once} from 'node:events';
import {write, writeSync} from 'node:fs';
import {setTimeout as sleep} from 'node:timers/promises';
import {promisify} from 'node:util';
import {Worker} from 'node:worker_threads';
import {serve, task} from 'stint';

if (process.env.LISTENS)
    process.on('unhandledRejection', () => writeSync(2, 'heard'));
const gate = new EventTarget();
const outside = once(gate, 'outside');
outside.then(() => { throw new Error('nobody\\'s'); });
task('open', (run, name) => void gate.dispatchEvent(new Event(name)));
task('waits', async (run) => { const opened = once(gate, 'go'); run.progress(0);
                               await opened; return run.isCancelled; });
task('hasty', () => { Promise.reject(new Error('hasty')); return 1; });
task('polite', async (run) => { Promise.reject(new Error('polite'));
    await once(run.signal, 'abort'); run.log('cleaned up'); });
task('deaf', async () => { Promise.reject(new Error('deaf')); await sleep(1e5); });
task('throws', async (run) => { setImmediate(() => { throw new Error('thrown'); });
                                await once(run.signal, 'abort'); });
task('leaves', () => { once(gate, 'late').then(() => { throw new Error('late'); }); });
task('naps', () => sleep(300));
task('gathers', (run, name) => Promise.all(new Set([
    Promise.reject(new Error('one')), Promise.all([Promise.reject(new Error('inner')),
        (name ? once(gate, name) : sleep(20)).then(() => run.log('sibling'))])])));
const thread = once(gate, 'thread').then(() => new Worker(
    'const port = require("worker_threads").parentPort; port.onmessage = () => port.postMessage(1)',
    {eval: true}).on('message', async () => { throw new Error('answered'); }));
task('posts', async () => { (await thread).postMessage(1); await new Promise(() => {}); });
const batch = [];
task('ticks', () => void setInterval(() => batch.splice(0).forEach((call) => call()), 5));
task('batches', () => new Promise(() => batch.push(async () => { throw new Error('tick'); })));
task('flushes', async (run) => { const opened = once(gate, 'go'); run.progress(0);
    setInterval(() => batch.splice(0).forEach((call) => call()), 5);
    await opened; return run.isCancelled; });
task('loops', async (run) => { once(gate, 'bad').then(() => { throw new Error('loop'); });
    run.progress(0); await sleep(1e5, null, run); });
task('ends', async (run) => { once(gate, 'bad').then(() => { throw new Error('own'); });
    run.progress(0); await once(run.signal, 'abort'); });
task('spawns', async (run) => { spawn('/nope'); await once(run.signal, 'abort'); });
task('prints', async (run) => {
    const bytes = Buffer.from('é\\n');
    console.log('console');
    process.stderr.write('6865780a', 'hex');
    writeSync(1, bytes, 0, 1);
    writeSync(1, bytes, {offset: 1});
    const {bytesWritten} = await promisify(write)(2, 'async\\n');
    once(gate, 'print').then(() => writeSync(1, 'ended\\n'));
    return bytesWritten; });
task('cleans', async (run) => { run.progress(0);
    run.signal.onabort = () => console.log('mine'); await once(run.signal, 'abort'); });
task('mark', async () => (await promisify(execFile)(
    '/bin/sh', ['-c', 'echo $STINT_RUN $A'], {env: {A: 'a', STINT_RUN: 'old'}})).stdout);
serve();`;

async function started(concurrent = true, env = {}) {
    const d = new Driver(TASKS, {concurrent,
                                 env: {STINT_CHILD_OPTIONS: '{"grace":0.1}', ...env}});
    assert.equal((await d.next())?.type, 'hello', d.stderr);
    return d;
}

// Calls body() while another run goes on, which must not notice.
async function beside(d, body) {
    const run = d.run('waits');
    await d.next();
    await body();
    d.run('open', ['go']);
    const frames = [await d.next(), await d.next()];
    assert.deepEqual(frames.find((one) => one.run === run), {type: 'done', run, result: false});
    assert.equal(await d.end(), 0);
}

const brief = ({type, error, lingers}) => [type, error, lingers];

test('an unhandled rejection fails its own run, and the process stays', async () => {
    const d = await started();
    await beside(d, async () => {
        d.run('hasty');
        assert.deepEqual(brief(await d.next()), ['failed', 'Error: hasty', undefined]);
        d.run('polite');
        assert.equal((await d.next()).text, 'cleaned up');
        assert.deepEqual(brief(await d.next()), ['failed', 'Error: polite', undefined]);
    });
});

test('a failed run is reported when the siblings in its Promise.all have ended', async () => {
    const d = await started(true, {STINT_CHILD_OPTIONS: '{"grace":600}'});
    d.run('gathers');
    assert.equal((await d.next()).text, 'sibling');
    assert.deepEqual(brief(await d.next()), ['failed', 'Error: one', undefined]);
    await d.end();
});

test('but before its timeout can replace its error', async () => {
    const d = await started(true, {STINT_CHILD_OPTIONS: '{"grace":600}'});
    d.send({type: 'run', run: 'short', concurrent: true, drafts: true, step_clock: true,
            timeout: 2, deadline: 2000, task: {function: 'gathers', args: ['never']}});
    assert.deepEqual(brief(await d.next()), ['failed', 'Error: one', true]);
    await d.end();
});

test('and it lingers if they take long', async () => {
    const d = await started();
    const run = 'slow';
    d.send({type: 'run', run, concurrent: true, drafts: true,
            task: {function: 'gathers', args: ['late']}});
    assert.deepEqual(brief(await d.next()), ['failed', 'Error: one', true]);
    d.run('open', ['late']);
    const frames = [await d.next(), await d.next()];
    assert.deepEqual(frames.find((one) => one.run === run), {type: 'settled', run});
    await d.end();
});

test('the rejection of a run\'s own promise disturbs no other', async () => {
    const d = await started();
    await beside(d, async () => {
        for (const call of [['hasty'], ['leaves'], ['open', ['late']], ['naps']]) {
            const run = d.run(...call);
            assert.equal((await d.next()).run, run);
        }
    });
});

test('an error in the callback of a shared thread fails the run that asked it', async () => {
    const d = await started();
    await d.result('open', ['thread']);
    assert.equal((await d.result('posts')).error, 'Error: answered');
    await d.end();
});

for (const [LISTENS, setUp, name, error] of [['1', ['open', ['thread']], 'posts', 'answered'],
    ['', ['ticks'], 'batches', 'tick'], ['1', ['ticks'], 'batches', 'tick']])
test(`a run whose callback was cut off is excused at its timeout: ${name} ${LISTENS}`, async () => {
    const d = await started(true, {LISTENS});
    await d.result(...setUp);
    const erred = once(d.process.stderr, 'data'), run = d.run(name);
    await erred;
    d.send({type: 'cancel', run, reason: 'timeout'});
    assert.deepEqual(await d.next(), {type: 'retire', broken: true,
                                      reason: `an error that nobody caught: Error: ${error}`});
    assert.deepEqual(brief(await d.next()), ['failed', `Error: ${error}`, true]);
    await d.end();
});

test('a rejection in a shared interval does not fail the run that started it', async () => {
    const d = await started();
    const run = d.run('flushes');
    await d.next();
    d.run('batches');
    await once(d.process.stderr, 'data');
    d.run('open', ['go']);
    const frames = [await d.next(), await d.next()];
    assert.deepEqual(frames.find((one) => one.run === run), {type: 'done', run, result: false});
    await d.end();
});

test('a run that fails after an error of no run is excused', async () => {
    const d = await started();
    const run = d.run('loops');
    await d.next();
    await d.result('open', ['outside']);
    d.send({type: 'cancel', run, reason: 'stopped'});
    assert.equal((await d.next()).broken, true);
    assert.equal((await d.next()).run, run);
    await d.end();
});

test('a timeout after an error that nobody caught retires the process', async () => {
    const d = await started();
    const timesOut = async () => {
        const run = d.run('ends');
        await d.next();
        d.send({type: 'cancel', run, reason: 'timeout'});
        const {type, broken} = await d.next();
        return [type, broken];
    };
    assert.deepEqual(await timesOut(), ['done', undefined]);
    await d.result('hasty');
    assert.deepEqual(await timesOut(), ['retire', true]);
    await d.end();
});

test('a program that cannot start fails its own run', async () => {
    const d = await started();
    await beside(d, async () => {
        d.run('spawns');
        assert.equal((await d.next()).type, 'retire');
        assert.match((await d.next()).error, /spawn \/nope ENOENT/);
    });
});

test('a handler that goes on after its rejection is said to linger', async () => {
    const d = await started();
    await beside(d, async () => {
        d.run('deaf');
        assert.deepEqual(brief(await d.next()), ['failed', 'Error: deaf', true]);
    });
});

test('after an exception the process asks to be replaced', async () => {
    const d = await started();
    await beside(d, async () => {
        d.run('throws');
        assert.equal((await d.next()).type, 'retire');
        assert.deepEqual(brief(await d.next()), ['failed', 'Error: thrown', undefined]);
    });
});

for (const concurrent of [true, false])
test(`a rejection of no run is logged and fails nobody; overlap: ${concurrent}`, async () => {
    const d = await started(concurrent);
    await d.result('leaves');
    for (const name of ['late', 'outside'])
        assert.equal((await d.result('open', [name])).type, 'done');
    assert.equal(await d.end(), 0);
    assert.match(d.stderr, /Error: late\n.*from task leaves, which has ended/s);
    assert.match(d.stderr, /Error: nobody's\n.*from outside all runs/s);
});

test('each line goes one way: to its run, or else to the descriptor', async () => {
    const d = await started();
    await beside(d, async () => {
        const run = d.run('prints');
        let text = '', last;
        while ((last = await d.next()).type === 'output' && last.run === run)
            text += last.text;
        assert.deepEqual([text, last.result], ['console\nhex\né\nasync\n', 6]);
        await d.result('open', ['print']);
        const cleans = d.run('cleans');
        await d.next();
        d.send({type: 'cancel', run: cleans, reason: 'timeout'});
        assert.deepEqual(await d.next(), {type: 'output', text: 'mine\n', run: cleans});
        await d.next();
    });
    assert.deepEqual([d.stdout, d.stderr], ['ended\n', '']);
});

test('a program has the mark of its run', async () => {
    const d = await started();
    assert.equal((await d.result('mark')).result, 'mark@1 a\n');
    await d.end();
});

test('runs that come together each have their own outcome', async () => {
    const d = new Driver(`
    import {currentRun, serve, task} from 'stint';
    task('f', async (run, how) => {
        if (how === 'throws')
            throw new Error(how);
        if (how === 'rejects')
            Promise.reject(new Error(how));
        return how === 'nan' ? NaN : 'é' + currentRun().runId; });
    serve();`);
    await d.next();
    const outcomes = async (all) => {
        d.socket.write(Buffer.concat(all.map((how, i) => frame(
            {type: 'run', run: `${i}`, concurrent: true, task: {function: 'f', args: [how]}}))));
        const found = [];
        for (let n = 0; n < all.length; n++) {
            const {run, result, error} = await d.next();
            found[run] = result ?? error;
        }
        return found;
    };
    assert.deepEqual(await outcomes(Array(1000).fill('')),
                     Array.from({length: 1000}, (_, i) => `é${i}`));
    assert.deepEqual(await outcomes(['', 'throws', 'nan', '', 'rejects']), [
        'é0', 'Error: throws', 'TypeError: the result holds NaN', 'é3', 'Error: rejects']);
    await d.end();
});

for (const hook of ['', 'around((run, next) => next());'])
    test(`a usually quick handler that crashes takes no earlier answer along ${hook}`, async () => {
        const d = new Driver(`
        import {around, serve, task} from 'stint';
        ${hook}
        task('f', async (run, dies) => void (dies && process.kill(process.pid, 'SIGKILL')));
        serve();`);
        await d.next();
        for (const all of [Array(1000).fill(false), [...Array(20).fill(false), true]]) {
            d.socket.write(Buffer.concat(all.map((dies, i) => frame(
                {type: 'run', run: `${i}`, concurrent: true, task: {function: 'f', args: [dies]}}))));
            for (let i = 0; all[i] === false; i++)
                assert.deepEqual(await d.next(), {type: 'done', run: `${i}`});
        }
    });

test('a handler that crashes takes no answer along that waits for the socket', async () => {
    const d = new Driver(`
    import {serve, task} from 'stint';
    task('f', (run, i) => i < 20 ? 'x'.repeat(250000) : process.kill(process.pid, 'SIGKILL'));
    serve();`);
    await d.next();
    d.socket.write(Buffer.concat(Array.from({length: 21}, (_, i) => frame(
        {type: 'run', run: `${i}`, concurrent: true, task: {function: 'f', args: [i]}}))));
    for (let i = 0; i < 20; i++)
        assert.equal((await d.next())?.run, `${i}`);
    assert.equal(await d.exit, 'SIGKILL');
});

test('a callback that crashes takes no answer of the callback before it along', async () => {
    const d = new Driver(`
    import {serve, task} from 'stint';
    const first = {};
    task('ends', () => new Promise((resolve) => { first.end = resolve; }));
    task('crashes', () => new Promise(() => {
        setImmediate(first.end);
        setImmediate(() => process.kill(process.pid, 'SIGKILL'));
    }));
    serve();`, {concurrent: true});
    await d.next();
    const run = d.run('ends');
    d.run('crashes');
    assert.deepEqual(await d.next(), {type: 'done', run});
    assert.equal(await d.exit, 'SIGKILL');
});

test('a handler that is under way and crashes takes no large answer along', async () => {
    const d = new Driver(`
    import {serve, task} from 'stint';
    const first = {};
    task('ends', () => new Promise((resolve) => { first.end = resolve; }));
    task('crashes', () => new Promise(() => {
        setImmediate(() => first.end('x'.repeat(250000)));
        setImmediate(() => process.kill(process.pid, 'SIGKILL'));
    }));
    task('fills', (run) => run.log('y'.repeat(2000000)));
    serve();`, {concurrent: true});
    await d.next();
    d.socket.cork();
    const run = d.run('ends');
    d.run('crashes');
    d.run('fills');
    d.socket.uncork();
    assert.equal(await d.exit, 'SIGKILL');
    assert.equal(d.frames.find((one) => one.run === run)?.result.length, 250000);
});

for (const NODE_OPTIONS of ['', '--require ./public.cjs'])
test(`a draft leaves before a handler crashes that woke with it ${NODE_OPTIONS}`, async () => {
    const d = new Driver(`
    import {serve, task} from 'stint';
    const shared = {};
    const woken = new Promise((resolve) => { shared.wake = resolve; });
    task('alone', () => 1);
    task('hasty', () => void Promise.reject(new Error('hasty')));
    task('ends', async () => { await woken; return 2; });
    task('crashes', async () => { setImmediate(shared.wake); await woken; await null;
                                  process.kill(process.pid, 'SIGKILL'); });
    serve();`, {files: {'public.cjs': 'delete process._tickCallback;'},
                env: {NODE_OPTIONS}, isInFolder: true});
    await d.next();
    d.socket.write(Buffer.concat(['alone', 'hasty', 'ends', 'crashes'].map((run) => frame(
        {type: 'run', run, concurrent: true, drafts: true, task: {function: run}}))));
    assert.equal(await d.exit, 'SIGKILL');
    assert.deepEqual(d.frames.map(({run, draft, result, error}) => [run, draft, result ?? error]),
                     [['alone', undefined, 1], ['hasty', undefined, 'Error: hasty'],
                      ['ends', true, 2]]);
});

test('a pong tells that the runs before its ping have begun', async () => {
    const d = await started();
    d.socket.write(Buffer.concat([
        {type: 'run', run: 'a', concurrent: true, task: {function: 'waits'}},
        {type: 'ping', n: 1}].map(frame)));
    assert.deepEqual([(await d.next()).type, (await d.next()).type], ['progress', 'pong']);
    await d.end();
});

test('a handler that blocks holds back no answer of an earlier one', async () => {
    const d = new Driver(`
    import {existsSync} from 'node:fs';
    import {setTimeout as sleep} from 'node:timers/promises';
    import {serve, task} from 'stint';
    function block(file, ms = 20) {
        do
            Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
        while (!existsSync(file));
    }
    task('sync', (run, ...args) => block(...args));
    task('async', async (run, file) => { await sleep(1); block(file); });
    task('alone', {concurrent: false}, () => {});
    serve();`);
    assert.deepEqual((await d.next()).concurrent, ['sync', 'async']);
    for (const [name, ...before] of [['sync', ['/', 1000]], ['async', ['/'], ['/']]]) {
        const gate = `${d.folder}/${name}`, all = [...before, [gate]];
        d.socket.write(Buffer.concat(all.map((args, i) => frame(
            {type: 'run', run: `${i}`, concurrent: true, task: {function: name, args}}))));
        assert.deepEqual(await d.next(), {type: 'done', run: '0'});
        writeFileSync(gate, '');
        for (let i = 1; i < all.length; i++)
            assert.equal((await d.next()).type, 'done');
    }
    await d.end();
    assert.match(d.stderr, /^stint: sync blocked the event loop .*concurrent: false/);
});
