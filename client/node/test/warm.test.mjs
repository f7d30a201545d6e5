// SPDX-License-Identifier: MIT
// keep_warm with Redis and workers of the built program. warm_modes.cjs plays the tests of branches warm.
import assert from 'node:assert/strict';
import {once} from 'node:events';
import {existsSync, readFileSync, writeFileSync} from 'node:fs';
import path from 'node:path';
import test from 'node:test';
import {setTimeout as sleep} from 'node:timers/promises';

import {Client, task} from '../index.js';
import {WARM_MAX} from '../lib/base/generated.js';
import {Suspended} from '../lib/worker/suspended.js';
import {check, drawn} from './branch_shapes.mjs';
import {Server} from './server.mjs';

const TASKS = `
import {appendFileSync} from 'node:fs';
import {setTimeout as sleep} from 'node:timers/promises';
import {around, session, task} from '${new URL('../index.js', import.meta.url)}';
import {WarmCopy} from '${new URL('../lib/workflows/warm.js', import.meta.url)}';
import '${new URL('branch_shapes.mjs', import.meta.url)}';

const {WARM} = process.env, keepWarm = WARM ? 600 : 0, {fits} = WarmCopy.prototype;
if (WARM === 'turns')
    WarmCopy.prototype.fits = async function (...given) { return await fits.apply(this, given) && Math.random() < 0.8; };
const note = (run, what) => appendFileSync(new URL(run.id, import.meta.url), what + ' ') ?? what;
around((run, next) => note(run, '(') && next().catch((err) => note(run, 'error') && Promise.reject(err))
    .finally(() => note(run, ')')));

const double = task('double', (run, x) => x * 2);
async function every(run) {
    const all = [];
    for (let i = 0; i < 4; i++) {
        run.emit('round ' + i);
        all.push(await Promise.all([
            run.step('ask', () => run.emit('asks') ?? note(run, 'ask' + i), {limits: ['slow']}),
            run.sleep('nap', 0.01).then(() => run.step('big', () => 'x'.repeat(600000))).then((big) => big.length),
            run.map('m', double, [i, 9])]));
        all.push(await Promise.race([run.waitFor('never'), run.waitFor('go')]));
        run.progress(i);
        await run.save(i);
    }
    run.emit('end');
    return all;
}
task('every', {keepWarm}, every);
task('alone', {keepWarm, concurrent: false}, every);

async function twice(run, ...args) {
    try {
        await run.step('one', () => note(run, 'one'));
        run.undo('two', 'undoes');
        await run.waitFor('a');
        await run.step('two', () => note(run, 'two'));
        await run.waitFor('b');
        return args;
    } finally {
        note(run, 'finally');
    }
}
task('undoes', (run) => note(run, 'undo'));
task('twice', {keepWarm}, twice);
task('brief', {keepWarm: '0.05s'}, twice);
task('timed', {keepWarm}, (run, ms) => Promise.race([twice(run), sleep(ms, null, {ref: false}).then(() => {
    run.emit('late');
    throw new Error('too late');
})]));
task('flags', {keepWarm}, async (run) => {
    let isLate = false;
    setTimeout(() => { isLate = note(run, 'fired'); }, 1000).unref();
    await run.waitFor('a');
    return isLate;
});
task('aborts', {keepWarm}, async (run, when) => {
    const abort = new AbortController(), {signal} = abort;
    // Only the first timer is short, so that a slow replay does not meet its own.
    setTimeout(() => abort.abort(), run.task.workflow?.steps > 0 ? 1e6 : 200);
    await run.step('first', () => when === 'step' ? sleep(250) : null);
    await run.waitFor('a');
    return run.step('last', () => sleep(1, 'ok', {signal}));
});
task('dawdles', {keepWarm}, async (run) => {
    await sleep(5);
    run.progress(1);
    await run.step('slow', () => sleep(150));
    await run.waitFor('a');
});
task('counts', {keepWarm, retry_failed: 1, retry_delay: 0}, async (run) => {
    await run.step('flaky', () => run.attempt > 1 || Promise.reject(new Error('once')));
    const {attempt} = run;
    await run.waitFor('a');
    return attempt === run.attempt;
});
task('reads', {keepWarm}, async (run, isFirst) => {
    const first = isFirst && run.state;
    await run.step('saves', () => run.save(7));
    await run.waitFor('a');
    return [first, run.state];
});
const chats = session('chat', {ttl: 600});
task('turn', {keepWarm}, async (run, text) => {
    chats.store(run, [...await chats.load(run, []), text]);
    await run.waitFor('a');
    return chats.load(run);
});
task('hangs', {keepWarm, timeout: 1}, async (run) => {
    const {signal} = run;
    await run.waitFor('a');
    return run.step('hang', () => sleep(1e6, null, {signal})).catch((err) => err.status);
});
`;

