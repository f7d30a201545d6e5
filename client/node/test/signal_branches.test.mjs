// SPDX-License-Identifier: MIT
// What startOver does with a branch that acts on a signal.
// client/python/tests/test_signal_branches.py has the same cases.
import assert from 'node:assert/strict';
import {setTimeout as sleep} from 'node:timers/promises';

import {task} from '../index.js';
import {Run} from '../lib/worker/run.js';
import {done, note, outputOf, queue, scenario, t} from './scenario.mjs';

const flaky = (run, name = 'charge') =>
    run.step(name, () => assert.equal(note(run.attempt), 2), {retry_failed: 1, retry_delay: 90});

// Queues two rounds with a listener, and sends it an order.
async function account(handle, rest = (run) => run.sleep('day', 60)) {
    const job = await queue(async (run, shipped, isLast) => {
        const listener = (async () => {
            for (;;) {
                const order = await run.waitFor('order');
                await handle(run);
                shipped = [...shipped, await run.step('ship', () => note(order))];
            }
        })();
        await (isLast ? run.sleep('week', 600) : rest(run, listener));
        return isLast ? shipped : run.startOver(shipped, true);
    }, {}, []);
    await t.client.signalTask(job.id, 'desk', {name: 'order'});
    return job;
}

const work = (run) => run.step('work', () => sleep(20));

scenario('a listener does its steps before the workflow starts over', async () => {
    const job = await account((run) => run.step('charge', () => sleep(60)), work);
    assert.deepEqual([await job.result(), done], [['desk'], ['desk']]);
    assert.doesNotMatch(await outputOf(job), /stint:/);
});

scenario('it goes on after a retry, and leaves the next signal to the next round', async () => {
    const job = await account(flaky);
    await t.advance(70);
    await t.client.signalTask(job.id, 'lamp', {name: 'order'});
    assert.deepEqual([await job.result(), done], [['desk', 'lamp'], [1, 2, 'desk', 1, 2, 'lamp']]);
});

scenario('it gets the failure of its step', async () => {
    const job = await account((run) => run.step('charge', () => sleep(60).then(assert.fail))
        .catch(() => run.step('alert', () => note('alert'))), work);
    assert.deepEqual([await job.result(), done], [['desk'], ['alert', 'desk']]);
});

scenario('it goes on after a shutdown', async () => {
    const job = await account((run) => run.step('charge', () => sleep(60).then(() => Run.leave(run))), work);
    assert.deepEqual([await job.result(), done], [['desk'], ['desk']]);
});

scenario('the status shows that it waits for a sleep', async () => {
    const start = t.now, job = await account((run) => run.sleep('packing', 90));
    await t.advance(70);
    assert.equal((await t.client.taskSteps(job.id)).at(-1).name, 'start over waits#1');
    assert.match(await outputOf(job), /startOver waits for step packing/);
    assert.deepEqual([await job.result(), t.now - start], [['desk'], 690_000]);
});

scenario('it waits for a further signal only with a timeout', async () => {
    for (const timeout of [90, undefined]) {
        const job = await account((run) => run.waitFor('paid', {timeout}));
        assert.deepEqual(await job.result(), timeout ? ['desk'] : []);
        assert.equal(/ends the branch of step paid/.test(await outputOf(job)), !timeout);
    }
});

scenario('a listener that polls is done at its own signal', async () => {
    const start = t.now, job = await account((run) => run.waitFor('order', {timeout: 90}));
    await job.result();
    assert.equal(t.now - start, 660_000);
});

scenario('a deadline from before the signal still ends a child', async () => {
    for (const wrap of [(call) => call, (call) => Promise.all([call])]) {
        const start = t.now, job = await queue(async (run, isLate) => {
            if (isLate)
                return 'late';
            const deadline = run.sleep('deadline', 60);
            await Promise.race([run.waitFor('go'), deadline]);
            await Promise.race([wrap(run.call('a', 'nobody')), deadline]);
            return run.startOver(true);
        });
        await t.client.signalTask(job.id, true, {name: 'go'});
        assert.deepEqual([await job.result(), t.now - start], ['late', 60_000]);
    }
});

scenario('it names a handler that its caller has not awaited', async () => {
    const job = await queue((run, isLast) => isLast ?? run.waitFor('order').then(() => {
        run.sleep('packing', 90).then(() => run.step('ship', Date.now));
        return run.sleep('day', 60).then(() => run.startOver(true));
    }));
    await t.client.signalTask(job.id, true, {name: 'order'});
    await job.result();
    assert.match(await outputOf(job), /ends the branch of step packing/);
});

