// SPDX-License-Identifier: MIT
// Random workflows get their signals and deadlines in the order in which these happen, whenever a
// worker comes to them, and so does each replay. client/python/tests/test_event_order.py does the same.
import assert from 'node:assert/strict';
import test from 'node:test';

import {task, testing} from '../index.js';

const SEEDS = 60;

// Each branch begins with its sleep, unless that is 0. `signals` has the branch of each signal.
const listens = task('listens', async (run, sleeps, signals) => {
    const order = [];
    await Promise.all(sleeps.map(async (seconds, i) => {
        if (seconds > 0) {
            await run.sleep(`sleep-${i}`, seconds);
            order.push(`sleep ${i}`);
        }
        for (let n = signals.filter((one) => one === i).length; n > 0; n--)
            order.push((await run.waitFor(`to-${i}`)).k);
    }));
    const first = await run.step('first', () => order);
    await run.sleep('replay', 1);
    return [first, order];
});

// The kth signal comes after 10 * k + 10 seconds.
const expected = (sleeps, signals) => [
    ...sleeps.flatMap((seconds, i) => seconds > 0 ? [[seconds, `sleep ${i}`]] : []),
    ...signals.map((i, k) => [Math.max(10 * k + 10, sleeps[i]), k])
].sort((a, b) => a[0] - b[0]).map(([, what]) => what);

test('the order does not depend on when a worker comes', async (context) => {
    const t = await testing();
    context.after(t.close);
    for (let seed = 1; seed <= SEEDS; seed++) {
        let state = seed * 7919;
        const below = (n) => (state = state * 48271 % 2147483647) % n;
        const sleeps = [0, 1, 2].map((i) => below(2) * (10 * below(9) + 1 + i));
        const signals = Array.from({length: 8}, () => below(3)), busy = below(11);
        const job = await listens.delay(sleeps, signals);
        await t.run();
        for (const [k, i] of signals.entries()) {
            await t.skip(10);
            await t.client.signalTask(job.id, {k}, {name: `to-${i}`});
            if (below(10) >= busy)
                await t.run();
        }
        const order = expected(sleeps, signals);
        assert.deepEqual(await job.result(), [order, order], `seed ${seed}`);
    }
});
