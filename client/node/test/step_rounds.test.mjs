// SPDX-License-Identifier: MIT
// Deployments that change a loop around waitAny.
// client/python/tests/test_step_rounds.py has the same cases.
import assert from 'node:assert/strict';

import {deploy, done, failureOf, note, queue, scenario, t} from './scenario.mjs';

const account = (least, {name = () => 'book', audits = '', broken} = {}) => async (run) => {
    for (let i = 0, got; (got = await run.waitAny(['deposit', 'close'])).name !== 'close'; i++) {
        for (const audit of audits)
            await run.step(audit, Date.now);
        if (got.data >= least)
            await run.step(name(i), () => assert.notEqual(note(got.data), broken));
        await run.save(i);
    }
};

async function deposit(job, ...amounts) {
    for (const amount of amounts) {
        await t.client.signalTask(job.id, amount, {name: 'deposit'});
        await t.run();
    }
}

async function booked(job) {
    await t.client.signalTask(job.id, true, {name: 'close'});
    await job.result();
    return done.splice(0);
}

async function deployed(old, next, amounts, options) {
    const job = await queue(account(old, options));
    await deposit(job, ...amounts);
    deploy(account(next, options));
    await deposit(job, 70);
    return job;
}

scenario('a changed condition fails before it skips or repeats work', async () => {
    for (const [old, next, amounts, error, all] of [
        [0, 50, [20, 60], /book would skip/, [20, 60, 70]], [0, 50, [60, 20], /book would skip/, [60, 20, 70]],
        [50, 0, [20, 60], /book would repeat/, [60, 70]],
        [50, 0, [20, 30, 60, 65], /book would repeat/, [60, 65, 70]]]) {
        const job = await deployed(old, next, amounts);
        assert.match((await failureOf(job)).error, error);
        deploy(account(old));
        await t.client.requeueTask(job.id);
        assert.deepEqual(await booked(job), all);
    }
});

scenario('names with their round allow it', async () => {
    const options = {name: (i) => `book-${i}`};
    assert.deepEqual(await booked(await deployed(0, 50, [20, 60], options)), [20, 60, 70]);
    assert.deepEqual(await booked(await deployed(50, 0, [20, 60], options)), [60, 20, 70]);
});

scenario('steps can be added and removed', async () => {
    const job = await queue();
    for (const audits of ['', 'a', 'ab', 'b', '']) {
        deploy(account(0, {audits}));
        await deposit(job, 1, 2);
    }
    assert.equal((await booked(job)).join(''), '12'.repeat(5));
});

scenario('a condition can pass over the step that has failed', async () => {
    const job = await queue(account(0, {broken: 20}));
    await deposit(job, 60, 20);
    deploy(account(50));
    await t.client.requeueTask(job.id);
    await deposit(job, 70, 80);
    assert.deepEqual(await booked(job), [60, 20, 70, 80]);
});

scenario('branches may outlast their rounds', async () => {
    const job = await queue(async (run) => {
        const book = (amount) => run.sleep('clearing', amount).then(() => run.step('book', () => note(amount)));
        const branches = [];
        for (let got; (got = await run.waitAny(['deposit', 'close'])).name !== 'close';)
            branches.push(book(got.data));
        await Promise.all(branches);
    });
    for (const amount of [35, 2, 12, 1, 5]) {
        await deposit(job, amount);
        await t.advance(10);
    }
    assert.deepEqual(await booked(job), [2, 1, 12, 35, 5]);
});
