// SPDX-License-Identifier: MIT
// Old code meets a patch in a workflow with branches. client/python/tests/test_patches.py has the
// same cases, and tests/vectors/workflows/patches.json those without branches.
import assert from 'node:assert/strict';
import {setTimeout as sleep} from 'node:timers/promises';

import {deploy, done, double, note, queue, scenario, t} from './scenario.mjs';

const step = (run, name, options) => run.step(name, () => note(name), options);
const old = (run) => step(run, 'pay');
const patched = (options) => async (run) =>
    await run.patched('provider', {before: 'pay'}) ? step(run, 'pay2', options) : old(run);
const reviewed = (hasCondition) => async (run) => {
    if (!hasCondition || await run.patched('review', {before: 'pay'}))
        await run.waitFor('review');
    await old(run);
};

async function slow(run) {
    await sleep(50);
    await step(run, 'label');
    await run.call('count', double, 1);
    await step(run, 'weigh');
}

const order = (payment) => async (run) => {
    await Promise.all([payment(run), slow(run)]);
    await run.waitFor('packed');
};

async function deployed(job, payment, name) {
    deploy(order(payment));
    await t.client.signalTask(job.id, true, {name});
    await t.run();
}

scenario('old code waits beside a slow branch', async () => {
    const job = await queue(order(patched()));
    await t.run();
    await deployed(job, old, 'packed');
    assert.match((await t.client.why(job.id)).reason, /patch provider.* again in 5/);
    deploy(order(patched()));
    await job.result();
    assert.deepEqual(done, ['pay2', 'label', 'weigh']);
});

async function waitsAssert(newCode, oldCode) {
    const packed = (code) => async (run) => {
        await code(run);
        await run.waitFor('packed');
    };
    const job = await queue(packed(newCode));
    await t.run();
    const effects = [...done];
    deploy(packed(oldCode));
    await t.client.signalTask(job.id, true, {name: 'packed'});
    await t.run();
    assert.deepEqual(done, effects);
    assert.match((await t.client.why(job.id)).reason, /patch provider,/);
    deploy(packed(newCode));
    await job.result();
    assert.deepEqual(done, effects);
}

scenario('old code begins no step of a fan-out', async () => {
    const cart = (payment) => (run) => Promise.all([run, run, run].map(payment));
    await waitsAssert(cart(patched()), cart(old));
});

scenario('old code begins no step beside the one in before', async () => {
    await waitsAssert(patched(), (run) => Promise.all([step(run, 'reserve'), old(run), step(run, 'reserve')]));
});

scenario('a fan-out goes on without the condition', async () => {
    const cart = (hasCondition) => async (run) => {
        if (!hasCondition || await run.patched('review', {before: 'pay'}))
            await run.waitFor('review');
        await Promise.all([old(run), old(run), step(run, 'reserve')]);
    };
    const job = await queue(order(cart(true)));
    await t.run();
    await deployed(job, cart(false), 'review');
    assert.deepEqual(done.toSorted(), ['label', 'pay', 'pay', 'reserve', 'weigh']);
});

scenario('a slow branch does not hold code without the condition', async () => {
    const job = await queue(order(reviewed(true)));
    await t.run();
    await deployed(job, reviewed(false), 'review');
    assert.deepEqual(done, ['label', 'weigh', 'pay']);
});

scenario('steps of another branch are no new way', async () => {
    const limited = patched({limits: ['bank']});
    await t.client.setLimit('bank', {running: 0});
    const job = await queue(order(limited));
    await t.run();
    assert.ok(done.includes('label'));
    deploy(order(old));
    await t.client.setLimit('bank', {running: 1});
    await t.run();
    await deployed(job, limited, 'packed');
    await job.result();
    assert.deepEqual(done.toSorted(), ['label', 'pay', 'weigh']);
});

scenario('new code follows old code that has voided the marker', async () => {
    const limited = patched({limits: ['gate']});
    const packed = (code) => (run) => code(run).then(() => run.waitFor('packed')), newCode = packed(limited);
    await t.client.setLimit('gate', {running: 1});
    await t.client.pauseLimit('gate');
    const job = await queue(newCode);
    await t.run();
    deploy(packed(old));
    await t.client.resumeLimit('gate');
    await t.run();
    deploy(newCode);
    await t.client.signalTask(job.id, true, {name: 'packed'});
    await job.result();
    assert.deepEqual(done, ['pay']);
});