scenario('listeners handle and count each order once', async () => {
    const child = task('child', () => {}), ids = [...'uvwxyz'];
    const stages = [(run, name) => run.sleep(name, 45), (run, name) => run.call(name, child),
                    flaky, (run, name) => run.step(name, () => sleep(2))];
    const rounds = async (run, nLeft, last, count) => {
        ['a', 'b'].forEach(async (name) => {
            for (;;) {
                const order = await run.waitFor(name);
                for (const i of order.stages)
                    await stages[i](run, `${name}-${i}`);
                await run.step(`ship-${name}`, () => note(order.id));
                count++;
            }
        });
        await run.sleep('day', nLeft ? 60 : 9000);
        await stages[last](run, 'last');
        return nLeft ? run.startOver(nLeft - 1, last, count) : count;
    };
    let seed = 1;
    const draw = (n) => (seed = seed * 48271 % 2147483647) % n;
    for (let i = 0; i < 12; i++) {
        done.length = 0;
        const job = await queue(rounds, {}, 3, i % 4, 0);
        for (const id of ids) {
            await t.client.signalTask(job.id, {id, stages: [draw(4), draw(4)]}, {name: 'ab'[draw(2)]});
            await t.advance([0, 30, 60, 100][draw(4)]);
        }
        assert.equal(await job.result(), ids.length, `case ${i}`);
        assert.deepEqual(done.filter((one) => ids.includes(one)).sort(), ids);
        assert.doesNotMatch(await outputOf(job), /startOver ends/);
    }
});

scenario('a race ends it at a sleep, with a warning', async () => {
    for (const seconds of [30, 90]) {
        const job = await account((run) => run.sleep('packing', seconds),
                                  (run, listener) => Promise.race([listener, run.sleep('day', 60)]));
        assert.deepEqual(await job.result(), seconds > 60 ? [] : ['desk']);
        assert.equal(/ends the branch of step packing/.test(await outputOf(job)), seconds > 60);
    }
});

scenario('it can still win a race, or start over by itself', async () => {
    for (const end of [() => 'cancelled', (run) => run.startOver('cancelled')]) {
        const job = await queue((run, how) => how ?? Promise.race([
            run.waitFor('cancel').then(() => flaky(run)).then(() => end(run)),
            run.sleep('month', 60).then(() => run.startOver('billed'))]));
        await t.client.signalTask(job.id, true, {name: 'cancel'});
        assert.equal(await job.result(), 'cancelled');
    }
});

scenario('neither the caller goes on nor a branch without a signal', async () => {
    const job = await queue(async (run, isLast) => {
        if (isLast)
            return;
        flaky(run).then(() => run.step('ship', () => note('ship')));
        await run.waitFor('cancel');
        run.startOver(true);
        await run.step('bill', () => note('bill'));
    });
    await t.client.signalTask(job.id, true, {name: 'cancel'});
    await job.result();
    assert.deepEqual(done, [1, 2]);
});

scenario('a loser does not undo the end of the function', async () => {
    for (const ms of [0, 100]) {
        const job = await queue(async (run, isLast) => {
            if (isLast)
                return 'all pages';
            await Promise.race([run.waitFor('cancel'), work(run).then(() => run.startOver(true))]);
            await run.step('clean', () => sleep(ms));
            return 'cancelled';
        });
        await t.client.signalTask(job.id, true, {name: 'cancel'});
        assert.equal(await job.result(), 'cancelled');
    }
});

scenario('it names the children that it stops', async () => {
    const job = await queue((run, isLast) => isLast ??
        Promise.race([run.call('mail', 'nobodyHasThis'), work(run)]).then(() => run.startOver(true)));
    await job.result();
    assert.match(await outputOf(job), /stops the children of step mail/);
});

scenario('a branch with an earlier signal does not go on after a cancel', async () => {
    for (const end of [() => 'billed', (run) => run.startOver('billed'),
                       (run) => run.step('ship', () => note('ship'))]) {
        const job = await queue((run, how) => how ?? Promise.race([
            run.waitFor('go').then(() => flaky(run)).then(() => end(run)),
            run.waitFor('cancel').then(() => run.startOver('cancelled'))]));
        for (const name of ['go', 'cancel']) {
            await t.client.signalTask(job.id, true, {name});
            await t.advance(1);
        }
        assert.equal(await job.result(), 'cancelled');
        assert.ok(!done.includes('ship'));
    }
});