const server = await new Server().start('--enable-debug-command', 'yes'), client = new Client(server.url);
const file = (name) => path.join(server.folder, name);
const notes = (id) => existsSync(file(id)) ? readFileSync(file(id), 'utf8').trim() : '';
writeFileSync(file('tasks.mjs'), TASKS);
test.after(() => client.close().then(() => server.stop()));

async function withWorkers(mode, body) {
    process.env.WARM = mode;
    const workers = Array.from({length: mode === 'turns' ? 2 : 1},
                               () => server.worker('--node', file('tasks.mjs'), '--processes', '1'));
    try {
        return await body();
    } finally {
        await Promise.all(workers.map((one) => one.kill() && once(one, 'exit')));
    }
}

async function until(holds) {
    for (const end = Date.now() + 120000; !await holds(); await sleep(5))
        assert.ok(Date.now() < end, `${holds}`);
}

async function end(id) {
    await client.wait(id, {timeout: 120});
    return client.taskStatus(id, {output: true});
}

const pauses = (id, name) => until(async () => (await client.why(id)).reason.includes(`signal ${name}`));

async function send(id, ...names) {
    for (const name of names) {
        await pauses(id, name);
        await client.signalTask(id, true, {name});
    }
    return id;
}

async function played(name) {
    const id = await client.queueTask(name);
    for (let i = 0; i < 4; i++)
        await client.signalTask(id, i, {name: 'go'});
    const {result, error, state, progress} = await end(id), stream = [];
    for await (const {value} of client.follow(id))
        stream.push(value);
    const steps = (await client.taskSteps(id)).map((step) => `${step.name} ${step.status}`).sort();
    return [{result, error, state, progress, stream, steps, effects: notes(id).match(/ask./g)}, notes(id)];
}

test('cold, warm and in turns, a workflow does the same', async () => {
    await client.setLimit('slow', {rate: 1, per: 0.05, burst: 1});
    let cold;
    for (const mode of ['', 'always', 'turns'])
        await withWorkers(mode, async () => {
            for (const name of ['every', 'alone']) {
                const [all, noted] = await played(name);
                assert.deepEqual(all, cold ??= all, mode);
                assert.equal(all.result.length, 8);
                if (mode !== 'turns')
                    assert.equal(noted === '( ask0 ask1 ask2 ask3 )', mode === 'always', noted);
            }
            await Promise.all(drawn(mode ? (process.env.MANY ? 300 : 30) : 0).map(async (branches, i) => {
                await end(await client.queueTask('shape', [file(`${mode}-${i}`), branches], {retry_failed: 1, retry_delay: 0.02}));
                check(file(`${mode}-${i}`), branches);
            }));
        });
});

