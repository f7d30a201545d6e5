// SPDX-License-Identifier: MIT
// Waits that overlap, and the losers of races. client/python/tests/test_races.py has the same cases.
import assert from 'node:assert/strict';
import {once} from 'node:events';
import {mkdtempSync, rmSync} from 'node:fs';
import {tmpdir} from 'node:os';
import {setTimeout as sleep} from 'node:timers/promises';

import {task} from '../index.js';
import {check, drawn, shape} from './branch_shapes.mjs';
import {done, double, note, outputOf, queue, resultOf, scenario, t} from './scenario.mjs';

const race = (run) => Promise.race([run.waitFor('go'), run.sleep('t', 1)]);

scenario('the loser of a race takes no signal', async () => {
    const job = await queue((run) => race(run).then(() => run.sleep('more', 60)));
    await t.advance(5);
    await t.client.signalTask(job.id, true, {name: 'go'});
    await job.result();
    assert.deepEqual((await job.status({output: true})).unread_signals, ['go']);
});

scenario('so the next round gets it, also after startOver', async () => {
    for (const startsOver of [false, true]) {
        const job = await queue(async (run) => {
            while (!await race(run)) {
                await run.sleep('bill', 60);
                if (startsOver)
                    return run.startOver();
            }
            return 'cancelled';
        });
        await t.advance(5);
        await t.client.signalTask(job.id, true, {name: 'go'});
        assert.equal(await job.result({timeout: 100}), 'cancelled');
        assert.equal(await outputOf(job), '');
    }
});

scenario('of two signals that came early, each wins one race', async () => {
    for (const startsOver of [false, true]) {
        const job = await queue(async (run) => {
            while (await Promise.race(['up', 'end'].map((name) => run.waitFor(name))) === 'up') {
                await run.step('up', () => note('up'));
                await run.sleep('rest', 1);
                if (startsOver)
                    return run.startOver();
            }
            return done.splice(0);
        });
        for (const name of ['up', 'up', 'up', 'end'])
            await t.client.signalTask(job.id, name, {name});
        assert.deepEqual(await job.result({timeout: 100}), ['up', 'up', 'up']);
        assert.equal(await outputOf(job), '');
    }
});

scenario('a loser that only tags its value takes no signal either', async () => {
    for (const tag of [() => 'go', (data) => ({kind: 'go', data}), (data) => ['go', data]]) {
        const job = await queue(async (run) => {
            if (await Promise.race([run.waitFor('go').then(tag), run.sleep('t', 1).then(() => 0)]))
                return 'cancelled';
            await run.sleep('bill', 60);
            return run.startOver();
        });
        await t.advance(5);
        await t.client.signalTask(job.id, true, {name: 'go'});
        assert.equal(await job.result({timeout: 100}), 'cancelled');
    }
});

scenario('a signal that comes behind a due sleep stays for the next round', async () => {
    const helper = async (run) => await run.waitFor('go');
    const rounds = async (run, n = 1) => {
        const isCancelled = await Promise.race([run.waitFor('go'), run.sleep('t', 10)]);
        return isCancelled ? n : run.startOver(n + 1);
    };
    const loop = async (run) => {
        for (let n = 1; ; n++) {
            if (await Promise.race([helper(run), run.sleep('t', 10)]))
                return n;
            await run.step('bill', () => sleep(2));
        }
    };
    const hoisted = async (run) => {
        const go = helper(run);
        await Promise.race([go, run.sleep('t', 10)]);
        await run.step('remind', () => sleep(2));
        return await go && 2;
    };
    for (const fn of [rounds, loop, hoisted]) {
        const job = await queue(fn);
        await t.run();
        await t.skip(15);
        await t.client.signalTask(job.id, true, {name: 'go'});
        assert.equal(await job.result({timeout: 100}), 2);
    }
});

