// SPDX-License-Identifier: MIT
// What a replay does with progress and state, and with other code outside the steps. The same cases
// are in test_replay_progress.py and test_replay_warnings.py of client/python/tests.
import assert from 'node:assert/strict';

import {task} from '../index.js';
import {deploy, done, double, failureOf, note, outputOf, queue, resultOf, scenario, t}
    from './scenario.mjs';

scenario('a retry that can only replay a bad value warns', async () => {
    for (const retries of [0, 2]) {
        const job = await queue(async (run) => assert.equal(await run.step('get', () => 503), 200),
                                {retry_failed: retries});
        await failureOf(job);
        // Of the runs that have failed alike, only the last keeps its output.
        assert.equal((await outputOf(job)).split('--from-step runs').length - 1, retries && 1);
    }
});

scenario('a state is for the retries of its step, and for no other', async () => {
    const job = await queue(async (run) => {
        for (const name of ['a', 'b']) {
            await run.step(name, async () => {
                if (done.push(run.state) === 1 && await run.save(5))
                    throw new Error('once');
            });
        }
        return run.state;
    }, {retry_failed: 1});
    assert.deepEqual([await job.result(), done], [5, [null, 5, null]]);
    assert.match(await outputOf(job), /after another step has saved/);
});

scenario('a step that would go on from the state of another warns', async () => {
    for (const names of [['a'], ['a', 'b']]) {
        const job = await queue(async (run) => {
            for (const name of names)
                await run.step(name, async () => [run.state, await run.save(5), run.state]);
        });
        await job.result();
        assert.equal(/after another step has saved/.test(await outputOf(job)), names.length > 1);
    }
});

scenario('reading the state after a save warns outside a step', async () => {
    for (const isWithin of [false, true]) {
        const job = await queue(async (run) => {
            await run.save({a: 1});
            await run.step('one', () => isWithin && note(run.state));
            return isWithin || note(run.state);
        });
        await job.result();
        assert.equal(/run.state is read after run.save/.test(await outputOf(job)), !isWithin);
    }
    assert.deepEqual(done, [null, null]);
});

scenario('a handler that builds on its state keeps its saves', async () => {
    const exports = async (run) => {
        for (let i = run.state ?? 0; i < 8; i++) {
            await run.save(done.push(i) && i + 1);
            if (i === 0)
                await run.step('mail', () => 1);
            if (i === 2 || i === 5)
                throw new Error('flaky');
        }
    };
    const batches = async (run) => {
        const n = run.state ?? 0;
        await run.save(done.push(n) && n + 1);
        await run.step('mail', () => 1);
        if (n < 7)
            run.again({after: 1});
    };
    for (const fn of [exports, batches]) {
        done.length = 0;
        await resultOf(fn, {retry_failed: 3});
        assert.deepEqual(done, [0, 1, 2, 3, 4, 5, 6, 7]);
    }
});

scenario('progress and state stay, and never go back', async () => {
    const shown = async () => {
        const {progress, state} = await job.status({output: true});
        return note(`${progress?.percent} ${state}`);
    };
    const job = await queue(async (run) => {
        for (const i of [1, 2, 3]) {
            run.progress(i);
            await run.save(i);
            await shown();
            await run.sleep('s', 10);
        }
    });
    await t.advance(15);
    assert.deepEqual([(await job.status()).status, await shown()], ['QUEUED', '2 2']);
    await job.result();
    assert.deepEqual([done, done.at(-1)], [[...done].sort(), '3 3']);
    assert.equal((await job.status({output: true})).state, 3);
});

for (const kind of ['step', 'sleep']) {
    scenario(`a deployment that adds a ${kind} sets neither progress nor state back`, async () => {
        let isAdded = false;
        const show = async () => {
            const {progress, state} = await job.status({output: true});
            note(`${progress?.percent} ${state}`);
        };
        const job = await queue(async (run) => {
            for (const i of [1, 2, 3, 4]) {
                run.progress(i);
                await run.save(i);
                await show();
                if (i === 1 && isAdded)
                    await run[kind]('added', kind === 'step' ? show : 1);
                await run.sleep('s', 10);
            }
        });
        await t.advance(25);
        isAdded = true;
        await job.result();
        assert.deepEqual([done, done.at(-1)], [[...done].sort(), '4 4']);
    });
}

scenario('an added step shows its own progress, and a removed one hides none', async () => {
    const percent = async () => (await job.status()).progress.percent;
    const job = await queue((run) => run.step('old', () => 1).then(() => run.sleep('s', 10)));
    await t.advance(5);
    deploy(async (run) => {
        const own = await run.step('added', () => run.progress(5) ?? percent());
        await run.sleep('s', 10);
        await run.save('behind');
        return run.step('next', async () => [own, (await job.status({output: true})).state]);
    });
    assert.deepEqual(await job.result(), [5, 'behind']);
});

scenario('a save before a new step counts although others are skipped', async () => {
    const job = await queue(async (run) => {
        if (run.state === null)
            return run.step('first', () => 1).then(() => run.again({state: 1}));
        await run.save(2);
        return run.step('second', async () => (await job.status({output: true})).state);
    });
    assert.deepEqual([await job.result(), await outputOf(job)], [2, '']);
});

scenario('a replay that builds on the saved state warns', async () => {
    for (const reads of [true, false]) {
        const job = await queue(async (run) => {
            const seen = reads && run.state || [];
            for (const i of [1, 2]) {
                seen.push(i);
                await run.save(seen);
                await run.sleep('s', 1);
            }
        });
        await job.result();
        assert.equal((await outputOf(job)).split('has read run.state').length - 1, reads ? 2 : 0);
    }
});

scenario('a delay() that a replay repeats warns', async () => {
    for (const [callee, nWarnings] of [[double, 2], [double.options({unique: 'once'}), 0]]) {
        const job = await queue(async (run) => {
            await callee.delay(1);
            await run.sleep('s', 1);
            await run.step('send', () => double.delay(2));
            await run.sleep('t', 1);
            await double.delay(3);
        });
        await job.result();
        assert.equal((await outputOf(job)).split('delay() stands outside').length - 1, nWarnings);
    }
});

scenario('a direct call whose steps a replay repeats warns', async () => {
    const pay = task('pay', (run) => run.step('charge', () => 1));
    for (const [call, warns] of [[pay.direct, true], [pay, false], [() => double.direct(1), false],
                                 [(run) => run.step('a', () => pay.direct()), false]]) {
        const job = await queue(async (run) => [await call(run), await run.sleep('s', 1)]);
        await job.result();
        assert.equal(/direct\(\) stores no steps/.test(await outputOf(job)), warns);
    }
});

scenario('a save keeps the order of the branches', async () => {
    const all = [0, 1, 2, 3, 4, 5];
    await resultOf(async (run) => {
        const order = [];
        await Promise.all(all.map(async (i) => {
            await run.step(`s${i}`, () => {});
            if (i % 2 === 0)
                await run.save(i);
            order.push(i);
        }));
        note(order);
        await run.sleep('nap', 1);
    });
    assert.deepEqual(done, [all, all]);
});

scenario('starting over sets nothing back, and hands no state on', async () => {
    await resultOf(async (run, i = 1) => {
        const {progress, state} = await t.client.taskStatus(run.id, {output: true});
        note([progress?.percent ?? null, state ?? null, run.state]);
        await run.sleep('s', 10);
        run.progress(i);
        await run.save(i);
        return i === 2 || run.startOver(i + 1);
    });
    assert.deepEqual(done, [[null, null, null], [null, null, null], [1, 1, null], [1, 1, null]]);
});
