// SPDX-License-Identifier: MIT
// Workflows with Redis and a worker of the built program. workflows.test.mjs has their
// rules. With MANY=1, the large cases have the sizes that are promised.
import assert from 'node:assert/strict';
import {spawn} from 'node:child_process';
import {once} from 'node:events';
import {existsSync, readFileSync, writeFileSync} from 'node:fs';
import path from 'node:path';
import test from 'node:test';
import {setTimeout as sleep} from 'node:timers/promises';

import {Client, startWorker, task} from '../index.js';
import {GROUPS} from '../lib/base/option_names.js';
import {deliver} from '../lib/queueing/parents.js';
import {check, drawn} from './branch_shapes.mjs';
import {libraries, Server, STINT} from './server.mjs';

const TASKS = `
import {execSync, spawnSync} from 'node:child_process';
import {appendFileSync, readFileSync} from 'node:fs';
import Module from 'node:module';
import {setTimeout as sleep} from 'node:timers/promises';
import {task} from '${new URL('../index.js', import.meta.url)}';
import '${new URL('branch_shapes.mjs', import.meta.url)}';

function note(file, what) {
    appendFileSync(file, what + ' ');
    return readFileSync(file, 'utf8').split(' ').filter((one) => one === what).length;
}

const double = task('double', (run, x) => x * 2);
async function every(run, file) {
    const [a, big] = await Promise.all([run.step('a', () => note(file, 'a')),
                                        run.step('big', () => 'ü'.repeat(100000))]);
    await run.step('flaky', () => note(file, 'flaky') > 1 || null.x);
    await run.step('crash', () => note(file, 'crash') > 1 || process.kill(process.pid, 9));
    await run.sleep('s', 0.01);
    return [a, big.length, await run.waitFor('go'), await run.waitFor('no', {timeout: 0.01}),
            ...await Promise.all([run.map('m', double, [1, 2]), run.call('c', double, 4)])];
}
task('every', every);
task('alone', {concurrent: false}, every);
task('hangs', (run, file) => run.step('hang', () => {
    note(file, 'hangs');
    return sleep(1e6, null, {signal: run.signal});
}).catch(() => run.step('late', () => note(file, 'late'))));
task('saga', async (run, how) => {
    if (how === 'begin')
        return run.startOver((await run.waitAny(['hang', 'crash'])).name);
    return run.step('hotel', () => how === 'crash' ? process.kill(process.pid, 9)
        : sleep(1e6, null, {signal: run.signal}), how === 'crash' ? {} : {timeout: 0.2})
        .catch((err) => run.step('undo', () => err.status));
});
task('blocks', (run, throws) => run.step('convert', () => throws
    ? execSync('sleep 600') : spawnSync('sleep', ['600']).pid, {timeout: 0.5})
    .catch((err) => err.status));
task('stalls', (run, file) => spawnSync('sleep', ['3']) && note(file, 'stalled'));
task('suffers', {retry_on: [TypeError]}, (run, file, nFailures, isFinal) => run.step('get', async () => {
    const n = note(file, run.id);
    while (!readFileSync(file, 'utf8').includes('stalled'))
        await sleep(10);
    return run.isLastAttempt && n > nFailures ? 'got' : isFinal ? BigInt(0.5) : null.x;
}).catch(() => run.step('undo', () => 'undone')));
task('crashesBeside', (run) => Promise.all([run.step('a', () => sleep(1e6)),
    run.step('b', () => process.kill(process.pid, 9))]).catch((err) => err.error));
task('orders', async (run) => {
    const order = [];
    await Promise.all([
        run.step('fails', () => null.x).catch(() => order.push('failed')),
        run.step('get', () => {}).then(() => run.step('put', () => {})).then(() => order.push('put'))]);
    const first = await run.step('first', () => order);
    await run.sleep('s', 0.01);
    return [first, order];
});
task('strays', (run, strayMs, stepMs, throws) => run.step('hotel', async ({signal}) => {
    Promise.resolve(strayMs && sleep(strayMs)).then(() => { throw new Error('audit is down'); });
    if (stepMs)
        await sleep(stepMs, null, {signal});
    return throws ? null.x : 'booked';
}).then(() => run.step('car', () => sleep(100, 'rented')),
        () => run.step('undo', () => sleep(100, 'undone'))));
task('straysOnce', (run, file) => run.step('pay', () => {
    Promise.reject('try ' + note(file, 'pay'));
    return sleep(50);
}, {retry_failed: 2, retry_delay: 0}));
task('straysForGood', (run, file) => run.step('pay', ({signal}) => {
    Promise.reject(new Error('try ' + note(file, 'pay')));
    return sleep(1e6, null, {signal});
}, {timeout: 0.5}).catch((err) => err.status));
task('cutOff', async (run, file) => (await Promise.allSettled([
    run.step('pay', () => new Promise(async (resolve) => {
        note(file, globalThis.isSlotTaken ? 'blocked' : 'pay');
        globalThis.isSlotTaken = true;
        resolve(await sleep(5).then(() => { throw new RangeError('declined'); }));
    })),
    run.step('mail', () => sleep(1500, 'sent'))])).map((one) => one.value ?? String(one.reason.cause)));
task('awaitsLate', async (run) => {
    const hotel = (async () => run.step('hotel', () => null.x))();
    await run.step('flight', () => {}).then(() => run.step('seat', () => {}));
    await hotel;
});
task('straysInRace', async (run) => {
    await run.step('first', () => {});
    Promise.race([Promise.reject(new Error('audit is down'))]);
    await sleep(5000, null, {signal: run.signal});
});
task('straysBeside', async (run) => {
    Promise.reject(new Error('audit is down'));
    await run.step('hotel', ({signal}) => sleep(50, 'booked', {signal})).catch(() => {});
    await run.step('next', () => {});
});
task('relay', async (run, file) => {
    await run.step('first', async () => {
        note(file, 'begun');
        while (!readFileSync(file, 'utf8').includes('go'))
            await sleep(10);
    });
    await run.step('second', () => note(file, 'second'));
});
task('saves', (run) => Promise.race([run.waitFor('cancel'), (async () => {
    for (let i = 0; i < 20; i++)
        await run.save(await run.step('page', () => i));
    return 'done';
})()]));
task('polls', async (run, file) => {
    while (!await run.step('poll', async ({key}) => {
        note(file, key);
        await sleep(200);
        return readFileSync(file, 'utf8').includes('go');
    }));
});
task('harms', (run, how) => run.step('harm', () => how === 'crash'
    ? process.kill(process.pid, 9) : sleep(1e6), {timeout: 0.5}).catch((err) => err.status));
task('paces', async (run) => {
    for (let i = 0; i < 6; i++) {
        await run.step('send', () => i);
        await sleep(250);
    }
    await run.sleep('later', 0.01);
    return 'sent';
});
task('quotes', async (run, stepMs, timerMs, fails) => {
    const live = run.step('live', async () => await sleep(stepMs, !fails) ? 'live' : null.x);
    const price = await Promise.race([live, sleep(timerMs, 'list', {ref: false})]);
    const offered = await run.step('offer', () => price);
    await run.sleep('think', 0.01);
    return [offered, price];
});
task('loadsSlowly', (run, file) => {
    const load = Module._load;
    Module._load = (name, ...more) => {
        const end = performance.now() + 3000;
        try {
            return load(name, ...more);
        } finally {
            if (name === 'redis' && note(file, 'load') === 1)
                Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, end - performance.now());
        }
    };
    return run.call('c', double.options({group: 'loads'}), 3);
});
task('cart', async (run) => {
    const items = [];
    (async () => {
        for (;;)
            items.push(await run.waitFor('add'));
    })();
    await run.waitFor('checkout');
    return [...items];
});
const denies = task('denies', () => {
    throw Object.assign(new RangeError('no'), {response: {status: 402}});
});
task('readsCause', (run) => run.call('c', denies).catch(
    ({cause}) => [cause instanceof RangeError, cause.response.status]));
task('far', (run) => run.call('c', double.options({group: 'far'}), 3));
task('many', async (run, nSteps, nChildren) => {
    const numbers = (length) => Array.from({length}, (_, i) => i);
    const steps = await Promise.all(numbers(nSteps).map((i) => run.step('add', () => i)));
    return [steps, await run.map('m', double, numbers(nChildren))];
});
`;

