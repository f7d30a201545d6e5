// SPDX-License-Identifier: MIT
// testing(). tests/unit/test_scenarios.c explains the function act.
import assert from 'node:assert/strict';
import {execFileSync} from 'node:child_process';
import {once} from 'node:events';
import {mkdtempSync, readFileSync, rmSync, writeFileSync} from 'node:fs';
import net from 'node:net';
import {tmpdir} from 'node:os';
import {dirname, join} from 'node:path';
import test from 'node:test';

import required from '../index.cjs';
import {Client, NoRetry, onStart, onStop, Retry, task, testing} from '../index.js';

const read = (path) => readFileSync(new URL(`../../../${path}`, import.meta.url), 'utf8');
let body;
const act = task('act', (...args) => body(...args));
const echo = task('echo', async (run, value) => value);
const gather = task('gather', {collect: true}, (runs) =>
    runs.map((run) => run.task.args[0] ? runs.length : new Error('no')));

async function play(steps) {
    const t = await testing(), {client, now: start} = t, ran = [], counts = {};
    body = async (run, ...args) => {
        ran.push(`${run.id}@${Math.floor((t.now - start) / 1000)}${
            run.state ? `:${run.state}` : ''}${run.signalData ? '!' : ''}`);
        counts[run.id] ??= 0;
        const got = await {
            again: () => run.again({after: 10, state: 1}),
            await: () => run.again({after: 100, signal: true}),
            slow: () => t.skip(30), stop: () => client.stopTask(run.id),
            save: async () => await run.save(2) && new Error(),
            fail: () => new Error(), never: () => new NoRetry(),
            retry: () => new Retry({after: 7}),
        }[args[counts[run.id]++]]?.();
        if (got instanceof Error)
            throw got;
    };
    const verbs = {
        skip: t.skip, stop: client.stopTask, signal: client.signalTask,
        close_batch: client.closeBatch, breaker: client.setBreaker,
        queue: (o) => client.queueTasks([o]),
        rate: (name, rate, per) => client.setLimit(name, {rate, per}),
        status: async (id, wanted) => assert.equal(
            (await client.list()).find((o) => o.id === id)?.status ?? 'GONE', wanted),
        async run(seconds, wanted) {
            assert.equal(await t.advance(seconds), ran.length);
            assert.equal(ran.splice(0).join(' '), wanted);
        }};
    for (const [verb, ...args] of steps)
        await verbs[verb].apply(client, args);
    t.close();
}

for (const {name, steps} of JSON.parse(read('tests/vectors/scenarios.json')))
    test(name, () => play(steps));

test('no client reaches Redis', async () => {
    let n = 0, late;
    const server = net.createServer((socket) => { n++; socket.destroy(); }).unref();
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const {port} = server.address(), url = `redis://127.0.0.1:${port}`;
    const early = new Client({sendCommand: () => n++}, {namespace: 'shop'});
    for (const begin of [testing, required.testing]) {
        const t = await begin();
        await early.queueTask('echo', [1], {id: 'a', durability: 3});
        assert.deepEqual(await early.wait('a'), ['COMPLETED']);
        late = new required.Client(url);
        for (const client of [early, late, new Client()])
            assert.equal((await client.queueAndWait('echo', [2])).result, 2);
        t.close();
    }
    await assert.rejects(late.queueTask('echo'), /only within/);
    await once(net.connect(port, '127.0.0.1'), 'close');
    assert.equal(n, 1);
});

test('a wait moves the clock, and does not hang', async () => {
    const t = await testing({now: new Date('2030-01-01')});
    body = () => { throw new Error('away'); };
    const job = await act.options({retry_failed: 1}).delay();
    await assert.rejects(job.result({timeout: 5}), /due in 55/);
    await assert.rejects(job.result(), /Error: away/);
    body = (run) => run.again({signal: true});
    await assert.rejects((await act.delay()).result(), /for a signal/);
    await assert.rejects(t.client.queueAndWait('nobody'), /knows nobody/);
    assert.equal(t.now.toJSON(), '2030-01-01T00:01:00.000Z');
    for (const wrong of [-1, 'soon', NaN, undefined])
        await assert.rejects(t.advance(wrong), RangeError);
    await testing();
    await assert.rejects(t.run(), /has ended/);
});

test('eager, with parents and a wait within', async () => {
    const value = ['%0a\né"\\'.repeat(20000), 2n ** 62n];
    await testing({eager: true});
    body = async (run) => (await echo.delay(run.parents.a.result)).result();
    await echo.options({id: 'a'}).delay(value);
    const job = await act.options({depends_on: ['a']}).delay('x'.repeat(1000000));
    assert.deepEqual((await job.status({output: true})).result, value);
});

test('the last attempt', async () => {
    let seen;
    const fail = (run) => {
        seen.push(run.isLastAttempt);
        throw new Error('away');
    };
    const twoSteps = async (run) => {
        await run.step('a', () => run.attempt > 1 || fail(run));
        await run.step('b', () => fail(run));
    };
    for (const [work, options, wanted] of [
        [fail, {}, [true]],
        [fail, {retry_failed: 2}, [false, false, true]],
        [fail, {retry_failed: -1}, [false, false, false]],
        [fail, {retry_failed: 1, repeats: 0, on_failure: 'next'}, [false, true, false]],
        [twoSteps, {retry_failed: 1}, [false, false, true]]]) {
        const t = await testing();
        [seen, body] = [[], work];
        await t.client.queueTask('act', [], options);
        await t.advance(150);
        await t.close();
        assert.deepEqual(seen, wanted);
    }
    body = (run) => run.isLastAttempt;
    assert.equal(await act.direct(), true);
});

