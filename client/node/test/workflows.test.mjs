// SPDX-License-Identifier: MIT
// Workflows within testing(). The tests in client/python/tests have the same cases, and
// workflow_worker.test.mjs those that need a real worker.
import assert from 'node:assert/strict';
import {execFile} from 'node:child_process';
import {once} from 'node:events';
import {readFile} from 'node:fs/promises';
import {createServer} from 'node:http';
import test from 'node:test';
import {setTimeout as sleep} from 'node:timers/promises';
import {fileURLToPath} from 'node:url';
import {promisify} from 'node:util';

import required from '../index.cjs';
import {around, ChildFailed, Client, NoRetry, onQueue, Refused, Retry, StepFailed, StintError,
        task, testing} from '../index.js';
import {Groups} from '../lib/connection/routing.js';
import {Journal, Trouble} from '../lib/workflows/journal/journal.js';

const DAY = {'~standard': {validate: (value) =>
    value instanceof Date ? {value} : {issues: [{message: 'is no Date'}]}}};
const done = []; // what steps and children have done
const broken = new Set(); // the items for which `twice` fails
let t, body, startMs;

const note = (what) => done.push(what) && what;
const passed = () => (t.now - startMs) / 1000;

function fail() {
    throw new RangeError(note('boom'));
}

function twice(x) {
    if (broken.has(note(x)))
        throw new RangeError(`not ${x}`);
    return x + x;
}

const flow = task('flow', {retry_delay: 10}, (run) => body(run));
const picky = task('picky', {retry_failed: 5, retry_on: TypeError}, (run) => body(run));
const double = task('double', (run, x) => twice(x));
const nextDay = task('nextDay', {schema: DAY, result: DAY}, (run, day) =>
    new Date(day.getTime() + 86400000));
const nested = task('nested', async (run, x) => {
    await run.step('first', () => note('first'));
    return run.step('second', () => twice(x));
});

function queue(fn, options = {}) {
    [body, startMs] = [fn, t.now];
    return flow.options(options).delay();
}

const resultOf = async (fn, options) => (await queue(fn, options)).result();
const failureOf = (job) => job.result().then(() => assert.fail('it completed'), (err) => err);
const stepsOf = async (job, ...keys) => (await t.client.taskSteps(job.id)).map((step) =>
    keys.map((key) => step[key]).join(' '));
const childrenOf = async (job) => (await t.client.taskSteps(job.id))
    .flatMap((step) => step.children).map((ref) => ref.split('/')[1]);
const runsOf = async (job) => (await job.status({runs: true})).runs.reverse();
const outputOf = async (job) => (await runsOf(job)).map((run) => run.output ?? '').join('');

function scenario(name, fn) {
    test(name, async (context) => {
        t = await testing();
        done.length = 0;
        broken.clear();
        await fn(context).finally(t.close);
    });
}

async function fulfil(run) {
    const paid = await run.step('charge', () => new Date(note(0)), {result: DAY});
    await run.sleep('cooling-off', 3600);
    if (!await run.waitFor('approval', {timeout: 86400}))
        return run.step('refund', () => paid.getUTCFullYear());
    const days = await run.map('labels', nextDay, [paid, new Date(86400000)]);
    return (await run.call('ship', nextDay.options({group: 'warehouse'}), days[1])).getUTCDate();
}

// ---- Steps ------------------------------------------------------------------

scenario('an approved order is shipped, and another is refunded', async () => {
    const job = await queue(fulfil);
    await t.advance(7200);
    assert.equal(await t.client.signalTask(job.id, true, {name: 'approval'}), 'WOKEN');
    assert.equal(await job.result(), 4);
    assert.deepEqual(done, [0]);
    assert.deepEqual(await stepsOf(job, 'name', 'kind', 'duration'), [
        'charge step 0', 'cooling-off sleep 3600', 'approval signal 3600', 'labels call 0',
        'ship call 0']);
    assert.equal((await childrenOf(job)).length, 3);
    assert.deepEqual(await new required.Client().taskSteps(job.id),
                     await t.client.taskSteps(job.id));
    const other = await queue(fulfil);
    assert.equal(await other.result(), 1970);
    assert.equal(passed(), 3600 + 86400);
    assert.equal((await stepsOf(other, 'timed_out'))[2], 'true');
});