const server = await new Server().start();
test.after(() => server.stop());

test('workflows through a worker', async (context) => {
    const file = (name) => path.join(server.folder, name), client = new Client(server.url);
    context.after(() => client.close());
    writeFileSync(file('tasks.mjs'), TASKS);
    server.worker('--node', file('tasks.mjs'), '--concurrency', '1');
    const end = async (id) => {
        await client.wait(id, {timeout: 500});
        return client.taskStatus(id, {output: true});
    };
    // The pause at a wait lets another branch get the answer to its save.
    const saves = await client.queueTask('saves');
    await client.wait(saves, {timeout: 30});
    assert.equal((await end(saves)).result, 'done');
    // Signals that come during a run keep their order.
    for (let i = 0; i < 40; i++) {
        const cart = await client.queueTask('cart');
        while ((await client.taskStatus(cart)).reason !== 'waits for a signal')
            await sleep(5);
        for (const name of ['add', 'add', 'add', 'checkout'])
            await client.signalTask(cart, 1, {name});
        assert.deepEqual((await end(cart)).result, [1, 1, 1]);
    }
    // The answers to a failure and to a success come together, and a replay has their order.
    for (let i = 0; i < 10; i++)
        assert.deepEqual((await end(await client.queueTask('orders'))).result,
                         [['failed', 'put'], ['failed', 'put']]);
    for (const [i, branches] of drawn(60).entries()) {
        await end(await client.queueTask('shape', [file(`shape-${i}`), branches],
                                         {retry_failed: 1, retry_delay: 0.02}));
        check(file(`shape-${i}`), branches);
    }
    for (const name of ['every', 'alone']) {
        const id = await client.queueTask(name, [file(name)], {retry_failed: 1, retry_delay: 0});
        await client.signalTask(id, {n: 1}, {name: 'go'});
        const {result, error} = await end(id);
        assert.deepEqual(result, [1, 100000, {n: 1}, null, [2, 4], 8], error);
        assert.equal(readFileSync(file(name), 'utf8'), 'a flaky flaky crash crash ');
        assert.equal(JSON.stringify(await client.taskSteps(id)),
                     JSON.stringify((await server.stintJson('task-status', id, '--output')).steps));
    }
    for (const [name, status] of [['hang', 'TIMEOUT'], ['crash', 'FAILED']]) {
        const id = await client.queueTask('saga', ['begin']);
        await client.signalTask(id, 1, {name});
        assert.equal((await end(id)).result, status);
    }
    assert.deepEqual((await end(await client.queueTask('readsCause'))).result, [true, 402]);
    // A step whose program the timeout has ended has timed out, whatever it makes of that.
    for (const throws of [true, false])
        assert.equal((await end(await client.queueTask('blocks', [throws]))).result, 'TIMEOUT');
    assert.match((await end(await client.queueTask('crashesBeside'))).result,
                 /^it or a step beside it has crashed: .*signal 9/);
    // A rejection in a step fails the run, and a retry does not repeat the step. Without retries, it
    // fails a step that is still at work.
    for (const times of [[0, 50], [0, 0], [50, 0], [0, 1300]]) {
        const strays = async (throws, options) =>
            end(await client.queueTask('strays', [...times, throws], options));
        const last = await strays(false);
        if (times[1] > 0) {
            assert.equal(last.result, 'undone');
        } else {
            assert.match(last.error, /audit is down/);
            assert.match(last.output, /step hotel has completed, but .* Is an await missing/);
        }
        assert.equal((await strays(false, {retry_failed: 1, retry_delay: 0.01})).result, 'rented');
        assert.equal((await strays(true)).result, 'undone');
    }
    assert.match((await end(await client.queueTask('straysOnce', [file('once')]))).error,
                 /step pay failed: .*try 1/);
    assert.equal(readFileSync(file('once'), 'utf8'), 'pay ');
    assert.equal((await end(await client.queueTask('straysForGood', [file('pay')]))).result, 'TIMEOUT');
    assert.equal(readFileSync(file('pay'), 'utf8'), 'pay ');
    assert.match((await end(await client.queueTask('straysInRace'))).error, /audit is down/);
    assert.match((await end(await client.queueTask('awaitsLate'))).output, /no later catch gets it/);
    // A step that it has cut off fails with it, has its retries, and harms no other.
    const cut = await client.queueTask('cutOff', [file('cut')], {retry_failed: 1, retry_delay: 0});
    assert.deepEqual((await end(cut)).result, ['RangeError: declined', 'sent']);
    assert.equal(readFileSync(file('cut'), 'utf8'), 'pay pay ');
    // One outside the steps fails the run, and no step.
    const beside = await client.queueTask('straysBeside');
    assert.match((await end(beside)).error, /audit is down/);
    assert.deepEqual((await client.taskSteps(beside)).map(({name, result}) => [name, result]),
                     [['hotel', 'booked']]);
    // Each stretch of a replay has the whole timeout.
    assert.equal((await end(await client.queueTask('paces', [], {timeout: 1}))).result, 'sent');
    // A race between a step and a timer has the same winner in a replay.
    for (const [winner, ...args] of [['list', 500, 50], ['list', 500, 50, true], ['live', 1, 3000]])
        assert.deepEqual((await end(await client.queueTask('quotes', args))).result, [winner, winner]);
    const id = await client.queueTask('hangs', [file('hangs')]);
    while (!existsSync(file('hangs')))
        await sleep(10);
    await client.stopTask(id);
    assert.equal((await end(id)).status, 'STOPPED');
    assert.deepEqual([readFileSync(file('hangs'), 'utf8'), await client.taskSteps(id)],
                     ['hangs ', []]);
    // A requeue does not overtake the stop of a child in another group.
    const far = await client.queueTask('far');
    const untilPaused = async () => {
        while (['REQUEUED', undefined].includes((await client.taskSteps(far))[0]?.status) ||
               (await client.taskStatus(far)).status === 'RUNNING')
            await sleep(10);
    };
    await untilPaused();
    await client.stopTask(far, {now: true});
    await client.requeueTask(far);
    await untilPaused();
    await deliver((await client[GROUPS]()).caller, 'main'); // as a heartbeat does sooner or later
    server.worker('--node', file('tasks.mjs'), '--group', 'far', '--concurrency', '1');
    assert.equal((await end(far)).result, 6);
    const sizes = process.env.MANY ? [9000, 10000] : [1000, 260];
    const {result, error} = await end(await client.queueTask('many', sizes, {timeout: 500}));
    assert.deepEqual(result, sizes.map((length, k) =>
        Array.from({length}, (_, i) => i * (k + 1))), error);
});

