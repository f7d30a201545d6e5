// SPDX-License-Identifier: MIT
// run.undo, and how the children of a workflow end with it. client/python/tests/test_undo.py has
// the rules that Redis decides alone.
import assert from 'node:assert/strict';
import test from 'node:test';

import {NoRetry, task, testing} from '../index.js';

let t, done, body;
const flow = task('flow', (run, ...args) => body(run, ...args));
const unbook = task('unbook', {retry_failed: 2, retry_delay: 30}, (run, what) => {
    done.push(`undo ${what}: ${run.undoneStatus} ${run.undoneValue}`);
});
const refund = task('refund', (run, what) => void done.push(`refund ${what}`));
const slow = task('slow', async (run, seconds) => {
    await run.sleep('s', seconds);
    return seconds;
});
const shipping = task('shipping', async (run) => {
    await book(run, 'box');
    await run.waitFor('go');
});

function book(run, what, work = () => {}) {
    run.undo(what, unbook, what);
    return run.step(what, async () => {
        await work();
        done.push(what);
        return what;
    });
}

async function trip(run) {
    await book(run, 'car');
    await book(run, 'hotel');
    await run.waitFor('go');
}

const UNDONE = ['car', 'hotel', 'undo hotel: COMPLETED hotel', 'undo car: COMPLETED car'];

function queue(handler) {
    body = handler;
    return flow.delay();
}

async function stopped(handler) {
    const job = await queue(handler);
    await t.run();
    assert.equal(await job.stop(), false);
    return job;
}

function scenario(name, fn, replays = [false, true]) {
    test(name, async () => {
        for (const replay of replays) {
            [t, done] = [await testing({replay}), []];
            await fn(replay).finally(t.close);
        }
    });
}

scenario('a stop runs the undos, newest first', async () => {
    const job = await stopped(trip);
    assert.equal((await job.status()).reason, 'undoing');
    await assert.rejects(job.result(), /STOPPED/);
    assert.deepEqual(done, UNDONE);
});

scenario('giving up undoes, and a bug does not', async () => {
    const fail = (err) => () => Promise.reject(err);
    for (const [rest, error, effects] of [
        [fail(new NoRetry('no visa')), /FAILED.*no visa/, ['undo car: COMPLETED car']],
        [(run) => book(run, 'hotel', fail(new Error('full'))), /FAILED.*full/,
         ['undo hotel: FAILED undefined', 'undo car: COMPLETED car']],
        [fail(new TypeError('bug')), /bug/, []], [(run) => run.sleep('', 1), /name of a step/, []]]) {
        done = [];
        await assert.rejects((await queue((run) => book(run, 'car').then(() => rest(run)))).result(), error);
        assert.deepEqual(done, ['car', ...effects]);
    }
});

scenario('steps at once are undone in the order of their undos', async () => {
    await stopped((run) => Promise.all([book(run, 'car'), book(run, 'hotel'), run.waitFor('go')]));
    await t.run();
    assert.deepEqual(done.slice(2), UNDONE.slice(2));
});

scenario('an undo behind its step is stored however the run ends', async () => {
    const pays = async (run) => run.undo('car', refund, await run.step('car', () => 'car'));
    for (const handler of [(run) => Promise.all([pays(run), run.waitFor('go')]), async (run) => {
        await pays(run);
        run.undo('hotel', refund, 'hotel');
        throw new TypeError('bug');
    }]) {
        done = [];
        await assert.rejects((await stopped(handler)).result(), /STOPPED/);
        assert.deepEqual(done, ['refund car']);
    }
});

scenario('an undo behind its step warns once, and has no value', async () => {
    const job = await queue(async (run) => {
        for (const what of ['car', 'hotel']) {
            run.undo('book', unbook, await run.step('book', () => what));
            await run.sleep('s', 1);
        }
        throw new NoRetry('no visa');
    });
    await assert.rejects(job.result(), /the undo book#2 has no undoneValue.*use its arguments.*steps are: book, book#2$/);
    const {runs} = await t.client.taskStatus(job.id, {runs: true});
    assert.equal(runs.filter(({output}) => output?.includes('Call run.undo first')).length, 1);
});

scenario('only a cause that has reached the handler gives up', async () => {
    const wrapped = () => new Error('no', {cause: new NoRetry('no visa')}), cycle = new Error('round');
    cycle.cause = new Error('about', {cause: cycle});
    const fails = (err) => (run) => book(run, 'car').then(() => Promise.reject(err));
    const inStep = () => done.push('try') < 2 && Promise.reject(wrapped());
    for (const [handler, status, effects] of [
        [fails(new AggregateError([wrapped()])), 'FAILED', ['car', UNDONE[3]]], [fails(cycle), 'FAILED', ['car']],
        [(run) => book(run, 'car', inStep), 'COMPLETED', ['try', 'try', 'car']],
        [() => done.push('plain') && Promise.reject(wrapped()), 'FAILED', ['plain', 'plain']]]) {
        [done, body] = [[], handler];
        const job = await flow.options({retry_failed: 1}).delay();
        await t.advance(600);
        assert.deepEqual([(await job.status()).status, done], [status, effects]);
    }
}, [false]);

scenario('an undo waits for its function', async () => {
    const job = await stopped((run) => [run.undo('x', 'missing'), run.waitFor('go')][1]);
    await t.advance(61);
    assert.match((await t.client.why(job.id)).reason, /needs the function missing/);
});

scenario('a child that has lost a race ends with its workflow', async () => {
    await (await queue((run) => Promise.race([run.call('c', shipping), run.sleep('s', 1)]))).result();
    await t.run();
    assert.deepEqual(done, ['box', 'undo box: COMPLETED box']);
});

scenario('each item gets its own result in any order', async () => {
    const items = [1, 2, 3, 1];
    const job = await queue(async (run) => {
        items.push(items.shift());
        return (await run.map('m', slow, items)).map((result, i) => result - items[i]);
    });
    assert.deepEqual(await job.result(), [0, 0, 0, 0]);
});

scenario('other items fail only in a test of replays', async (replay) => {
    let n = 0;
    const result = (await queue((run) => run.map('m', slow, [++n]))).result();
    await (replay ? assert.rejects(result, /other items/) : result.then((got) => assert.deepEqual(got, [1])));
});