scenario('a branch that has lost a race warns if it goes on beside the handler', async () => {
    const fulfil = (run) => run.sleep('pack', 10).then(() => run.step('ship', () => 1));
    for (const [next, warns] of [
        [(run) => run.sleep('refund', 60), true], [(run, branch) => branch, false],
        [(run, branch) => Promise.race([branch, run.sleep('again', 60)]), false]]) {
        const job = await queue(async (run) => {
            const branch = fulfil(run);
            await Promise.race([branch, run.sleep('deadline', 1)]);
            await next(run, branch);
        });
        await job.result();
        assert.equal(/step ship begins in a branch that has lost/.test(await outputOf(job)), warns);
    }
});

scenario('signals and deadlines keep their order while no worker is there', async () => {
    const listens = (end) => async (run) => {
        const items = [];
        (async () => {
            for (;;)
                items.push(await run.waitFor('add'));
        })();
        await end(run);
        const then = [...items], first = await run.step('first', () => then);
        await run.sleep('replay', 1);
        return [first, then];
    };
    for (const [end, pause] of [[(run) => run.sleep('grace', 25), 10],
                                [(run) => run.waitFor('checkout'), 10],
                                [(run) => run.waitFor('checkout'), 0]]) {
        const job = await queue(listens(end));
        await t.run();
        for (const item of [1, 2, 3, 'checkout', 4]) {
            await t.client.signalTask(job.id, item, {name: item === 'checkout' ? item : 'add'});
            await t.skip(pause);
        }
        assert.deepEqual(await job.result(), [[1, 2, 3], [1, 2, 3]]);
    }
});

scenario('each replay gets the outcomes in the same order', async () => {
    const folder = mkdtempSync(`${tmpdir()}/shapes`);
    for (const [i, branches] of drawn(process.env.WARM && !process.env.MANY ? 30 : 120).entries()) {
        const job = await shape.delay(`${folder}/${i}`, branches);
        if (i % 2)
            await t.client.signalTask(job.id, true, {name: 'go'});
        await t.run();
        await t.skip(i % 3 * 0.025);
        await job.result();
        check(`${folder}/${i}`, branches);
    }
    rmSync(folder, {recursive: true});
});

scenario('two new waits for one signal do not yield to each other', async () => {
    const folder = mkdtempSync(`${tmpdir()}/shapes`), branches = ['ww', 'Fw'];
    const job = await shape.delay(`${folder}/runs`, branches);
    await t.run();
    await t.skip(1);
    await t.client.signalTask(job.id, true, {name: 'go'});
    await job.result();
    check(`${folder}/runs`, branches);
    rmSync(folder, {recursive: true});
});

scenario('a retry or a child that does its work after it has lost warns', async () => {
    const retried = (run) => run.step('pay', () => assert.ok(run.attempt > 1),
                                      {retry_failed: 1, retry_delay: 60});
    const child = (run) => run.call('pay', double.options({start_time: '+60s'}), 1);
    for (const [pay, awaits] of [[retried, false], [child, false], [retried, true]]) {
        const job = await queue(async (run) => {
            const paid = pay(run);
            await Promise.race([paid, run.sleep('deadline', 5)]);
            await run.sleep('later', 600);
            return awaits && await paid;
        });
        await job.result();
        assert.equal(/step pay has lost a race, and has done/.test(await outputOf(job)), !awaits);
    }
});

scenario('a step that returns at once wins against a passed deadline', async () => {
    const job = await queue(async (run) => {
        const first = await Promise.race([run.sleep('deadline', 30),
            run.waitFor('paid').then(() => run.step('ship', () => 'shipped'))]);
        await run.sleep('replay', 1);
        return first;
    });
    await t.run();
    await t.client.signalTask(job.id, true, {name: 'paid'});
    await t.skip(60);
    assert.equal(await job.result(), 'shipped');
});

