// SPDX-License-Identifier: MIT
// The warnings of a timer that beats a failure, of a minified class, of a sleep that a step outlasts,
// and of a missing await.
import assert from 'node:assert/strict';
import test from 'node:test';
import {setTimeout as sleep} from 'node:timers/promises';

import {task, testing} from '../index.js';

let nTasks = 0;

const fail = () => Promise.reject(new Error('down'));
const hotel = async (run) => run.step('hotel', fail);

// Returns what all runs of the handler have printed.
async function outputOf(handler, ...args) {
    const t = await testing();
    const job = await task(`flow${++nTasks}`, handler).delay(...args);
    await job.result().catch(() => {});
    const {runs} = await job.status({runs: true});
    await t.close();
    return runs.map((run) => run.output ?? '').join('');
}

test('Promise.all calls the then of a query once', async () => {
    let n = 0;
    await outputOf((run) => Promise.all([run.step('a', () => 1), {then: (give) => give(++n)}]));
    assert.equal(n, 1);
});

test('a timer that fires while a failure waits warns', async () => {
    const timed = (ms) => outputOf((run) => Promise.allSettled([
        Promise.race([hotel(run), sleep(ms, undefined, {ref: false})]),
        run.step('slow', () => sleep(600))]));
    assert.match(await timed(300), /step hotel has failed, and a timer has fired/);
    assert.doesNotMatch(await timed(60000), /timer/);
});

test('an error of a class that seems minified warns', async () => {
    class lu extends Error {}
    assert.match(await outputOf((run) => run.step('a', () => Promise.reject(new lu()))),
                 /the error of step a has the class lu\. .* minifier/);
});

test('a step warns if it calls a task without the retries of that task', async () => {
    const retried = task('retried', {retry_failed: 3}, () => 1), plain = task('plain', () => 1);
    assert.match(await outputOf((run) => run.step('a', () => retried(run))), /step a calls retried as a plain/);
    assert.equal(await outputOf(async (run) => {
        await run.step('a', () => retried(run), {retry_failed: 3});
        await run.step('b', () => plain(run));
        retried(run);
    }), '');
});

test('a sleep whose time passes during the step that it races warns', async () => {
    const warns = async (how, seconds) => /the time of step late has passed during step work/.test(
        await outputOf(async (run) => {
            await Promise[how]([run.step('work', () => sleep(100)), run.sleep('late', seconds)]);
            await run.sleep('s', 1);
        }));
    assert.deepEqual([await warns('race', 0.01), await warns('race', 60), await warns('all', 0.01)],
                     [true, false, false]);
});

test('many steps may listen to the signal', async (context) => {
    const {mock} = context.mock.method(process, 'emitWarning');
    await outputOf((run) => Promise.all(Array.from(
        {length: 20}, (_, i) => run.step(`s${i}`, ({signal}) => sleep(1, null, {signal})))));
    assert.equal(mock.callCount(), 0);
});

test('waitAny refuses a span behind its list', async () => {
    assert.match(await outputOf((run) => run.waitAny(['a'], '1s')), /and then \{timeout\}/);
});

test('a missing await is named, in a result and behind the return', async (context) => {
    const t = await testing();
    const job = await task('unawaited', (run) => ({receipt: run.step('a', () => 1)})).delay();
    await assert.rejects(job.result(), /Promise/);
    await t.close();
    const {mock} = context.mock.method(process, 'emitWarning', () => {});
    let late;
    await outputOf(async (run) => {
        await run.step('a', () => 1);
        late = () => run.step('mail', () => 1);
    });
    late();
    assert.match(mock.calls[0].arguments[0], /has returned before step mail, which does not run/);
});

test('startOver fails after a sleep or a wait that nothing awaits', async (context) => {
    const t = await testing();
    context.after(() => t.close());
    for (const wait of [(run) => run.sleep('month', '30d'), (run) => run.waitFor('month')]) {
        let nBills = 0;
        const job = await task(`flow${++nTasks}`, {retry_failed: 3}, async (run) => {
            wait(run);
            return await run.step('bill', () => ++nBills) < 3 && run.startOver();
        }).delay();
        await assert.rejects(job.result(), /nothing has awaited step month, so startOver/);
        assert.equal(nBills, 1);
    }
});