test('loading the driver for the first child is no stall', async (context) => {
    const file = path.join(server.folder, 'loads'), client = new Client(server.url);
    const worker = server.worker('--node', path.join(server.folder, 'tasks.mjs'),
                                 '--group', 'loads', '--concurrency', '2', '--processes', '1');
    context.after(() => client.close());
    const beside = await client.queueTask('hangs', [file], {group: 'loads'});
    while (!existsSync(file))
        await sleep(10);
    const {result} = await client.queueAndWait('loadsSlowly', [file], {group: 'loads'},
                                               {timeout: 100});
    assert.equal(result, 6);
    assert.match(readFileSync(file, 'utf8'), /load/);
    assert.doesNotMatch(worker.log, /event=stall|blocked the event loop/);
    await client.stopTask(beside);
});

test('a step loses no try to a stall, unless its failure is final', async (context) => {
    const file = path.join(server.folder, 'stall'), client = new Client(server.url), group = 'stall';
    server.worker('--node', path.join(server.folder, 'tasks.mjs'),
                  '--group', group, '--concurrency', '4', '--processes', '1');
    context.after(() => client.close());
    const ids = await Promise.all([[1, false], [9, false], [1, true]]
        .map((args) => client.queueTask('suffers', [file, ...args], {group})));
    const triesOf = (id) => existsSync(file) ? readFileSync(file, 'utf8').split(id).length - 1 : 0;
    while (!ids.every(triesOf))
        await sleep(10);
    await client.queueTask('stalls', [file], {group});
    await Promise.all(ids.map((id) => client.wait(id, {timeout: 100})));
    const ends = await Promise.all(ids.map((id) => client.taskStatus(id, {output: true})));
    assert.deepEqual(ends.map(({result}) => result), ['got', 'undone', 'undone']);
    assert.deepEqual(ids.map(triesOf), [2, 2, 1]);
});