test('a suspended function goes on, or is dropped', async (context) => {
    let left;
    const CASES = {
        async 'it goes on within its hooks'() {
            const id = await send(await client.queueTask('twice', [1]), 'a', 'b');
            assert.deepEqual([(await end(id)).result, notes(id)], [[1], '( one two finally )']);
        },
        async 'its time is over'() {
            const id = await client.queueTask('brief');
            await until(() => notes(id) === '( one )');
            assert.equal((await end(await send(id, 'a', 'b'))).status, 'COMPLETED');
        },
        async 'a timer fires, and its error goes nowhere'() {
            const id = await client.queueTask('timed', [1000]);
            await until(() => notes(id) === '( one )');
            for (const name of ['b', 'a'])
                await client.signalTask(id, true, {name});
            assert.equal((await end(id)).status, 'COMPLETED');
            assert.deepEqual(await Array.fromAsync(client.follow(id), (one) => one.value).then((all) => all.filter(Boolean)), []);
        },
        async 'a timer only sets a variable'() {
            const id = await client.queueTask('flags');
            await until(() => notes(id).includes('fired'));
            assert.equal((await end(await send(id, 'a'))).result, false);
        },
        async 'a timer fires during a step, or while the pause waits for it'() {
            for (const when of ['step', 'pause']) {
                const id = await send(await client.queueTask('aborts', [when]), 'a');
                assert.equal((await end(id)).result, 'ok', when);
            }
        },
        async 'it has awaited a timer, and reported its progress'() {
            const id = await send(await client.queueTask('dawdles'), 'a');
            assert.deepEqual([(await end(id)).status, notes(id)], ['COMPLETED', '( )']);
        },
        async 'it has read an attempt that has changed'() {
            assert.equal((await end(await send(await client.queueTask('counts'), 'a'))).result, true);
        },
        async 'it has read a state that has changed'() {
            for (const [isFirst, result, noted] of [[true, [7, 7], '( ) ( )'], [false, [false, 7], '( )']]) {
                const id = await send(await client.queueTask('reads', [isFirst]), 'a');
                assert.deepEqual([(await end(id)).result, notes(id).replace('( ( )', '( ) (')], [result, noted]);
            }
        },
        async 'a session is stored before the pause'() {
            for (const [text, history] of [['x', ['x']], ['y', ['x', 'y']]]) {
                const id = await send(await client.queueTask('turn', [text], {limits: ['chat/1']}), 'a');
                assert.deepEqual([(await end(id)).result, notes(id)], [history, '( )']);
            }
        },
        async 'a timeout aborts the signal that it has taken before'() {
            assert.equal((await end(await send(await client.queueTask('hangs'), 'a'))).result, 'TIMEOUT');
        },
        async 'a stop undoes, and a requeue repeats the steps'() {
            const id = await send(await client.queueTask('twice'), 'a');
            await pauses(id, 'b');
            await client.stopTask(id);
            assert.equal((await end(id)).status, 'STOPPED');
            await client.requeueTask(id, {reset: true});
            await end(await send(id, 'a', 'b'));
            assert.deepEqual(notes(id).match(/\w+/g), ['one', 'two', 'undo', 'one', 'two', 'finally']);
        },
        async 'a requeue forgets a step that it has passed'() {
            const id = await client.queueTask('reads', [false]);
            await pauses(id, 'a');
            await client.stopTask(id);
            await client.requeueTask(id, {fromStep: 'saves'});
            await end(await send(id, 'a'));
            assert.deepEqual((await client.taskSteps(id)).map(({name}) => name), ['saves', 'a']);
        },
        async 'its task is edited'() {
            const id = await client.queueTask('twice', [1]);
            await pauses(id, 'a');
            await client.setPriority(id, 5);
            await end(await send(id, 'a', 'b'));
            assert.equal(notes(id).match(/\(/g).length, 2);
        }};
    await withWorkers('always', async () => {
        for (const [name, body] of Object.entries(CASES))
            await context.test(name, body);
        await context.test('Redis loses writes', async () => {
            const id = await client.queueTask('twice');
            await pauses(id, 'a');
            await server.cli('SAVE');
            await pauses(await send(id, 'a'), 'b');
            assert.match(await server.cli('DEBUG', 'RELOAD', 'NOSAVE'), /OK/);
            await end(await send(id, 'a', 'b'));
            assert.deepEqual(notes(id).match(/\w+/g), ['one', 'two', 'two', 'finally']);
        });
        await pauses(left = await client.queueTask('twice'), 'a');
    });
    assert.equal(notes(left), '( one )', 'a shutdown ends its hooks');
});

test('a process drops the oldest of too many', () => {
    const suspended = new Suspended(), dropped = [];
    for (let id = 0; id < WARM_MAX + 2; id++) {
        const copy = {drop: () => dropped.push(id) && copy.onDrop()};
        suspended.add({copy, run: {groupName: 'main', id}}, 1e12);
    }
    assert.deepEqual(dropped, [0, 1]);
    suspended.close();
    assert.equal(dropped.length, WARM_MAX + 2);
});

test('keepWarm must be a span', () => {
    for (const keepWarm of [true, -1, 'long'])
        assert.throws(() => task('wrong', {keepWarm}, () => {}), /keep_warm: must be seconds/);
});