scenario('with encryption', async () => {
    process.env.STINT_KEY_FILE =
        fileURLToPath(new URL('../../../tests/vectors/seal.keys', import.meta.url));
    const job = await queue(fulfil);
    try {
        await t.client.signalTask(job.id, 'yes', {name: 'approval'});
        assert.equal(await job.result(), 4);
        assert.equal((await stepsOf(job, 'result'))[2], 'yes');
    } finally {
        delete process.env.STINT_KEY_FILE;
    }
    for (const {kind, result, locked} of await t.client.taskSteps(job.id))
        assert.deepEqual([result, Boolean(locked)], [null, kind !== 'sleep']);
});

scenario('a month takes a moment, and names are counted', async () => {
    const job = await queue(async (run) => {
        for (let day = 0; day < 30; day++) {
            await run.step('day', () => note(day));
            await run.sleep('night', day % 2 ? 86400 : new Date(+t.now + 86400000));
        }
    });
    await job.result();
    assert.deepEqual([done.length, new Set(done).size, passed()], [30, 30, 30 * 86400]);
    assert.deepEqual((await stepsOf(job, 'name')).slice(0, 3), ['day', 'night', 'day#2']);
});

scenario('a value is the same the first time and in a replay', async () => {
    await resultOf(async (run) => {
        note(await run.step('a', () => ({at: new Date(0), big: 2n ** 60n, no: undefined})));
        note(await run.step('b', () => {}));
        await run.sleep('s', 1);
    });
    const a = {at: '1970-01-01T00:00:00.000Z', big: 2n ** 60n};
    assert.deepEqual(done, [a, null, a, null]);
});

scenario('names that differ in each run are warned of', async () => {
    const job = await queue(async (run) => {
        for (let i = 0; i < 3; i++)
            await run.map('same', double, [1]);
        if (passed() < 5)
            await run.sleep(`s${passed()}`, 1);
    });
    await job.result();
    assert.equal((await outputOf(job)).match(
        /differ from run to run\? Does the handler read the clock/g).length, 2);
});

scenario('each step has its retries and a stable key', async () => {
    const job = await queue(async (run) => {
        for (let i = 0; i < 3; i++)
            await run.step('s', ({key}) => done.includes(key) ? note(key) : note(key).no.no)
                .catch(() => note('caught'));
    }, {retry_failed: 1});
    await job.result();
    assert.deepEqual([done.length, new Set(done).size], [6, 3]);
    assert.deepEqual(await stepsOf(job, 'attempts'), ['2', '2', '2']);
    assert.match((await runsOf(job))[0].error, /^TypeError: /);
});

scenario('Retry, NoRetry and retry_on count', async () => {
    const job = await queue((run) => run.step('s', () => {
        throw done.push(0) === 1 ? new Retry({after: 7}) : new NoRetry('hopeless');
    }), {retry_failed: 5});
    assert.deepEqual([(await failureOf(job)).error, passed()], ['step s failed: hopeless', 7]);
    body = (run) => run.step('s', fail);
    await failureOf(await picky.delay());
    assert.deepEqual(done, [0, 0, 'boom']);
});

scenario('a failure is stored, and can be undone', async () => {
    const job = await queue((run) => run.step('book', fail).catch(async (err) => {
        note([err instanceof StepFailed, err.step, err.error, err.errorClass]);
        await run.step('undo', () => note('undo'));
        await run.sleep('s', 1);
        throw err;
    }), {retry_failed: 1});
    assert.equal((await failureOf(job)).error, 'step book failed: RangeError: boom');
    assert.equal((await job.status({output: true})).error_class, 'RangeError');
    const seen = [true, 'book', 'RangeError: boom', 'RangeError'];
    assert.deepEqual(done, ['boom', 'boom', seen, 'undo', seen]);
});

