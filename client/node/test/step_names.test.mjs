// SPDX-License-Identifier: MIT
// The names of steps and waits, and the deployments that change them.
// client/python/tests/test_step_names.py has the same cases.
import assert from 'node:assert/strict';
import {EventEmitter, once} from 'node:events';
import {Readable} from 'node:stream';
import {setTimeout as sleep} from 'node:timers/promises';

import {deploy, done, double, failureOf, note, outputOf, queue, runsOf, scenario, t} from './scenario.mjs';

const RACE = /share the step name get, and await something that is no step/;
/** Each branch bills a customer, after it has awaited `before`. */
const bills = (before, stepMs = 0) => (run) => Promise.allSettled([0, 1].map(async (n) => {
    await before(run, n);
    const invoice = await run.step('get', () => sleep(stepMs).then(() => note(n)));
    await run.sleep(`nap ${n}`, 1);
    return invoice;
})).then((all) => all.map(({value}) => value));

scenario('branches that share a name and await something else fail before the second step', async () => {
    for (const before of [() => sleep(1), (run, n) => sleep(n * 50),
                          (run, n) => run.step(`load ${n}`, () => n).then(() => sleep(1))]) {
        done.length = 0;
        assert.match((await failureOf(await queue(bills(before, 300)))).message, RACE);
        assert.ok(done.length <= 1, String(done));
    }
});

/** Awaits an answer that comes within an event of something else, as from a pooled connection. */
function pooled() {
    const pool = new EventEmitter().setMaxListeners(0);
    const timer = setInterval(() => pool.emit('answer'), 2);
    return {ask: () => once(pool, 'answer'), [Symbol.dispose]: () => clearInterval(timer)};
}

scenario('branches that share a name fail even if their steps never overlap', async () => {
    using pool = pooled();
    const firstHasEnded = async () => {
        while (done.length === 0)
            await pool.ask();
        await sleep(20);
    };
    const load = (run, n) => run.step(`load ${n}`, () => n);
    const shapes = [(run, n) => n ? firstHasEnded() : sleep(1),
                    (run, n) => n ? firstHasEnded() : pool.ask(),
                    (run, n) => load(run, n).then(() => n ? firstHasEnded() : sleep(1)),
                    (run, n) => n ? firstHasEnded() : load(run, n),
                    (run, n) => n ? run.step('load', firstHasEnded) : sleep(1)];
    for (const before of shapes) {
        done.length = 0;
        const job = await queue((run) => Promise.all([0, 1].map(async (n) => {
            await before(run, n);
            return run.step('get', () => note(n));
        })));
        assert.match((await failureOf(job)).message, RACE, String(before));
        assert.deepEqual(done, [0], String(before));
    }
});

scenario('a branch may repeat its own name, whatever it awaits', async () => {
    using pool = pooled();
    const ROUNDS = [1, 2, 3];
    const inTurn = async (round) => {
        const all = [];
        for (const n of ROUNDS)
            all.push(await round(n));
        return all;
    };
    const wrapped = async (work) => {
        const value = await work();
        await pool.ask();
        return value;
    };
    const late = (step) => (n) => pool.ask().then(() => step(n));
    const shapes = [
        (step) => inTurn((n) => step(n).finally(() => sleep(1))),
        (step) => inTurn(late(step)),
        (step) => inTurn((n) => wrapped(() => wrapped(() => late(step)(n)))),
        (step) => inTurn(async (n) => (await Promise.all([late(step)(n), sleep(20)]))[0]),
        (step) => inTurn((n) => Promise.race([late(step)(n), new Promise(() => {})])),
        (step) => inTurn(async (n) => {
            const begun = late(step)(n);
            await sleep(20);
            return begun;
        }),
        (step) => Array.fromAsync(ROUNDS, late(step)),
        (step) => Readable.from(ROUNDS).map(late(step)).toArray(),
        (step) => Array.fromAsync(async function* () {
            for (const n of ROUNDS)
                yield late(step)(n);
        }()),
        (step) => ROUNDS.reduce((last, n) => last.then(async (all) => [...all, await late(step)(n)]),
                                Promise.resolve([])),
        (step) => new Promise((end) => {
            const next = (all) => all.length === ROUNDS.length ? end(all)
                : setTimeout(() => step(all.length + 1).then((value) => next([...all, value])), 1);
            next([]);
        })];
    for (const shape of shapes) {
        done.length = 0;
        const job = await queue(async (run) => {
            const both = await Promise.all(['a', 'b'].map(
                (name) => shape((n) => run.step(name, () => note(name + n)))));
            await run.sleep('nap', 1);
            return both;
        });
        assert.deepEqual([await job.result().catch(String), done.length, await outputOf(job)],
                         [[['a1', 'a2', 'a3'], ['b1', 'b2', 'b3']], 6, ''], String(shape));
    }
});