test('a worker that shuts down begins no step', async (context) => {
    const file = path.join(server.folder, 'relay'), client = new Client(server.url);
    context.after(() => client.close());
    const worker = server.worker('--node', path.join(server.folder, 'tasks.mjs'),
                                 '--group', 'relay', '--concurrency', '1');
    const id = await client.queueTask('relay', [file], {group: 'relay'});
    while (!existsSync(file) || !readFileSync(file, 'utf8').includes('begun'))
        await sleep(10);
    worker.kill('SIGTERM');
    while (!worker.log.includes('TERMINATING'))
        await sleep(10);
    writeFileSync(file, 'go ', {flag: 'a'});
    while ((await client.taskStatus(id)).status === 'RUNNING')
        await sleep(10);
    assert.deepEqual([(await client.taskStatus(id)).status, readFileSync(file, 'utf8')],
                     ['QUEUED', 'begun go ']);
});

test('a step that outlasts the shutdown is stored unless it has seen the cancel', async (context) => {
    const module = path.join(server.folder, 'outlasts.mjs'), client = new Client(server.url);
    context.after(() => client.close());
    writeFileSync(module, `
        import {once} from 'node:events';
        import {writeFileSync} from 'node:fs';
        import {setTimeout as sleep} from 'node:timers/promises';
        import {task} from '${new URL('../index.js', import.meta.url)}';
        let tell;
        const cancelled = new Promise((go) => { tell = go; }).then(() => sleep(200));
        const ways = {blind: () => cancelled, polls: (run) => cancelled.then(() => run.isCancelled),
                      listens: (run) => once(run.signal, 'abort').then(tell),
                      shares: (run, signal) => once(signal, 'abort').then(() => 1),
                      saves: async (run) => { while (await run.save(1)); }};
        task('long', async (run, way) => {
            const shared = way === 'shares' && run.signal;
            await run.step('first', ({signal}) => signal.aborted);
            await run.step('a', () => writeFileSync('${module}' + way, '') ?? ways[way](run, shared));
        });`);
    const worker = server.worker('--node', module, '--group', 'outlasts', '--concurrency', '5',
                                 '--processes', '1', '--shutdown', '0.1');
    const ways = ['blind', 'polls', 'listens', 'shares', 'saves'];
    const ids = await Promise.all(ways.map((way) => client.queueTask('long', [way], {group: 'outlasts'})));
    while (!ways.every((way) => existsSync(module + way)))
        await sleep(10);
    worker.kill('SIGTERM');
    for (const id of ids) {
        while ((await client.taskStatus(id)).status === 'RUNNING')
            await sleep(10);
        assert.deepEqual((await client.taskSteps(id)).map((step) => step.name),
                         id === ids[0] ? ['first', 'a'] : ['first']);
    }
});