scenario('a requeue goes on, or repeats from a step', async () => {
    broken.add('b');
    const job = await queue(async (run) => {
        for (const name of 'abc')
            await run.step(name, () => twice(name));
    });
    await failureOf(job);
    broken.clear();
    for (const options of [{}, {fromStep: 'b'}, {reset: true}]) {
        await t.client.requeueTask(job.id, options);
        await job.result();
    }
    assert.equal(done.join(''), 'abbcbcabc');
    for (const fromStep of ['z', ''])
        await assert.rejects(t.client.requeueTask(job.id, {fromStep}), StintError);
});

scenario('a requeue warns of a failure that it keeps', async (context) => {
    const job = await queue(async (run) => {
        await run.step('car', () => note('car'));
        await run.step('book', fail).finally(() => run.step('undo', () => note('undo')));
    });
    await failureOf(job);
    const {mock} = context.mock.method(process, 'emitWarning', () => {});
    await t.client.requeueTask(job.id);
    assert.match(mock.calls[0].arguments[0], /keeps the failure of step book/);
    await failureOf(job);
    await t.client.requeueTask(job.id, {fromStep: 'book'});
    assert.match(mock.calls[1].arguments[0], /the failure of book may have undone/);
});

scenario('a try that passes an undo by warns', async () => {
    const job = await queue(async (run) => {
        await run.step('charge', () => note('charge'));
        try {
            if (!done.includes('refund'))
                fail();
            await run.step('ship', () => note('ship'));
        } catch (err) {
            await run.step('refund', () => note('refund'));
            throw err;
        }
    }, {retry_failed: 1});
    await job.result();
    assert.match(await outputOf(job), /step ship begins, although .* not come to step refund/);
});

scenario('a try does not warn of a step that another branch comes to', async () => {
    const job = await queue(async (run) => {
        const other = (async () => {
            for (const name of ['b1', 'b2', 'b3'])
                await run.step(name, () => note(name));
        })();
        await run.step('a1', () => note('a1'));
        if (run.attempt === 1)
            await other.then(() => fail());
        await Promise.all([run.step('a2', () => note('a2')), other]);
    }, {retry_failed: 1});
    await job.result();
    assert.doesNotMatch(await outputOf(job), /has not come to/);
});

scenario('a reset of many leaves the children to their workflows', async () => {
    broken.add('c');
    const job = await queue((run) => run.call('c', double, 'c'));
    await failureOf(job);
    assert.equal((await t.client.act('requeue', {status: 'FAILED'}, {reset: true})).done, 1);
});

scenario('fromStep stops the children of later steps', async () => {
    broken.add('c');
    const job = await queue(async (run) => {
        await run.step('first', () => note('first'));
        const later = double.options({start_time: '+1h'});
        await Promise.all([run.call('kept', later, 'a'), run.call('again', later, 'b')].concat(
            run.sleep('nap', 1).then(() => run.step('check', () => twice('c')))));
    });
    await failureOf(job);
    broken.clear();
    await t.client.requeueTask(job.id, {fromStep: 'again'});
    await job.result();
    assert.deepEqual(done.sort(), ['a', 'b', 'c', 'c', 'first']);
});

scenario('signals have names, and early ones are kept', async (context) => {
    const job = await queue(async (run) => {
        const got = [];
        for (const name of 'abaa')
            got.push(await run.waitFor(name, {timeout: 60}));
        return got;
    });
    await t.client.signalTask(job.id, 0, {name: 'b'});
    await t.run();
    const {mock} = context.mock.method(process, 'emitWarning', () => {});
    assert.equal(await t.client.signalTask(job.id, 9), 'KEPT');
    assert.match(mock.calls[0].arguments[0], /with the name a/);
    for (const data of [1, [2]])
        await t.client.signalTask(job.id, data, {name: 'a'});
    assert.deepEqual(await job.result(), [1, 0, [2], null]);
});