scenario('branches that await only steps may share a name', async () => {
    for (const before of [() => null, (run, n) => run.step('load', () => sleep(50 - n * 50)),
                          (run, n) => run.sleep('rest', 2 - n), (run, n) => run.save(n).then(() => n)]) {
        const job = await queue(async (run) => {
            await bills(() => null)(run);
            await sleep(1);
            return bills(before)(run);
        });
        assert.deepEqual(await job.result(), [0, 1]);
    }
    const together = await queue((run) => Promise.all([1, 2].map((n) => run.step('get', () => n))));
    await together.result();
    assert.equal(await outputOf(together), '');
});

scenario('a workflow that has stored such steps goes on, with a warning', async () => {
    const job = await queue(bills(() => null));
    await t.run();
    deploy(bills((run, n) => sleep(1 + n * 50)));
    assert.deepEqual([await job.result(), done], [[0, 1], [0, 1]]);
    assert.match(await outputOf(job), /share the step name get/);
});

scenario('deployments can change the signals of a wait with a name', async () => {
    const order = (others) => async (run) => {
        const wait = () => others.length > 0
            ? run.waitAny([...others, 'paid'], {timeout: 9, step: 'paid'})
            : run.waitFor('paid', {timeout: 9}).then((data) => data && {name: 'paid', data});
        return [await wait(), await wait(), await wait(), await run.waitAny(['paid', 'void'])];
    };
    const versions = [[], ['void'], ['late', 'void']].map(order);
    for (const old of versions) {
        for (const changed of versions.filter((one) => one !== old)) {
            const job = await queue(old);
            for (const [n, version] of [[1, old], [2, changed]]) {
                deploy(version);
                await t.client.signalTask(job.id, n, {name: 'paid'});
                await t.advance(1);
            }
            deploy(old); // The third wait has a deadline, and keeps it.
            await t.advance(9);
            deploy(changed);
            await t.client.signalTask(job.id, 3, {name: 'void'});
            assert.deepEqual(await job.result(), [
                {name: 'paid', data: 1}, {name: 'paid', data: 2}, null, {name: 'void', data: 3}]);
        }
    }
});

