// SPDX-License-Identifier: MIT
// What startOver does beside other branches.
// client/python/tests/test_open_branches.py has the same cases.
import assert from 'node:assert/strict';
import {setTimeout as sleep} from 'node:timers/promises';

import {done, double, failureOf, note, outputOf, queue, scenario, t} from './scenario.mjs';

const day = (run) => run.sleep('day', 60);
const pack = (run) => run.sleep('packing', 90).then(() => run.step('ship', () => note('ship')));
const approve = async (run, name = 'order') => await run.waitFor(name, {timeout: 70});

async function listen(run) {
    while (await run.waitFor('order'))
        await pack(run);
}

// Starts over behind each function, with an order and without.
async function* jobs(...firsts) {
    for (const first of firsts) {
        for (const hasOrder of [false, true]) {
            const job = await queue((run, how) => how ?? first(run).then(() => run.startOver('again')),
                                    {retry_failed: 1, retry_delay: 10});
            if (hasOrder)
                await t.client.signalTask(job.id, true, {name: 'order'});
            yield job;
        }
    }
}

scenario('it refuses a listener, whether that is busy or not', async () => {
    for await (const job of jobs(
        (run) => listen(run) && day(run),
        (run) => Promise.all([listen(run), run.step('charge', () => assert.fail())]).catch(() => {}))) {
        assert.match((await failureOf(job)).error, /order waits in a branch|the branch of step packing/);
        assert.equal((await job.status()).times_failed, 1);
    }
});

scenario('a race gives up a listener until that reads a signal', async () => {
    const dropsLate = async (run) => {
        const listener = listen(run);
        await day(run);
        await Promise.race([listener, run.sleep('drop', 0)]);
    };
    for (const first of [
        (run) => Promise.race([listen(run), day(run)]), dropsLate,
        (run) => Promise.race([run.sleep('a', 1).then(() => listen(run)), day(run)]),
        (run) => Promise.race([run.sleep('a', 70).then(() => approve(run)), day(run)]).then(() => day(run))]) {
        const both = jobs(first);
        assert.equal(await (await both.next()).value.result(), 'again');
        assert.match((await failureOf((await both.next()).value)).error, /order waits in a branch/);
    }
});

scenario('it waits for the rest of a failed Promise.all', async () => {
    const {value: job} = await jobs((run) => Promise.all([
        run.call('a', double, 7).then(note), pack(run), run.step('charge', () => assert.fail())])
        .catch(() => {})).next();
    assert.deepEqual([await job.result(), done.slice(-2)], ['again', [14, 'ship']]);
    assert.doesNotMatch(await outputOf(job), /stint:/);
});

scenario('a timer and a cancel may be any function', async () => {
    const timer = async (run) => assert.fail(await day(run));
    const rounds = (child) => async (run) => {
        for (let i = 0; i < 3; i++) {
            await approve(run);
            await Promise.race([run.call('c', child, 1).then(String), timer(run), approve(run, 'cancel')])
                .catch(() => {});
        }
    };
    const many = (run) => Promise.all([1, 2, 3].map((n) => run.step(`a${n}`, Date.now)
        .then(() => Promise.race([run.call(`c${n}`, double, n), timer(run)]))));
    for await (const job of jobs(rounds(double), rounds('nobody'), many,
                                 (run) => Promise.race([rounds(double)(run), run.waitFor('end').then(String)])))
        assert.equal(await job.result(), 'again');
});

scenario('it refuses a branch that nothing has given up', async () => {
    for await (const job of jobs(
        (run) => pack(run) && day(run), async (run) => { pack(run); },
        (run) => run.call('packing', 'nobody') && day(run),
        (run) => Promise.race([pack(run), pack(run), run.call('b', double, 1)]),
        (run) => Promise.race([pack(run), pack(run), run.step('a', Date.now).then(() => day(run))]),
        (run) => Promise.race([run.step('a', Date.now).then(() => pack(run)), run.call('b', double, 1)]),
        (run) => Promise.race([run.call('packing', 'nobody'), run.call('b', double, 1)]),
        (run) => Promise.race([run.call('packing', 'nobody').then(note), run.call('b', double, 1)])))
        assert.match((await failureOf(job)).error, /the branch of step packing. Await it first/);
});

scenario('it refuses a caller within a race', async () => {
    for await (const job of jobs(
        (run) => Promise.race([day(run).then(() => run.startOver('again')), run.sleep('end', 99)])))
        assert.match((await failureOf(job)).error, /Await the race, and start over behind it/);
});