scenario('mistakes fail the task without a retry', async () => {
    for (const [fn, text] of [
        [(run) => passed() ? run.waitFor('x') : run.sleep('x', 1), /stored by run.sleep, and/],
        [(run) => run.step('a#', () => 1), /name of a step/],
        [(run) => run.step('ü'.repeat(51), () => 1), /name of a step/],
        [(run) => run.step('a', Promise.resolve()), /needs a function/],
        [(run) => run.step('a', function* () { yield 1; }), /is a generator/],
        [(run) => run.step('a', () => (function* () { yield 1; })()).then(() => 1), /a Generator.*within the step/],
        [(run) => run.step('a', () => [1].map(async (n) => n)).then(() => 1), /a Promise.*within the step/],
        [(run) => run.step('a', () => ({sent: Promise.resolve()})).then(() => 1), /a Promise.*within the step/],
        [(run) => run.step('a', (n) => n, 42), /=> fn\(argument\)/],
        [(run) => run.step('a', () => new Set()), /holds a Set/],
        [(run) => run.step('a', () => 1, {result: DAY}), /is no Date/],
        [(run) => run.step('a', () => ''.padEnd(2 ** 26)), /67108864 bytes\. Keep it in your own storage/],
        [(run) => run.step('a', async () => run.sleep('b', await 1)), /inside step a/],
        [(run) => run.sleep('a', '1 hour'), /must be seconds/],
        [(run) => run.waitFor('a', 60), /as an object/],
        [(run) => run.call('a', twice, 1), /use run.step/],
        [(run) => run.call('a', nextDay, 1), /is no Date/],
        [(run) => run.call('a', double.options({id: 'i'}), 1), /gets its id/],
        [(run) => run.call('a', double.options({repeats: 0}), 1), /without end/],
        [(run) => run.map('a', double, Array(50001)), /50000/]]) {
        const job = await queue(fn, {retry_failed: 3});
        assert.match((await failureOf(job)).error, text);
        assert.equal((await job.status()).times_failed, 1, String(text));
    }
});

scenario('a cancelled run begins no step', async () => {
    const job = await queue((run) => run.step('a', () => t.client.stopTask(run.id))
        .finally(() => run.step('b', () => note('b'))));
    assert.equal((await failureOf(job)).status, 'STOPPED');
    assert.deepEqual([done, await stepsOf(job, 'name', 'status')], [[], ['a COMPLETED']]);
});

scenario('hooks see a pause as a return, and a failure as itself', async () => {
    const remove = around((run, next) => next().then(() => void note('returned'), (err) => {
        note(err.name);
        throw err;
    }));
    await failureOf(await queue((run) => run.sleep('s', 1).then(() => run.step('a', fail)),
                                {retry_failed: 1})).finally(remove);
    assert.deepEqual(done, ['returned', 'boom', 'RangeError', 'boom', 'StepFailed']);
});

scenario('a hook cannot have steps', async () => {
    for (const hook of [(run) => run.sleep('h', 1),
                        (run, next) => next().then(() => run.step('h', () => 1))]) {
        const remove = around(hook);
        const {error} = await failureOf(await queue((run) => run.sleep('s', 1))).finally(remove);
        assert.match(error, /cannot have steps/);
    }
});

scenario('neither catch nor finally sees a pause', async () => {
    const job = await queue(async (run) => {
        try {
            await run.sleep('s', 5);
            note('woke');
        } catch {
            note('caught');
        } finally {
            note('finally');
        }
    });
    await job.result();
    assert.deepEqual([done, await outputOf(job)], [['woke', 'finally'], '']);
});

// ---- Steps at once ----------------------------------------------------------

scenario('other branches go on until they wait', async () => {
    const branch = async (run) => {
        await run.step('a', () => sleep(10));
        await Promise.all([run.step('b', () => note('b'))]);
        return run.call('c', double, 1);
    };
    const job = await queue((run) =>
        Promise.all([run.sleep('s', 60), branch(run), run.call('d', double, 2)]));
    await t.run();
    assert.deepEqual(done.sort(), [1, 2, 'b']);
    assert.deepEqual(await job.result(), [null, 2, 4]);
    assert.deepEqual([done.length, passed(), await outputOf(job)], [3, 60, '']);
});