test('a hook sees that a shutdown is not the last attempt', async (context) => {
    const module = path.join(server.folder, 'hooked.mjs'), client = new Client(server.url);
    const file = `${module}.seen`;
    context.after(() => client.close());
    writeFileSync(module, `
        import {appendFileSync} from 'node:fs';
        import {setTimeout as sleep} from 'node:timers/promises';
        import {around, task} from '${new URL('../index.js', import.meta.url)}';
        const look = (run) => appendFileSync('${file}', run.isLastAttempt + ' ');
        around((run, next) => next().finally(() => look(run)));
        task('long', (run) => sleep(1e6, look(run), {signal: run.signal}));`);
    const worker = server.worker('--node', module, '--group', 'hooked', '--concurrency', '1',
                                 '--shutdown', '0.1');
    const id = await client.queueTask('long', [], {group: 'hooked'});
    while (!existsSync(file))
        await sleep(10);
    worker.kill('SIGTERM');
    while ((await client.taskStatus(id)).status === 'RUNNING')
        await sleep(10);
    assert.equal(readFileSync(file, 'utf8'), 'true false ');
});

for (const [how, status] of [['hang', 'TIMEOUT'], ['crash', 'FAILED']]) {
    test(`after a ${how}, workflows wait only for the steps of their neighbours`, async (context) => {
        const client = new Client(server.url), options = {group: how};
        context.after(() => client.close());
        server.worker('--node', path.join(server.folder, 'tasks.mjs'), '--group', how,
                      '--concurrency', '4', '--processes', '1', '--grace', '1');
        const files = [1, 2].map((i) => path.join(server.folder, how + i));
        const keysIn = (file) => readFileSync(file, 'utf8').match(/\w{32}/g);
        const ids = await Promise.all(files.map((file) => client.queueTask('polls', [file], options)));
        while (!files.every(existsSync))
            await sleep(10);
        const {result} = await client.queueAndWait('harms', [how], options, {timeout: 60});
        assert.equal(result, status);
        // Both go on, and a plain task joins them. Neither keeps the only process to itself.
        for (const file of files) {
            for (const due = keysIn(file).length + 4; keysIn(file).length < due;)
                await sleep(10);
        }
        assert.equal((await client.queueAndWait('double', [1], options, {timeout: 60})).result, 2);
        for (const [i, file] of files.entries()) {
            writeFileSync(file, 'go ', {flag: 'a'});
            await client.wait(ids[i], {timeout: 60});
            const {status: end, runs} = await client.taskStatus(ids[i], {runs: true});
            assert.equal(end, 'COMPLETED');
            assert.ok(runs.filter((run) => run.status === 'CONTINUED').length <= 2);
            assert.ok(keysIn(file).length - new Set(keysIn(file)).size <= Number(how === 'crash'));
        }
    });
}