test('a round that leaves a deadline unused starts over with a warning', async () => {
    let nRounds = 0;
    assert.match(await outputOf(async (run, isLast) => {
        if (isLast)
            return nRounds++;
        run.sleep('deadline', 60);
        await run.sleep('rest', 1);
        return run.startOver(true);
    }), /nothing has awaited step deadline before startOver/);
    assert.equal(nRounds, 1);
});

test('startOver refuses a race or a helper without await', async () => {
    for (const month of [(run) => Promise.race([run.sleep('month', '30d'), run.waitFor('cancel')]),
                         async (run) => { await run.sleep('month', '30d'); }]) {
        assert.match(await outputOf((run, isLast) => isLast || month(run) && run.startOver(true)),
                     /Error: startOver would end (a race|the branch of step month)/);
        assert.equal(await outputOf((run, isLast) => isLast || month(run).then(() => run.startOver(true))), '');
    }
});

test('startOver warns of an argument that does not arrive as the function may expect', async () => {
    const pager = (...next) => outputOf((run, n, cursor = 'first') => n ? cursor : run.startOver(1, ...next), 0, 'b');
    assert.match(await pager(), /leaves out argument 2/);
    assert.equal(await pager(undefined) + await pager('c'), '');
});

test('a value, a sleep or a wait that nothing awaits warns', async () => {
    assert.match(await outputOf((run) => run.waitFor('ok', {timeout: 1}) && run.sleep('week', 7)),
                 /nothing has awaited step ok/);
    assert.match(await outputOf((run) => run.step('stock', () => false) ? 'ship' : 'wait'),
                 /nothing has awaited step stock/);
    assert.match(await outputOf((run) => run.sleep('day', 1) && run.sleep('week', 7)),
                 /nothing has awaited step day/);
    assert.equal(await outputOf(async (run) => {
        const price = run.step('price', () => 5);
        run.step('audit', () => {});
        await run.sleep('day', 1);
        return price;
    }), '');
});

test('an undo waits for the rest of a Promise.all within the step, or warns', async () => {
    const saga = (book) => outputOf((run) =>
        run.step('both', () => Promise.all([fail(), book(run)]), {timeout: 4})
            .catch((err) => run.log(`undo after ${err.error}`)));
    assert.match(await saga((run) => sleep(50).then(() => run.log('booked'))), /^booked\s*undo/);
    assert.match(await saga(() => new Promise(() => {})),
                 /rest of its Promise.all goes on[^]*undo after Error: down/);
});

test('a failure names the option that a deployment has raised', async (context) => {
    const t = await testing();
    context.after(() => t.close());
    const deployed = task('deployed', {timeout: 20, retry_failed: 1},
                          (run) => run.step('s', () => t.skip(30)));
    for (const old of [{timeout: 10}, {retry_failed: 0}, {}]) {
        const job = await deployed.options(old).delay();
        await assert.rejects(job.result());
        const {output} = await job.status({output: true});
        assert.equal(/keeps the (\S+)/.exec(output)?.[1], Object.entries(old)[0]?.join('='));
    }
});

test('a test, which shows no output, gets each warning', async (context) => {
    const {mock} = context.mock.method(process, 'emitWarning', () => {});
    await outputOf(async (run) => {
        await run.step('look', () => ({Müller: new WeakMap()}));
        if ((run.state ?? 0) < 3)
            run.again({state: (run.state ?? 0) + 1});
    });
    await outputOf((run) => void run.sleep('night', 60));
    const shown = mock.calls.map((call) => call.arguments[0]).join('\n');
    assert.match(shown, /could not be stored whole[^]*calls again\(\)[^]*returned while step night waits/);
    assert.doesNotMatch(shown, /Müller/);
});

test('allSettled does not hide that a step was refused', async () => {
    assert.match(await outputOf(async (run) => {
        await Promise.allSettled([run.step('a#top', () => 1), run.step('b', () => 1, {retries: 3})]);
    }), /^stint: a step was refused: .*a#top.*\nstint: a step was refused: .*retries/);
});