scenario('a deadline that overtakes the steps behind a signal warns', async () => {
    for (const [late, result] of [[0, 'shipped'], [60, undefined]]) {
        const job = await queue((run) => Promise.race([run.sleep('deadline', 30),
            run.waitFor('paid').then(() => run.step('ship', () => sleep(20, 'shipped')))]));
        await t.run();
        await t.client.signalTask(job.id, true, {name: 'paid'});
        await t.skip(late);
        assert.equal(await job.result() ?? undefined, result);
        assert.equal(/step ship acts on the signal of step paid/.test(await outputOf(job)), late > 0);
    }
});

scenario('a child counts from its end in a race, also in each replay', async () => {
    const works = task('works', {priority: 1}, async (run, before, after) => {
        await t.skip(before);
        await blocks.delay(after);
        return 'child';
    });
    const blocks = task('blocks', {priority: 1}, (run, seconds) => t.skip(seconds));
    for (const [before, after, winner] of [[10, 40, 'child'], [40, 10, 'late']]) {
        for (const order of ['slice', 'reverse']) {
            assert.deepEqual(await resultOf(async (run) => {
                const won = await Promise.race([
                    () => run.call('c', works, before, after),
                    () => run.sleep('t', 30).then(() => 'late')][order]().map((one) => one()));
                const first = await run.step('first', () => won);
                await run.sleep('replay', 1);
                return [first, won];
            }), [winner, winner]);
        }
    }
});

scenario('startOver warns of a signal that a listener has taken', async () => {
    const job = await queue(async (run, isNext) => {
        if (isNext)
            return;
        run.waitFor('cancel').then(() => note('cancel'));
        await run.sleep('month', 10);
        await run.sleep('bill', 10);
        await run.startOver(true);
    });
    await t.advance(15);
    await t.client.signalTask(job.id, true, {name: 'cancel'});
    await job.result();
    assert.match(await outputOf(job), /^.*step cancel has taken a signal in the background.*\n$/);
});

scenario('a listener that sets a flag gets no warning', async () => {
    const job = await queue(async (run) => {
        let isCancelled = false;
        run.waitFor('cancel').then(() => { isCancelled = true; });
        while (!isCancelled)
            await run.sleep('month', 10);
    });
    await t.advance(25);
    await t.client.signalTask(job.id, true, {name: 'cancel'});
    await job.result();
    assert.equal(await outputOf(job), '');
});

scenario('a race reports the signal that a loser with a callback takes', async () => {
    const warned = once(process, 'warning');
    const job = await queue((run) => Promise.race([run.waitFor('go').then(String), run.sleep('t', 1)])
        .then(() => run.sleep('more', 60)));
    await t.advance(5);
    assert.equal(await outputOf(job), '');
    await t.client.signalTask(job.id, true, {name: 'go'});
    await job.result();
    assert.match((await warned)[0].message, /go has taken .* a timeout, or use run.waitAny/);
    assert.match(process.env.WARM ? await outputOf(job) : (await job.status({output: true})).output, // Each replay repeats it.
                 /go has taken a signal after step t/);
});

scenario('waits that overlap warn of nothing if each signal is read', async () => {
    const remind = (run) => run.sleep('t', 1).then(() => run.step('remind', () => 1));
    for (const fn of [race, (run) => Promise.race([run.waitFor('a'), run.sleep('t', 1000)]),
                      (run) => Promise.all(['a', 'b', 'c'].map((name) => run.waitFor(name))),
                      (run) => remind(run) && run.waitFor('c', {timeout: '1h'})]) {
        const job = await queue(fn);
        for (const name of 'abc') {
            await t.advance(5);
            if ((await job.status()).status === 'QUEUED')
                await t.client.signalTask(job.id, true, {name});
        }
        await job.result();
        assert.doesNotMatch(await outputOf(job), /race|await missing/, String(fn));
    }
});

