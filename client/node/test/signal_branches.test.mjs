// SPDX-License-Identifier: MIT
// What startOver does with a branch that acts on a signal.
// client/python/tests/test_signal_branches.py has the same cases.
import assert from 'node:assert/strict';
import {setTimeout as sleep} from 'node:timers/promises';

import {Run} from '../lib/worker/run.js';
import {done, note, outputOf, queue, scenario, t} from './scenario.mjs';

const flaky = (run) => run.step('charge', () => assert.equal(note(run.attempt), 2),
                                {retry_failed: 1, retry_delay: 90});

// Queues two rounds with a listener, and sends it an order.
async function account(handle, rest = (run) => run.sleep('day', 60)) {
    const job = await queue(async (run, shipped, isLast) => {
        (async () => {
            for (;;) {
                const order = await run.waitFor('order');
                await handle(run);
                shipped.push(await run.step('ship', () => note(order)));
            }
        })();
        await (isLast ? run.sleep('week', 600) : rest(run));
        return isLast ? shipped : run.startOver(shipped, true);
    }, {}, []);
    await t.client.signalTask(job.id, 'desk', {name: 'order'});
    return job;
}

const work = (run) => run.step('work', () => sleep(20));

scenario('a listener does its steps before the workflow starts over', async () => {
    const job = await account((run) => run.step('charge', () => sleep(60)), work);
    assert.deepEqual([await job.result(), done], [['desk'], ['desk']]);
    assert.match(await outputOf(job), /startOver has waited for step ship/);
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

scenario('it ends at a sleep, with a warning', async () => {
    for (const seconds of [30, 90]) {
        const job = await account((run) => run.sleep('packing', seconds));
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