test('steps that hang leave the only slot of an application to their undo', async (context) => {
    const hanging = [], options = {group: 'hanging'};
    task('hangsInGuest', (run) => run.step('pay', () => new Promise((go) => hanging.push(go)),
        {timeout: 0.05}).catch((err) => run.step('undo', () => err.status)));
    task('lonely', {concurrent: false}, () => 'alone');
    const worker = await startWorker({url: server.url, program: STINT, grace: 1, ...options});
    const client = new Client(server.url);
    context.after(() => Promise.all([worker.close(), client.close()]));
    const result = async (name) => (await client.queueAndWait(name, [], options, {timeout: 60})).result;
    assert.deepEqual([await result('hangsInGuest'), await result('hangsInGuest'), await result('lonely')],
                     ['TIMEOUT', 'TIMEOUT', 'alone']);
    assert.equal(hanging.length, 2);
    hanging.forEach((go) => go()); // The worker drops their answers.
    assert.equal(await result('lonely'), 'alone');
});

test('a step that blocks an application leaves its undo to another worker', {timeout: 60000}, async (context) => {
    task('blocksGuest', (run) => run.step('pay', () => {
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 5000);
    }, {timeout: 0.05}).catch(() => run.step('undo', () => {})));
    const client = new Client(server.url);
    await client.queueTask('blocksGuest', [], {group: 'blocked', id: 'blocked'});
    const worker = await startWorker({url: server.url, program: STINT, grace: 0.2, group: 'blocked'});
    context.after(() => Promise.allSettled([worker.close(), client.close()]));
    await assert.rejects(worker.closed, /all slots are lost/);
    assert.equal((await client.taskStatus('blocked', {group: 'blocked'})).status, 'QUEUED');
});

test('a step whose program a stop has ended within an application is not stored', async (context) => {
    let program;
    task('converts', (run) => run.step('a', () => once(program = spawn('/bin/sleep', ['600'], {env: {}}), 'exit')));
    const options = {group: 'converts'}, client = new Client(server.url);
    const worker = await startWorker({url: server.url, program: STINT, ...options});
    context.after(() => Promise.all([worker.close(), client.close()]));
    const id = await client.queueTask('converts', [], options);
    while (program === undefined)
        await sleep(10);
    await client.stopTask(id);
    await client.wait(id, {timeout: 60});
    assert.deepEqual(await client.taskSteps(id), []);
});

test('a worker inside the application queues in its own Redis', async (context) => {
    const half = task('half', {group: 'guest'}, (run, x) => x / 2);
    task('calls', (run) => run.call('c', half, 3));
    task('leaves', (run) => Promise.race([run.call('c', 'nobody'), run.sleep('t', 0.01)]));
    const worker = await startWorker({url: server.url, group: 'guest', program: STINT});
    const client = new Client(server.url);
    context.after(() => Promise.all([worker.close(), client.close()]));
    const {result} = await client.queueAndWait('calls', [], {group: 'guest'}, {timeout: 100});
    assert.equal(result, 1.5);
    // The application also gets the warnings of a workflow.
    const warned = [], note = ({message}) => warned.push(message);
    process.on('warning', note);
    context.after(() => process.off('warning', note));
    await client.queueAndWait('leaves', [], {group: 'guest'}, {timeout: 100});
    assert.match(warned.join(), /leaves: the function has ended while step c is open/);
});