scenario('a wait that does not fit what is stored fails until it does', async () => {
    const order = (names, step) => async (run) => [
        await (names.length > 1 ? run.waitAny(names, {step}) : run.waitFor(names[0], {step})),
        await run.waitFor('shipped')];
    for (const [changed, error] of [[order(['paid']), /has got the signal void/],
                                    [order(['late', 'void']), /pass \{step: 'paid\|void'/],
                                    [order(['late', 'paid']), /pass \{step: 'paid\|void'/],
                                    [order(['late', 'paid'], 'mine'), /pass \{step: 'paid\|void'/],
                                    [order(['paid'], 'paid|void'), /has got the signal void/]]) {
        const job = await queue(order(['void', 'paid']));
        await t.client.signalTask(job.id, 1, {name: 'void'});
        await t.advance(1);
        deploy(changed);
        await t.client.signalTask(job.id, 2, {name: 'shipped'});
        assert.match((await failureOf(job)).error, error);
        deploy(order(['"late"', 'void'], 'paid|void'));
        await t.client.requeueTask(job.id);
        assert.deepEqual(await job.result(), [{name: 'void', data: 1}, 2]);
    }
});

scenario('a deployment can add and remove waits with their own names', async () => {
    for (const wait of [(run, step) => run.waitFor('ok', {step}),
                        async (run, step) => (await run.waitAny(['no', 'ok'], {step})).data,
                        async (run, step) => (await run.waitAny(['ok', step], {step})).data]) {
        const stages = (first) => async (run) => [
            await wait(run, first), await wait(run, 'team'), await wait(run, 'finance')];
        const job = await queue(stages('boss'));
        for (const n of [1, 2])
            await t.client.signalTask(job.id, n, {name: 'ok'});
        await t.advance(1);
        deploy(stages('legal'));
        for (const n of [3, 4])
            await t.client.signalTask(job.id, n, {name: 'ok'});
        assert.deepEqual(await job.result(), [3, 2, 4]);
    }
});

scenario('a wait that gets a name keeps what is stored', async () => {
    const order = (names) => async (run) => {
        const got = [];
        for (const step of names)
            got.push((await run.waitAny(['ok', 'no'], {timeout: 9, step}))?.data ?? null);
        return [...got, await run.waitFor('shipped')];
    };
    for (const names of [['a', 'b', 'c'], ['ok', 'ok', 'ok']]) {
        const job = await queue(order([undefined, undefined, undefined]));
        await t.client.signalTask(job.id, 1, {name: 'ok'});
        await t.advance(5);
        deploy(order(names));
        await t.client.signalTask(job.id, 2, {name: 'no'});
        await t.advance(1);
        await t.client.signalTask(job.id, 3, {name: 'shipped'});
        assert.deepEqual(await job.result(), [1, 2, null, 3]);
    }
});

scenario('a new wait with a name does not take that of a later one', async () => {
    const order = (isNew) => async (run) => {
        const early = isNew && await run.waitFor('cancel', {timeout: 0, step: 'early'});
        await run.step('ship', () => 1);
        return [early, await run.waitFor('cancel'), await run.sleep('s', 9)];
    };
    const job = await queue(order(false));
    await t.client.signalTask(job.id, 1, {name: 'cancel'});
    await t.advance(1);
    deploy(order(true));
    assert.deepEqual(await job.result(), [null, 1, null]);
});

scenario('a step that is added to a loop warns once', async () => {
    const monthly = (...names) => async (run) => {
        for (let i = 0; i < 5; i++) {
            for (const name of names)
                await run.step(name, () => 0);
            await run.sleep('month', 10);
        }
    };
    const job = await queue(monthly('bill'));
    await t.advance(25);
    deploy(monthly('bill', 'receipt'));
    await job.result();
    assert.equal((await outputOf(job)).match(/step receipt is new/g).length, 1);
});

// Runs `before` until it waits for the signal go, and then `after`. Returns the output of the end.
async function deployed(before, after) {
    const job = await queue(before);
    await t.run();
    deploy(after);
    await t.client.signalTask(job.id, true, {name: 'go'});
    await job.result();
    return (await runsOf(job)).at(-1).output ?? '';
}

scenario('a return before the first step warns', async () => {
    const waits = (run) => run.waitFor('go');
    assert.match(await deployed(waits, () => 'handled'), /has returned before its first step/);
    assert.equal(await deployed(waits, (run) => run.state), '');
});

scenario('a step that takes the name of a removed one warns', async () => {
    assert.match(await deployed(async (run) => {
        await run.step('mail', () => 'welcome');
        await run.waitFor('go');
    }, async (run) => {
        await run.waitFor('go');
        await run.step('new', () => 1).then(() => run.waitFor('x', {timeout: 1}));
        await run.step('mail', () => 'bye');
    }), /step mail was stored before step x, and now comes after it/);
    const naps = (n) => async (run) => {
        for (let i = 0; i < n; i++)
            await run.sleep('nap', 0);
        await run.waitFor('go');
    };
    assert.match(await deployed(naps(2), naps(1)), /has not come to the stored step nap#2/);
});

const inTurn = (...names) => async (run) => {
    for (const name of names)
        await run.step(name, () => 1);
    await run.waitFor('go');
    await run.sleep('nap', 1);
};

scenario('a renamed step warns, and so does a new branch before a stored step', async () => {
    assert.match(await deployed(inTurn('a', 'b'), inTurn('new', 'b')),
                 /has not come to the stored step a\./);
    assert.match(await deployed(inTurn('a', 'ship'), (run) => run.step('a', () => 1)),
                 /has not come to the stored step ship\./);
});

scenario('a stored step is missed at startOver, and a new wait before it warns once', async () => {
    const outputAfter = async (after) => {
        const job = await queue(inTurn('a'));
        await t.run();
        deploy(after);
        await t.client.signalTask(job.id, true, {name: 'go'});
        await job.result();
        return [await outputOf(job), job.id];
    };
    const [output, id] = await outputAfter(
        (run, isLast) => isLast || inTurn('new')(run).then(() => run.startOver(true)));
    assert.match(output, new RegExp(`^(.*has not come to the stored step a\\..*${id}\\)\\n){2}$`));
    const [paused] = await outputAfter((run) => run.sleep('new', 1).then(() => inTurn('a')(run)));
    assert.doesNotMatch(paused, /has not come to/);
    assert.equal(paused.split('new step, before the stored step a.').length - 1, 1);
});

scenario('a renamed step warns before the workflow ends', async () => {
    const paying = (name) => (run) => run.step(name, () => 1).then(() => run.waitFor('go'))
        .then(() => run.waitFor('never'));
    const job = await queue(paying('a'));
    await t.run();
    deploy(paying('new'));
    await t.client.signalTask(job.id, true, {name: 'go'});
    await t.run();
    assert.match(await outputOf(job), /has not come to the stored step a\./);
});

scenario('a renamed step warns although the workflow saves a state', async () => {
    const saving = (name) => (run) => run.save(1).then(() => inTurn(name)(run));
    assert.match(await deployed(saving('a'), saving('new')), /has not come to the stored step a\./);
});

scenario('a map over another number of items fails', async () => {
    const doubles = (...items) => (run) => run.map('all', double, items)
        .then((results) => run.waitFor('go').then(() => results));
    for (const [items, fromStep, result] of [[[2], undefined, [2, 4]], [[0, 1, 2], 'all', [0, 2, 4]]]) {
        const job = await queue(doubles(1, 2), {retry_failed: 3});
        await t.run();
        deploy(doubles(...items));
        await t.client.signalTask(job.id, true, {name: 'go'});
        assert.match((await failureOf(job)).error,
                     new RegExp(`step all began with 2 items, and now has ${items.length}`));
        if (!fromStep)
            deploy(doubles(1, 2));
        await t.client.requeueTask(job.id, {fromStep});
        await t.client.signalTask(job.id, true, {name: 'go'});
        assert.deepEqual(await job.result(), result);
    }
});

scenario('an added step, a moved step and a slow branch do not warn of names', async () => {
    assert.equal(await deployed(inTurn('a', 'b'), inTurn('new', 'b', 'a')), '');
    const slow = (ms) => (run) => Promise.all([
        sleep(ms).then(() => run.step('a', () => 1)),
        sleep(20 - ms).then(() => run.waitFor('go')).then(() => run.step('b', () => sleep(30)))]);
    assert.equal(await deployed(slow(0), slow(20)), '');
});

const waitOn = (run, names, options = {}) =>
    names.length > 1 ? run.waitAny([...names], options) : run.waitFor(names, options);
const stepsOf = async (job) => (await t.client.taskSteps(job.id)).map(({name, status}) => `${name} ${status}`);

async function send(job, name, data = true) {
    await t.client.signalTask(job.id, data, {name});
    await t.advance(1);
}

scenario('deployments add and remove signals in any order', async () => {
    const account = (names, step) => async (run, all) => {
        const got = [];
        while (!all && got.length < 4) {
            const first = await waitOn(run, names, {step});
            got.push(await run.step('book', () => note(first.data ?? first)));
        }
        return all ?? run.startOver(got);
    };
    for (const versions of ['b ab abc abcd', 'abcd abc ab b', 'ab abcd b abc', 'b abc b abc']) {
        done.length = 0;
        const job = await queue();
        for (const [n, names] of versions.split(' ').entries()) {
            deploy(account(names, n === 3 ? 'mine' : undefined));
            await send(job, 'b', n);
        }
        assert.deepEqual([await job.result(), done, await outputOf(job)], [[0, 1, 2, 3], [0, 1, 2, 3], '']);
    }
});

scenario('a new look finds no signal in the rounds that have passed', async () => {
    const bills = (isNew) => async (run) => {
        let month = 0;
        for (; month < 9 && !(isNew && await run.waitFor('cancel', {timeout: 0})); month++) {
            await run.step('bill', () => 1);
            await run.sleep('month', 10);
        }
        return month;
    };
    const job = await queue(bills(false));
    await t.advance(25);
    deploy(bills(true));
    await send(job, 'cancel');
    assert.equal(await job.result(), 3);
});

scenario('a timeout that has run down to 0 makes no new wait', async () => {
    const order = (names, timeout) => async (run) => [await waitOn(run, names, {timeout}), await run.waitFor('end')];
    const job = await queue(order('ab', 60));
    await send(job, 'a');
    deploy(order('abc', 0));
    await send(job, 'end');
    assert.deepEqual(await job.result(), [{name: 'a', data: true}, true]);
});

scenario('an open wait keeps its deadline, and hears the new signal', async () => {
    const order = (names) => (run) => waitOn(run, names, {timeout: 60});
    for (const old of ['a', 'ab']) {
        const start = t.now, first = await queue(order(old)), second = await queue(order(old));
        await t.advance(10);
        deploy(order('abc'));
        await send(first, 'c');
        assert.deepEqual([await first.result(), t.now - start, await second.result(), t.now - start],
                         [{name: 'c', data: true}, 11000, null, 60000]);
    }
});

scenario('the races of a changed wait keep their winners', async () => {
    const rounds = (names) => async (run) => {
        const won = [];
        while (won.length < 4)
            won.push(Boolean(await Promise.race([waitOn(run, names), run.sleep('s', 5)])));
        return won;
    };
    const job = await queue(rounds('a'));
    await t.advance(6);
    await send(job, 'a');
    await t.advance(5);
    deploy(rounds('abc'));
    await send(job, 'c');
    assert.deepEqual(await job.result(), [false, true, false, true]);
});

scenario('a new stage does not act on the answer of an old one', async () => {
    const order = (stage, step) => async (run) => {
        if (stage && await run.waitAny(['no', 'ok'], {step}) && await stage(run))
            return 'early';
        const answer = await run.waitFor('ok');
        return [await run.step('pay', () => answer), await run.waitFor('shipped')];
    };
    for (const stage of [(run) => run.step('sign', () => note(0)), (run) => run.sleep('cool', 1), () => {},
                         Boolean]) {
        done.length = 0;
        const job = await queue(order());
        await send(job, 'ok', 1);
        const before = await stepsOf(job);
        deploy(order(stage));
        await send(job, 'shipped');
        assert.match((await failureOf(job)).error, /pass \{step: 'no\|ok'/);
        assert.deepEqual([done, await stepsOf(job)], [[], before]);
        deploy(order(stage, 'no|ok'));
        await t.client.requeueTask(job.id);
        await send(job, 'ok', 2);
        assert.deepEqual(await job.result(), stage === Boolean ? 'early' : [1, true]);
    }
});

scenario('a new wait before an open one fails', async () => {
    const order = (names) => async (run) => {
        await (names && waitOn(run, names));
        return waitOn(run, 'ab');
    };
    for (const [changed, error] of [[order('abc'), /still has/], [order('a'), /has got the signal b/]]) {
        const job = await queue(order());
        await t.run();
        deploy(changed);
        await send(job, 'b');
        assert.match((await failureOf(job)).error, error);
        deploy(order());
        await t.client.requeueTask(job.id);
        assert.deepEqual(await job.result(), {name: 'b', data: true});
    }
});

scenario('one wait does not take the place of two', async () => {
    const job = await queue((run) => Promise.race([run.waitFor('a'), run.waitFor('b')]));
    await t.run();
    deploy((run) => waitOn(run, 'ab'));
    await send(job, 'b');
    assert.match((await failureOf(job)).error, /step b behind that/);
    assert.deepEqual(await stepsOf(job), ['a WAITING', 'b WAITING']);
});

scenario('the loser of a race takes no later wait', async () => {
    const job = await queue((run) => Promise.race([run.waitFor('x'), run.waitFor('a')])
        .then(() => waitOn(run, 'ab')));
    await send(job, 'x');
    await send(job, 'a');
    assert.deepEqual(await job.result(), {name: 'a', data: true});
});

scenario('a look for a signal can be added before a wait', async () => {
    const order = (isNew) => async (run) => [
        isNew && await run.waitFor('a', {timeout: 0}), (await waitOn(run, 'ab')).name, await run.waitFor('c')];
    for (const [first, second] of ['bc', 'cb']) {
        const job = await queue(order(false));
        await send(job, first);
        deploy(order(true));
        await send(job, second);
        assert.deepEqual(await job.result(), [null, 'b', true]);
    }
});

scenario('workers with and without the name of a wait take turns', async () => {
    const order = (names, step) => async (run) => {
        const wait = () => waitOn(run, names, {timeout: 5, step}).then((got) => got?.data ?? got);
        return [await wait(), await wait(), await wait()];
    };
    for (const [names, versions] of [['a', 'n-n-'], ['ab', 'nnn-'], ['ab', 'n--n'], ['ab', '-n-n']]) {
        const job = await queue();
        for (const [i, data] of [0, 1, 0, 2].entries()) {
            deploy(order(names, versions[i] === 'n' ? 'next' : undefined));
            await (data ? send(job, 'a', data) : t.advance(4));
        }
        assert.deepEqual(await job.result(), [1, null, 2]);
    }
});

scenario('a step can go together with a signal', async () => {
    const job = await queue((run) => waitOn(run, 'ab').then(() => run.step('receipt', Date.now))
        .then(() => run.waitFor('c')));
    await send(job, 'a');
    deploy((run) => run.waitFor('a').then(() => run.waitFor('c')));
    await send(job, 'c');
    assert.equal(await job.result(), true);
});

scenario('a wait does not end at the deadline of a removed one', async () => {
    const month = (run) => waitOn(run, 'ab', {timeout: 30});
    const job = await queue((run) => run.waitFor('a', {timeout: 7}).then(() => month(run)));
    await t.run();
    deploy(month);
    assert.match((await failureOf(job)).error, /has another timeout/);
});
