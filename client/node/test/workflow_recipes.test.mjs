// SPDX-License-Identifier: MIT
// Runs the recipes of docs/reference/node-workflow-recipes.md, as they stand there.
import assert from 'node:assert/strict';
import {readFileSync} from 'node:fs';
import test from 'node:test';

import {ChildFailed, currentRun, NoRetry, task, testing} from '../index.js';

const DAY = 86400;
const OWN = ['book', 'cancel', 'send', 'exportUrl', 'bill', 'askModel']; // The recipes leave these to their reader.
const page = readFileSync(
    new URL('../../../docs/reference/node-workflow-recipes.md', import.meta.url), 'utf8');
const source = [...page.matchAll(/```js\n(.*?)```/gs)].map(([, code]) => code).join('');
const names = [...source.matchAll(/^const (\w+)/gm)].map(([, name]) => name);

let t, own, calls; // what those functions do, and the last argument of each call
const recipes = new Function('task', 'NoRetry', 'ChildFailed', ...OWN, `${source}return {${names}};`)(
    task, NoRetry, ChildFailed, ...OWN.map((name) => (...args) => {
        (calls[name] ??= []).push(args.at(-1));
        return own[name]?.(...args);
    }));

const signal = (job, name, data) => t.client.signalTask(job.id, data, {name});

function scenario(name, fn) {
    test(name, async () => {
        [t, own, calls] = [await testing({replay: true}), {}, {}];
        await fn().finally(t.close);
    });
}

scenario('a saga', async () => {
    own.book = async (_, what) => {
        await t.skip(what === 'hotel' ? 60 : 0);
        currentRun().signal.throwIfAborted();
    };
    await assert.rejects((await recipes.bookTrip.delay(1)).result(), /TIMEOUT/);
    assert.deepEqual(calls, {book: ['car', ...Array(4).fill('hotel')], cancel: ['hotel', 'car']});
});

scenario('an approval with a reminder', async () => {
    const job = await recipes.approve.delay(1);
    await t.advance(3 * DAY);
    await signal(job, 'approval');
    assert.deepEqual([await job.result(), calls.send], [true, ['request', 'reminder']]);
    assert.equal(await (await recipes.approve.delay(2)).result(), false);
});

scenario('a fan-out with a cancel and a deadline', async () => {
    // The ids of children sort between '0' and 'z'.
    for (const [id, address, n, result, nSent] of [
        ['all', 'a', 3, 3, 3], ['0', 'cancel', 9, 0, 1], ['z', 'cancel', 9, 0, 1], ['late', 'a', 90, 72, 72]]) {
        const job = await recipes.campaign.options({id}).delay(Array(n).fill(address));
        calls.send = [];
        own.send = async () => {
            if (address === 'cancel')
                await signal(job, 'cancel');
            await t.skip(50);
        };
        await t.advance(7200);
        assert.deepEqual([await job.result(), calls.send.length], [result, nSent]);
        assert.doesNotMatch(JSON.stringify(await job.status({output: true, runs: true})), /stint:/);
    }
});

scenario('polling', async () => {
    own.exportUrl = () => calls.exportUrl.length > 14 && 'url';
    const job = await recipes.awaitExport.delay(1);
    assert.equal(await job.result(), 'url');
    assert.equal((await t.client.taskSteps(job.id)).length, 5);
    own.exportUrl = () => null;
    const startMs = +t.now;
    await assert.rejects((await recipes.awaitExport.delay(2)).result(), /not ready/);
    assert.equal(Math.round((t.now - startMs) / 60000), 24 * 60);
});

scenario('the first of two events', async () => {
    const job = await recipes.awaitPayment.delay(1);
    await t.run();
    await signal(job, 'declined', 'expired');
    assert.equal(await job.result(), 'declined: expired');
    assert.equal(await (await recipes.awaitPayment.delay(2)).result(), 'no answer');
});

scenario('a subscription without end', async () => {
    const job = await recipes.subscription.delay('ann');
    await t.advance(70 * DAY);
    await signal(job, 'cancel');
    assert.deepEqual([await job.result(), calls.bill], [3, [1, 2, 3]]);
});

scenario('an account', async () => {
    const job = await recipes.account.delay('ann', t.now.getTime() + 30 * DAY * 1000);
    const amounts = [...Array(40).keys()];
    for (let i = 0; i < 3; i++) {
        for (const amount of amounts)
            await signal(job, 'deposit', amount);
        await t.advance(25 * DAY);
    }
    await signal(job, 'close');
    assert.deepEqual([await job.result(), calls],
                     [2340, {book: [...amounts, ...amounts, ...amounts], send: [1560, 2340]}]);
});

scenario('an agent', async () => {
    const replies = [null, {text: 'which?', isFinal: false}, {text: 'done', isFinal: true}];
    own.askModel = () => replies.shift() ?? Promise.reject(new Error('busy'));
    const job = await recipes.agent.delay('help');
    await t.advance(60);
    const {progress, state} = await recipes.page(t.client, job.id);
    assert.deepEqual([progress.text, state], ['waiting for your answer', ['help', 'which?']]);
    await signal(job, 'answer', 'this');
    assert.equal(await job.result(), 'done');
});