test('a function that hangs is named at the end', async (context) => {
    const t = await testing();
    await act.delay();
    await new Promise((begun) => {
        body = () => new Promise(begun);
        t.run();
    });
    const {mock} = context.mock.method(process.stderr, 'write', () => true);
    await t.close();
    assert.match(mock.calls[0].arguments[0], /act still runs.*t\.skip/);
});

test('collect', async () => {
    await testing();
    const jobs = [await gather.delay(true), await gather.delay(false)];
    assert.deepEqual(await Promise.all(jobs.map((job) =>
        job.result().catch((err) => err.name))), [2, 'TaskFailed']);
});

test('the manual', async () => {
    const [, code] = /```js\n(.*?)```/s.exec(read('docs/guides/testing.md'));
    await new play.constructor('assert', 'task', 'testing', code)(assert, task, testing);
});

test('each test calls the start hooks before its first run, and the stop hooks', async (c) => {
    const calls = [];
    c.after(onStart(async () => {
        await echo.delay(0); // an eager queue does not wait for itself
        calls.push('start');
    }));
    c.after(onStop(async () => calls.push(await (await echo.delay('stop')).result())));
    body = () => void calls.push('run');
    await (await testing()).close();
    assert.deepEqual(calls, []);
    await testing({eager: true}); // the next one ends it
    await act.delay();
    await act.delay();
    const t = await testing();
    await (await act.delay()).result();
    await t.close();
    await t.close();
    assert.deepEqual(calls, ['start', 'run', 'run', 'stop', 'start', 'run', 'stop']);
});

test('without a start hook, the stop hooks come after the last test', () => {
    const file = join(mkdtempSync(join(tmpdir(), 'stint-')), 'pool.test.mjs');
    writeFileSync(file, `
        import test from 'node:test';
        import {onStop, task, testing} from '${new URL('../index.js', import.meta.url)}';
        const pool = setInterval(() => {}, 1000); // It keeps the process alive.
        onStop(() => { clearInterval(pool); console.log('said stop'); });
        const job = task('job', () => 1);
        for (const name of 'ab')
            test(name, async () => {
                const t = await testing();
                console.log('said', await (await job.delay()).result());
                await t.close();
            });`);
    const {NODE_TEST_CONTEXT: _, ...env} = process.env;
    const said = execFileSync(process.execPath, [file], {env, timeout: 120000});
    rmSync(dirname(file), {recursive: true});
    assert.deepEqual(String(said).match(/said \w+/g), ['said 1', 'said 1', 'said stop']);
});

test('a task that lacks what a stop hook has closed gets a hint', async (c) => {
    let isOpen = true;
    c.after(onStart(() => {}));
    c.after(onStop(() => { isOpen = false; }));
    body = () => assert.ok(isOpen, 'the pool is closed');
    const write = c.mock.method(process.stderr, 'write', () => true);
    for (const _ of 'ab') {
        const t = await testing();
        await (await act.delay()).result().catch(() => {});
        await t.close();
    }
    assert.match(write.mock.calls.map((one) => one.arguments[0]).join(''),
                 /pool is closed: the stop hooks have run after an earlier test/);
});

test('a start hook that fails lets no task run', async (c) => {
    c.after(onStart(() => { throw new Error('no db'); }));
    const t = await testing(), job = await echo.delay(1);
    await assert.rejects(t.run(), /no db/);
    await assert.rejects(job.result(), /no db/);
    await t.close();
});

test('why knows the worker of the test', async () => {
    const t = await testing(), why = async (id) => (await t.client.why(id)).reason;
    assert.equal(await why((await echo.delay(1)).id), 'It is due and the next in line.');
    assert.match(await why(await t.client.queueTask('nosuch')), /knows function nosuch/);
    await t.close();
});

test('a result that JSON drops completes, and reading it throws', async () => {
    const t = await testing();
    try {
        body = () => new Set([1]);
        const job = await act.delay();
        await assert.rejects(job.result(), /has completed, but its result could not be kept: it holds a Set/);
        assert.equal((await job.status()).status, 'COMPLETED');
    } finally {
        await t.close();
    }
});

test('a timer, such as that of a runner, interrupts the wait for a workflow without end', async () => {
    const t = await testing(), runner = new AbortController();
    let nRounds = 0;
    body = async (run) => {
        if (nRounds++ === 0)
            setTimeout(() => runner.abort(), 1);
        await run.sleep('month', 60);
        return run.startOver();
    };
    const {id} = await act.delay();
    await assert.rejects(t.client.wait(id, {signal: runner.signal}), {name: 'AbortError'});
    t.close();
});

test('a wait that its runner has given up does not reach the next test', async () => {
    await testing();
    body = (run) => run.sleep('month', 60).then(() => run.startOver());
    const givenUp = assert.rejects((await act.delay()).result(), /this test has ended/);
    await new Promise((go) => setTimeout(go, 1));
    const t = await testing();
    await givenUp;
    assert.deepEqual(await t.client.list(), []);
    t.close();
});