scenario('a step under way is stored although another fails', async () => {
    for (const retries of [0, 1]) {
        done.length = 0;
        const job = await queue((run) => Promise.all([
            run.step('a', fail), run.step('b', () => sleep(10).then(() => note('slow'))),
            run.waitFor('never')]), {retry_failed: retries});
        assert.match((await failureOf(job)).error, /step a failed/);
        assert.equal(done.filter((one) => one === 'slow').length, 1);
        assert.ok((await stepsOf(job, 'name', 'status')).includes('b COMPLETED'));
    }
});

scenario('waits at once pass their time together', async () => {
    const job = await queue((run) =>
        Promise.all([run.waitFor('a', {timeout: 9}), run.sleep('b', 9)]));
    await job.result();
    assert.equal(passed(), 9);
    assert.equal(await outputOf(job), '');
});

scenario('a workflow ends without a wait that it has left', async () => {
    broken.add(1);
    const job = await queue((run) => Promise.all([run.call('a', double, 1), run.waitFor('ok')])
        .catch(() => run.step('undo', () => 'undone')));
    assert.deepEqual([await job.result(), passed()], ['undone', 0]);
    assert.match(await outputOf(job), /step ok waits, and ends without it. Is an await missing/);
});

scenario('the pause waits for a branch that reads a file or imports a module', async () => {
    await queue((run) => Promise.all([run.waitFor('w'), (async () => {
        await readFile(new URL(import.meta.url));
        await import('./driver.mjs?again');
        await run.step('ask', () => note('ask'));
    })()]));
    await t.run();
    assert.deepEqual(done, ['ask']);
});

scenario('the pause waits for a branch that awaits a timer, a server or a program', async () => {
    const server = createServer((_, response) => setTimeout(() => response.end('hello'), 100));
    await once(server.listen(0, '127.0.0.1').unref(), 'listening');
    const get = async () => (await fetch(`http://127.0.0.1:${server.address().port}`)).text();
    // The second request finds an open connection.
    for (const outside of [() => sleep(30), () => new Promise((go) => setTimeout(go, 30)), get, get,
                           () => promisify(execFile)('sleep', ['0.05'])]) {
        const ask = (run) => outside().then(() => run.step('ask', () => note('ask')));
        for (const fn of [(run) => Promise.all([run.waitFor('w'), ask(run)]),
                          (run) => Promise.all([ask(run), run.waitFor('w')])]) {
            done.length = 0;
            const job = await queue(fn);
            await t.run();
            assert.deepEqual([done, await outputOf(job)], [['ask'], ''], String(outside));
        }
    }
    server.close();
    server.closeAllConnections();
});

scenario('the pause waits for no service, and not until the timeout', async () => {
    const timers = [];
    let job = await queue(async (run) => {
        timers.push(setInterval(() => {}, 10), setTimeout(note, 60000, 'long'));
        await run.step('a', () => void timers.push(setTimeout(note, 4000, 'of a step')));
        await run.waitFor('w');
    });
    await t.run();
    assert.deepEqual([done, await outputOf(job)], [[], '']);
    job = await queue((run) => {
        timers.push(setTimeout(note, 4000, 'late'));
        return run.waitFor('w');
    }, {timeout: 1});
    await t.run();
    timers.forEach(clearTimeout);
    assert.match(await outputOf(job), /pauses although .* outside a step/);
});

scenario('a step that has failed may be awaited later, but not never', async () => {
    broken.add(1);
    const late = async (run) => {
        const [a, b] = [run.call('a', double, 1), run.step('b', fail)];
        await run.sleep('s', 5);
        try {
            return [await a, await b];
        } catch {
            return run.step('undo', () => 'undone');
        }
    };
    assert.equal(await resultOf(late), 'undone');
    const job = await queue(async (run) => void run.step('a', fail));
    assert.match((await failureOf(job)).error, /step a failed/);
});