scenario('a wait that is raced again gets its signal', async () => {
    const job = await queue(async (run) => {
        const approval = run.waitFor('go');
        while (!await Promise.race([approval, run.sleep('t', 10)]))
            await run.step('remind', () => sleep(5));
        return approval;
    });
    await t.run();
    await t.skip(20);
    await t.client.signalTask(job.id, 7, {name: 'go'});
    assert.equal(await job.result(), 7);
    assert.equal(await outputOf(job), '');
});

scenario('so do the waits of a Promise.all', async () => {
    const job = await queue(async (run) => {
        const both = Promise.all([run.waitFor('a'), run.waitFor('b')]);
        while (!await Promise.race([both, run.sleep('t', 10)]))
            await run.step('remind', () => 1);
        return both;
    });
    for (const name of 'ab') {
        await t.advance(15);
        await t.client.signalTask(job.id, name, {name});
    }
    assert.deepEqual(await job.result(), ['a', 'b']);
    assert.equal(await outputOf(job), '');
});

scenario('a wait that has lost against a step reports its signal', async () => {
    const job = await queue(async (run) => {
        await Promise.race([run.waitFor('cancel').then(String), run.step('ship', () => 1)]);
        await run.sleep('more', 60);
    });
    await t.advance(5);
    await t.client.signalTask(job.id, true, {name: 'cancel'});
    await job.result();
    assert.match(await outputOf(job), /step cancel has taken a signal after a race/);
});

scenario('waits at once that share a signal are warned of', async () => {
    const job = await queue((run) => Promise.all(
        ['a', 'b'].map((one) => run.waitAny([one, 'cancel'], {timeout: 1}))));
    await job.result();
    assert.match(await outputOf(job), /both wait for the signal cancel/);
});

scenario('a later wait gets the signal before the losers of races', async () => {
    const again = (run) => race(run).then(() => race(run)).then(() => run.waitFor('go', {timeout: 20}));
    assert.equal(await resultOf(again), null);
    const job = await queue(again);
    await t.advance(5);
    await t.client.signalTask(job.id, 7, {name: 'go'});
    assert.equal(await job.result(), 7);
});

scenario('the loser of a race holds up no other wait', async () => {
    const job = await queue((run) => race(run).then(() => run.waitFor('manager')));
    await t.advance(5);
    await t.client.signalTask(job.id, 7, {name: 'manager'});
    assert.equal(await job.result(), 7);
});

scenario('the earliest event wins a race', async () => {
    const races = (run) => ({a: run.waitFor('a'), t: run.sleep('t', 1000), b: run.waitFor('b')});
    for (const events of ['bat', 'tab', 'atb']) {
        done.length = 0;
        const job = await queue(async (run) => {
            note(await Promise.race(Object.entries(races(run))
                .map(([name, wait]) => wait.then(() => name))));
            await run.sleep('more', 60);
        });
        await t.run();
        for (const name of events)
            await (name === 't' ? t.skip(2000) : t.client.signalTask(job.id, true, {name}));
        await job.result();
        assert.deepEqual(new Set(done), new Set(events[0]));
    }
});

scenario('a step that has lost against a timer loses in each replay', async () => {
    await resultOf(async (run) => {
        const timer = sleep(20, 'timer');
        note(await Promise.race([run.step('slow', () => timer.then(() => sleep(20, 'step'))), timer]));
        await run.sleep('s', 1);
    });
    assert.deepEqual(done, process.env.WARM ? done.map(() => 'timer') : ['timer', 'timer']); // It may not replay.
});

scenario('a timer does not win against a step that waits for its limit or its retry', async () => {
    await t.client.setLimit('api', {rate: 1, per: 60, burst: 1});
    for (const options of [{limits: ['api']}, {retry_failed: 1}]) {
        for (const onLate of [() => 'late', assert.fail]) {
            let nTries = 0;
            done.length = 0;
            await resultOf(async (run) => {
                await run.step('first', () => 1, options);
                const step = run.step('second', () => assert.ok(options.limits || nTries++ > 0), options);
                // Only the first run has the timer, so a busy machine does not let it win later.
                const timer = run.task.workflow?.steps > 0 ? new Promise(() => {}) : sleep(150).then(onLate);
                note(await Promise.race([step.then(() => 'step'), timer]));
            });
            assert.deepEqual(done, ['step']);
        }
    }
});