scenario('a refusal keeps the steps for a requeue', async () => {
    const {value: job} = await jobs(async (run) => {
        const packed = pack(run);
        await run.step('bill', () => note('bill'));
        return done.includes('mended') && packed;
    }).next();
    await failureOf(job);
    note('mended');
    await t.client.requeueTask(job.id);
    assert.deepEqual([await job.result(), done], ['again', ['bill', 'mended', 'ship']]);
});

scenario('it ends what the function has given up', async () => {
    const racesLate = async (run) => {
        const packed = pack(run);
        await run.sleep('first', 1);
        await Promise.race([packed, run.waitFor('order', {timeout: 60})]);
    };
    for await (const job of jobs(
        (run) => Promise.race([pack(run), run.waitFor('order', {timeout: 60}).then(() => 'tag')]),
        (run) => Promise.race([run.waitFor('order'), day(run)]), racesLate,
        (run) => Promise.race(new Set([pack(run), day(run)])),
        (run) => Promise.race([Promise.all([pack(run), Promise.allSettled([pack(run), pack(run)])]), day(run)]),
        (run) => Promise.race([Promise.race([pack(run), run.call('a', 'nobody')]), day(run)]),
        (run) => Promise.race([run.step('a', Date.now), day(run).then(() => { throw new Error('late'); })]),
        (run) => Promise.race([pack(run), run.waitFor('order', {timeout: 60}).then(() => {
            throw new Error('cancelled');
        })]).catch(() => {}),
        (run) => run.call('a', {function: 'nobody', detached: true}) && day(run)))
        assert.deepEqual([await job.result(), done], ['again', []]);
});

scenario('branches that it has awaited may read signals', async () => {
    for await (const job of jobs((run) => Promise.all([approve(run), approve(run, 'boss')]),
                                 (run) => Promise.race([approve(run), run.waitFor('cancel')])))
        assert.deepEqual([await job.result(), await outputOf(job)], ['again', '']);
});

scenario('it counts as acting on the signal that wins against reminders', async () => {
    const {value: job} = await jobs(
        (run) => Promise.race([day(run).then(() => pack(run)), run.waitFor('order')])).next();
    await t.advance(70);
    await t.client.signalTask(job.id, true, {name: 'order'});
    assert.deepEqual([await job.result(), await outputOf(job)], ['again', '']);
});

scenario('a loser does not undo the end of the function', async () => {
    const job = await queue((run, how) => how ?? Promise.race([
        run.waitFor('cancel'), run.step('work', () => sleep(50)).then(() => run.startOver('again'))]));
    await t.client.signalTask(job.id, 'cancelled', {name: 'cancel'});
    assert.equal(await job.result(), 'cancelled');
});

scenario('nor does it overrule a cancel while the function cleans up', async () => {
    const job = await queue((run, how) => how ?? Promise.race([
        run.waitFor('cancel'), day(run).then(() => run.startOver('again'))])
        .then(() => run.step('confirm', Date.now)).then(() => pack(run)));
    await t.client.signalTask(job.id, true, {name: 'cancel'});
    assert.match((await failureOf(job)).error, /the branch of step packing/);
});

scenario('a race gives up nothing that stands outside it', async () => {
    const mail = async (run) => note(await run.call('mail', 'nobody'));
    const timed = (run) => Promise.race([Promise.all([pack(run), pack(run)]), day(run)]);
    for await (const job of jobs(
        (run) => run.call('mail', 'nobody') && timed(run), (run) => mail(run) && timed(run),
        (run) => Promise.race([mail(run), run.call('b', double, 1)]).then(() => timed(run)),
        (run) => Promise.race([run.call('mail', 'nobody'), run.call('b', double, 1)]).then(() => timed(run))))
        assert.match((await failureOf(job)).error, /the branch of step mail/);
});

scenario('it names the children that it stops', async () => {
    for await (const job of jobs((run) => Promise.race([run.call('mail', 'nobodyHasThis'), day(run)]))) {
        await job.result();
        assert.match(await outputOf(job), /stops the children of step mail/);
    }
});

scenario('it names an argument that is no JSON', async () => {
    const job = await queue((run) => run.startOver(1, {left: Infinity}));
    assert.match((await failureOf(job)).error, /startOver: argument 2 holds Infinity/);
});