scenario('a branch that awaits something outside a step is warned of', async (context) => {
    const {mock} = context.mock.method(process.stderr, 'write', () => true);
    for (const late of [(run) => run.step('late', () => 1), () => 'returns']) {
        let open;
        const gate = new Promise((resolve) => { open = resolve; });
        await queue((run) => Promise.race([run.waitFor('w'), gate.then(() => late(run))]));
        await t.run();
        open();
        await sleep(0);
    }
    assert.deepEqual(mock.calls.map((call) =>
        /paused at step w.*outside a step/.test(call.arguments[0])), [true, true]);
});

scenario('a requeue repeats the failures beside other steps, but no undone one', async () => {
    const chain = (run) => run.step('b', () => sleep(10)).then(() => run.step('charge', () => 7));
    for (const [fn, outcome] of [
        [(run) => Promise.all([run.step('a', () => twice(1)), chain(run),
                               run.step('c', () => twice(2))]), [2, 7, 4]],
        [(run) => Promise.all([run.call('a', double, 1), chain(run), run.call('c', double, 2)]),
         [2, 7, 4]],
        [(run) => run.step('a', () => twice(1)).finally(() => chain(run)), 'FAILED']]) {
        broken.add(1).add(2);
        const job = await queue(fn);
        await failureOf(job);
        broken.clear();
        await t.client.requeueTask(job.id);
        assert.deepEqual(await job.result().catch((err) => err.status), outcome);
    }
});

scenario('a race of steps keeps its winner', async () => {
    await resultOf(async (run) => {
        let open;
        const gate = new Promise((resolve) => { open = resolve; });
        const chain = () => run.step('first', () => 1).then(() => run.step('next', () => 'fast'));
        note(await Promise.race([run.step('slow', () => gate), chain()]));
        open('slow');
        await run.sleep('s', 1);
    });
    assert.deepEqual(done, ['fast', 'fast']);
});

scenario('a child holds up no other branch', async () => {
    await resultOf((run) => Promise.all([
        run.call('late', double.options({start_time: '+1d'}), 'x'), run.sleep('s', 60),
        run.call('soon', double.options({start_time: '+10s'}), 'x'),
    ].map((wait, i) => wait.then(() => run.step(`after${i}`, () => note(passed()))))));
    assert.deepEqual(done, ['x', 10, 60, 'x', 86400]);
});

// ---- Children ---------------------------------------------------------------

scenario('a child is a function, a name or an object', async () => {
    assert.deepEqual(await resultOf(async (run) => [
        await run.call('a', double.options({priority: 1}), 1), await run.call('a', 'double', 2),
        await run.map('none', double, []),
        await run.map('a', {function: 'double', group: 'g'}, 'ab'),
        await run.call('a', double.options({discard_results: true}), 3),
        await run.call('a', nested, 4)]), [2, 4, [], ['aa', 'bb'], null, 8]);
    assert.deepEqual(done, [1, 2, 'a', 'b', 3, 'first', 4]);
});

scenario('a map reads its children once', async (context) => {
    const {mock} = context.mock.method(Groups.prototype, 'look');
    const job = await queue((run) => run.map('m', double, [1, 2]));
    assert.deepEqual(await job.result(), [2, 4]);
    const [child] = await childrenOf(job), looks = mock.calls.map((call) => call.arguments);
    assert.deepEqual(looks.flatMap(([, ids, detail]) => ids.includes(child) ? [detail] : []), ['outcomes']);
});

scenario('a map fails when all have ended, and every replay sees it', async () => {
    const seen = [];
    broken.add(2).add(4);
    const job = await queue(async (run) => {
        await run.map('m', double, [1, 2, 3, 4]).catch((err) => seen.push([
            err instanceof ChildFailed, err.results, err.failures.map(({index}) => index),
            err.status, err.error, err.errorClass, err.message, err.id]));
        await run.sleep('s', 1);
    });
    await job.result();
    const id = (await childrenOf(job))[1];
    assert.deepEqual(seen, Array(2).fill([
        true, [2, null, 6, null], [1, 3], 'FAILED', 'RangeError: not 2', 'RangeError',
        `step m failed: 2 of 4 tasks did not complete; task ${id} is FAILED: RangeError: not 2`,
        id]));
});