scenario('a wait that has lost against a timer loses in each replay', async () => {
    const waits = {signal: (run) => run.waitFor('go'), sleep: (run) => run.sleep('nap', 1),
                   call: (run) => run.call('c', double, 2), map: (run) => run.map('m', double, [1, 2])};
    for (const [kind, begin] of Object.entries(waits)) {
        done.length = 0;
        const job = await queue(async (run) => {
            const wait = begin(run), race = Promise.race([wait.then(() => 'wait'), sleep(30, 'timer')]);
            note((await Promise.all([race, run.step('beside', () => 1)]))[0]);
            await run.sleep('first', 60);
            await wait;
            await run.sleep('second', 60);
        });
        await t.run();
        await t.client.signalTask(job.id, true, {name: 'go'});
        await job.result();
        assert.deepEqual(new Set(done), new Set(['timer']), kind);
    }
});

scenario('such a wait leaves its signal to a later one', async () => {
    const job = await queue(async (run) => {
        note(await Promise.race([run.waitFor('go'), sleep(30, 'timer')]));
        return run.waitFor('go', {timeout: 60});
    });
    await t.run();
    await t.client.signalTask(job.id, 7, {name: 'go'});
    assert.deepEqual([await job.result(), new Set(done)], [7, new Set(['timer'])]);
});

scenario('a replay waits for no timer that has lost', async () => {
    const timers = [];
    const late = () => new Promise((go) => timers.push(setTimeout(() => go(note('late')), 4900)));
    for (const rivals of [(run) => [run.waitFor('early')], (run) => [run.waitFor('never'), run.step('quick', () => 1)]]) {
        const job = await queue(async (run) => {
            await run.sleep('first', 60);
            await Promise.race([...rivals(run), late()]).finally(() => timers.forEach(clearTimeout));
            await run.sleep('more', 60);
        });
        await t.client.signalTask(job.id, true, {name: 'early'});
        await job.result();
    }
    assert.deepEqual(done, []);
});

scenario('a wait that races a branch holds no step of it until its timer fires', async () => {
    let nTries = 0;
    const work = (run) => {
        const step = run.step('flaky', () => assert.ok(nTries++ > 0), {retry_failed: 1});
        const {promise: late, resolve} = Promise.withResolvers();
        const timer = setTimeout(resolve, run.task.workflow?.steps > 0 ? 4900 : 150, 'late');
        return Promise.race([step.then(() => 'step'), late]).finally(() => clearTimeout(timer));
    };
    assert.equal(await resultOf((run) => Promise.race([run.waitFor('cancel'), work(run)])), 'step');
});

scenario('AbortSignal.timeout does not end a wait', async () => {
    assert.equal(await resultOf((run) => Promise.race([
        run.sleep('s', 60).then(() => 'slept'), once(AbortSignal.timeout(4900), 'abort')])), 'slept');
});

scenario('Stint does not fire a timer beside a wait', async () => {
    const timers = [];
    const late = () => new Promise((resolve) => timers.push(setTimeout(resolve, 1e6, 'late')));
    const job = await queue((run) => Promise.race([run.waitFor('x'), late()]));
    await t.advance(2000);
    await t.client.signalTask(job.id, 7, {name: 'x'});
    assert.equal(await job.result().finally(() => timers.forEach(clearTimeout)), 7);
});

scenario('a child that wins against a reminder leaves no warning', async () => {
    const job = await queue((run) => Promise.race([run.call('c', double, 2), run.sleep('late', 60)]));
    assert.deepEqual([await job.result(), await outputOf(job)], [4, '']);
});