scenario('a child that is stopped or deleted throws', async () => {
    for (const [change, status] of [['stopTask', 'STOPPED'], ['deleteTask', 'GONE']]) {
        const job = await queue((run) => run.call('c', double.options({start_time: '+1h'}), 1)
            .catch((err) => err.status));
        await t.run();
        await t.client[change](...await childrenOf(job));
        assert.equal(await job.result(), status);
    }
});

scenario('a requeue queues a deleted child anew', async () => {
    const job = await queue((run) => run.map('m', double.options({start_time: '+1h'}), [1, 2, 3]));
    await t.run();
    await t.client.deleteTask((await childrenOf(job))[1]);
    assert.match((await failureOf(job)).error, /GONE/);
    await t.client.requeueTask(job.id);
    assert.deepEqual([await job.result(), done.sort()], [[2, 4, 6], [1, 2, 3]]);
});

scenario('stopping reaches all children but detached ones', async () => {
    const later = double.options({start_time: '+1h', group: 'other'});
    const job = await queue((run) => Promise.all([
        run.call('a', later, 1), run.call('b', later.options({detached: true}), 2)]));
    await t.run();
    await job.stop();
    await t.advance(7200);
    assert.deepEqual(done, [2]);
});

scenario('a requeue waits for a child that is being stopped', async () => {
    const job = await queue(async (run) => {
        if (run.args.length === 0)
            return run.call('c', flow, true);
        if (done.push('run') === 1) {
            await t.client.stopTask(job.id, {now: true});
            await t.client.requeueTask(job.id);
            await t.run(); // the workflow runs while this run goes on
        }
        return done.length;
    });
    assert.equal(await job.result(), 2);
});

scenario('a requeue finds children whose ids are not stored', async (context) => {
    const {ask} = Journal.prototype;
    context.mock.method(Journal.prototype, 'ask', async function (op, ...more) {
        if (op === 'part' && done.push('part') === 1) {
            await job.stop();
            this.check();
        }
        return ask.call(this, op, ...more);
    });
    const job = await queue((run) => run.map('m', double, [1, 2]));
    assert.equal((await failureOf(job)).status, 'STOPPED');
    await t.client.requeueTask(job.id);
    assert.deepEqual(await job.result(), [2, 4]);
});

scenario('children are queued once if a run ends halfway', async (context) => {
    const {ask} = Journal.prototype, failures = [new Trouble(new Error('lost'))];
    context.mock.method(Journal.prototype, 'ask', function (op, ...more) {
        return op === 'part' && failures.length > 0 ? Promise.reject(failures.pop())
                                                    : ask.call(this, op, ...more);
    });
    assert.deepEqual(await resultOf((run) => run.map('m', double.options({result_ttl: 0}), [1, 2]),
                                    {retry_failed: 1, retry_delay: 86400}), [2, 4]);
    assert.deepEqual([done, failures], [[1, 2], []]);
});

scenario('a Redis that is away or full costs no attempt', async (context) => {
    const job = await queue((run) => run.call('c', double, 1));
    const codes = ['UNREACHABLE', 'OOM'];
    context.mock.method(Client.prototype, 'queueTasks',
                        () => Promise.reject(new StintError(codes.pop(), 'away')), {times: 2});
    assert.equal(await job.result(), 2);
    assert.match(await outputOf(job), /will be tried again: away/);
});

scenario('a wait does not hold up a call that is tried again', async (context) => {
    await queue((run) => Promise.all([run.call('c', double, 1), run.waitFor('w')]));
    context.mock.method(Client.prototype, 'queueTasks',
                        () => Promise.reject(new StintError('UNREACHABLE', 'away')), {times: 1});
    await t.run();
    assert.deepEqual(done, [1]);
});

scenario('a map that is refused midway waits for what it has queued', async (context) => {
    const job = await queue((run) => run.map('m', double.options({start_time: '+1h'}), [1, 2, 3])
        .catch((err) => {
            note([err.results, err.failures.map(({index}) => index), err.status]);
            throw err;
        }));
    const {queueTasks} = Client.prototype;
    const {mock} = context.mock.method(Client.prototype, 'queueTasks', async function (tasks) {
        await queueTasks.call(this, tasks.slice(0, -1));
        throw new Refused('INVALID', {limits: 'too many wait'});
    });
    assert.match((await failureOf(job)).error, /too many wait/);
    assert.deepEqual(done.slice(2), [[[2, 4, null], [2], 'REFUSED']]);
    assert.equal((await childrenOf(job)).length, 2);
    mock.restore();
    await t.client.requeueTask(job.id);
    assert.deepEqual([await job.result(), done.slice(3)], [[2, 4, 6], [3]]);
});

scenario('unique children share a task', async () => {
    const once = double.options({unique: true, start_time: '+1m'});
    await once.delay(1);
    assert.deepEqual(await resultOf((run) => run.map('m', once, [1, 2, 2])), [2, 4, 4]);
    assert.deepEqual(done.sort(), [1, 2]);
    const job = await queue((run) => run.call('c', double.options({unique: 'k'}), 1),
                            {unique: 'k'});
    assert.match((await failureOf(job)).error, /wait for itself/);
});

scenario('a customer follows its work', async () => {
    const many = Array.from({length: 15}, (_, i) => `t${i}`);
    const job = await queue(async (run) => [
        await run.call('a', double, 1),
        await run.call('b', double.options({priority: 0, tags: many}), 2),
        await run.call('c', double.options({detached: true}), 3),
    ], {priority: 7, tags: ['acme', 'import']});
    await job.result();
    const children = await Promise.all((await childrenOf(job)).map((id) => t.client.taskStatus(id)));
    assert.deepEqual(children.slice(0, 2).map(({priority = 0, tags}) => [priority, tags]),
                     [[7, ['acme', 'import']], [0, [...many, 'acme']]]);
    await t.client.deleteTask(job.id);
    assert.deepEqual((await t.client.list()).map(({id}) => id), [children[2].id]);
});

scenario('a hook adds tags and limits', async () => {
    const names = ['b', 'a'], call = double.options({tags: ['own'], limits: ['api']}), found = [];
    const remove = onQueue(({add}) => {
        const name = names.pop();
        if (name)
            add({tags: [name], limits: [`tenant/${name}`, 'api/other']});
    });
    for (let i = 0; i < 3; i++)
        found.push(await (await call.delay(1)).status());
    remove();
    assert.deepEqual(found.map(({tags, limits}) => [tags, limits]), [
        [['own', 'a'], ['api', 'tenant/a']], [['own', 'b'], ['api', 'tenant/b']], [['own'], ['api']]]);
});

scenario('result() inside a task warns once', async (context) => {
    const {mock} = context.mock.method(process.stderr, 'write', () => true);
    await resultOf(async () => {
        for (const i of [1, 2])
            await (await double.delay(i)).result();
    });
    assert.deepEqual(mock.calls.map((call) => /run\.call/.test(call.arguments[0])), [true]);
});

test('a direct call runs steps and children inline, and cannot wait', async () => {
    body = async (run) => {
        await assert.rejects(run.step('f', fail), StepFailed);
        await assert.rejects(run.call('c', nextDay, 1), ChildFailed);
        return [await run.step('a', ({key}) => [new Date(0), key.length]),
                await run.map('m', nextDay, [new Date(0)]), await run.call('c', nested, 5)];
    };
    assert.deepEqual(await flow.direct(),
                     [['1970-01-01T00:00:00.000Z', 32], [new Date(86400000)], 10]);
    body = fulfil;
    await assert.rejects(flow.direct(), /cooling-off cannot sleep/);
});
