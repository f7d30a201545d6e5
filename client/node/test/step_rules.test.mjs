// SPDX-License-Identifier: MIT
// The rules of docs/guides/workflows.md, within testing(). client/python/tests/test_step_rules.py
// has the same cases, and workflow_worker.test.mjs those that need a real worker.
import assert from 'node:assert/strict';
import {once} from 'node:events';
import {setTimeout as sleep} from 'node:timers/promises';

import {NoRetry, Retry, task, testing} from '../index.js';
import {Run} from '../lib/worker/run.js';
import {deploy, done, double, failureOf, flow, hang, note, outputOf, queue, resultOf, runsOf, scenario,
        t} from './scenario.mjs';

const hollow = task('hollow', () => new Set([1]));

scenario('each step and each stretch has the whole timeout', async () => {
    assert.equal(await resultOf(async (run) => {
        for (let i = 0; i < 9; i++) {
            await run.step('slow', () => hang(run, 50));
            await hang(run, 50);
        }
        return run.deadline - t.now;
    }), 10000);
    const late = await queue((run) => run.step('a', () => 1).then(() => hang(run, 60)));
    assert.equal((await failureOf(late)).status, 'TIMEOUT');
});

scenario('the last timeout of a step throws StepFailed', async () => {
    const hotel = (run) => run.step('hotel', () => hang(run, 60));
    assert.deepEqual(await resultOf((run) => hotel(run).catch((err) =>
        run.step('undo', () => [err.status, err.error])), {retry_failed: 1}),
                     ['TIMEOUT', 'timeout after 60 s']);
    assert.deepEqual(done, [60, 60]);
    const {status, error} = await failureOf(await queue(hotel));
    assert.deepEqual([status, error], ['TIMEOUT', 'step hotel failed: timeout after 60 s']);
});

const strict = task('strict', {schema: {'~standard': {
    validate: (value) => value > 0 ? {value} : {issues: [{message: 'is too small'}]}}}}, (run, n) => note(n));

scenario('no handler hides wrong arguments, and their item is named', async () => {
    const job = await queue((run) => run.map('m', strict, [1, 0]).catch(() => 'skipped'));
    assert.match((await failureOf(job)).error, /^Refused.*too small/);
    assert.match(await outputOf(job), /step m has wrong .* the index 1/);
});

scenario('steps that queue within them do not time out', async () => {
    assert.deepEqual(await resultOf((run) => {
        let turn = Promise.resolve();
        return Promise.all([0, 1, 2, 3].map((i) =>
            run.step(`fetch-${i}`, () => turn = turn.then(() => hang(run, 40)).then(() => i))));
    }), [0, 1, 2, 3]);
});

scenario('a step that is taken from its run says so', async () => {
    const {error} = await failureOf(await queue(({step}) => step('a', () => 1)));
    assert.match(error, /do not destructure them/);
});

scenario('a late step lets the step beside it finish', async () => {
    const {error} = await failureOf(await queue((run) => Promise.all([
        run.step('quote', () => once(run.signal, 'abort')),
        run.step('charge', () => hang(run, 100), {timeout: 600}).then(() => note('charged'))])));
    assert.equal(error, 'step quote failed: timeout after 60 s');
    assert.deepEqual([...new Set(done)], [100, 'charged']);
    assert.equal(done.lastIndexOf(100), 0);
});

scenario('no step begins while another is late', async () => {
    await resultOf((run) => Promise.all([
        run.step('late', () => sleep(100).then(() => note('late')), {timeout: 0.01}),
        run.step('first', () => sleep(30)).then(() => run.step('next', () => note('next')))]));
    assert.deepEqual(done, ['late', 'next']);
});

scenario('what a step returns after a cancel is not stored', async () => {
    const job = await queue((run) => run.step('a', () =>
        hang(run, done.length === 0 ? 61 : 1).then(() => 'whole', () => 'cut short')),
    {retry_failed: 1});
    assert.equal(await job.result(), 'whole');
    assert.match(JSON.stringify((await job.status({runs: true})).runs),
                 /step a has returned only after its cancel/);
});

scenario('a Retry without a try left names retry_failed', async () => {
    const retry = () => { throw new Retry({after: 1}); };
    const text = 'retry_failed leaves no try for this Retry: to be tried again in 1 s';
    for (const [fn, error] of [
        [retry, text], [(run) => run.step('a', retry), `step a failed: ${text}`],
        [(run) => run.step('a', retry, {retry_failed: 2}), `step a failed: ${text}`]]) {
        const job = await queue(fn, {retry_failed: 1});
        assert.equal((await failureOf(job)).error, error);
        assert.equal((await runsOf(job))[0].error, 'to be tried again in 1 s');
    }
});

scenario('a step that skips past its timeout times out', async () => {
    assert.equal(await resultOf((run) =>
        run.step('a', () => t.skip(61)).catch((err) => err.status)), 'TIMEOUT');
});

scenario('a step that really sleeps past its timeout names t.skip', async () => {
    const job = await queue((run) => run.step('a', () => sleep(50), {timeout: 0.01}));
    await job.result();
    assert.match(await outputOf(job), /let the step call t.skip/);
});

scenario('the next step begins with its first attempt', async () => {
    assert.equal(await resultOf((run) => run.step('a', () => assert.equal(run.attempt, 2))
        .then(() => run.step('b', () => run.attempt)), {retry_failed: 1}), 1);
});

scenario('giving up names the clock', async () => {
    await assert.rejects(resultOf((run) => run.waitFor('never')),
                         /at 2000-01-01.*testing\({now}\)/);
});

scenario('a step has a timeout and retries of its own', async () => {
    await resultOf((run) => run.step('a', () => hang(run, 599), {timeout: 600}));
    const startMs = +t.now;
    done.length = 0;
    const tries = (options) => queue((run) => run.step('a', () => {
        throw new RangeError(note(run.isLastAttempt));
    }, options)).then(failureOf);
    await tries({retry_failed: 2, retry_delay: 5});
    assert.deepEqual([done, t.now - startMs], [[false, false, true], 10000]);
    await tries({retry_failed: 2, retry_on: TypeError});
    assert.equal(done.length, 4);
    assert.match((await tries({timeout: 'soon'})).error, /step a: timeout: must be/);
    await resultOf((run) => run.step('a', () => hang(run, 599), {timeout: '10m'}));
    const beforeMs = +t.now;
    await tries({retry_failed: 2, retry_delay: '1m', retry_max_delay: '2m'});
    assert.equal(t.now - beforeMs, 120000);
});

scenario('a run that leaves beside a sleep goes on at once', async () => {
    const start = t.now;
    assert.deepEqual(await resultOf((run) => Promise.all([
        run.sleep('nap', 60),
        run.step('a', () => sleep(10).then(() => Run.leave(run))).then(() => run.step('b', () => t.now - start))])),
    [null, 0]);
});

scenario('a loop does not start over before its stored rounds', async () => {
    const bills = (last) => async (run, month = 1) => {
        do {
            await run.step(`bill-${month}`, () => note(month));
            await run.sleep(`wait-${month}`, 10);
        } while (++month <= last);
        return run.startOver(month);
    };
    const job = await queue(bills(99));
    await t.advance(25);
    deploy(bills(1));
    assert.match((await failureOf(job)).message, /startOver would forget step bill-2/);
    deploy(bills(3));
    await t.client.requeueTask(job.id);
    await t.advance(15);
    assert.deepEqual(done, [1, 2, 3, 4, 5]);
});

scenario('nor with any names, or behind a new step', async () => {
    const steps = (run, second) => run.step('ann', () => 1).then(() => run.step(second, () => 1));
    const job = await queue((run) => steps(run, 'bo').then(() => run.sleep('nap', 10)), {retry_failed: 1});
    await t.run();
    deploy((run, n) => n ?? steps(run, 'sum').then(() => run.startOver(7)));
    assert.match((await failureOf(job)).message, /would forget step bo/);
    await t.client.requeueTask(job.id, {fromStep: 'bo'});
    assert.equal(await job.result(), 7);
});

scenario('nor behind a new pause', async () => {
    for (const nameOf of [() => 'wait', (month) => `wait-${month}`]) {
        const bills = (n) => async (run, isAgain) => {
            for (let month = 0; month < n && !isAgain; month++) {
                await run.step('bill', () => 1);
                await run.sleep(nameOf(month), 10);
            }
            return isAgain ?? run.sleep('rest', 1).then(() => run.startOver(true));
        };
        const job = await queue(bills(9));
        await t.advance(25);
        deploy(bills(1));
        assert.match((await failureOf(job)).message, /would forget step bill#2/);
        deploy(bills(3));
        await t.client.requeueTask(job.id);
        assert.equal(await job.result(), true);
    }
});

scenario('a step and its wait can be removed before a pause', async () => {
    const job = await queue((run) => run.step('trial', () => 1).then(() => run.sleep('week', 7)));
    await t.run();
    deploy((run, n) => n ?? run.sleep('month', 9).then(() => run.startOver(7)));
    assert.equal(await job.result(), 7);
});

scenario('an earlier step and the last sleep can be removed', async () => {
    const job = await queue((run) => run.step('a-b', () => 1).then(() => run.step('a', () => 1))
        .then(() => run.sleep('s', 1)));
    await t.run();
    deploy((run, n) => n ?? run.step('a', () => 1).then(() => run.startOver(7)));
    assert.equal(await job.result(), 7);
});

scenario('the options of a step may be in camel case', async () => {
    await failureOf(await queue((run) => run.step('a', () => assert.fail(note('try')),
                                                  {retryFailed: 2})));
    assert.equal(done.length, 3);
});

scenario('a failure that nobody has awaited keeps a workflow from starting over', async () => {
    const job = await queue(async (run, isSecond) => {
        if (isSecond)
            return 'again';
        run.step('mail', () => Promise.reject(new Error('smtp')));
        await run.step('bill', () => sleep(10));
        return run.startOver(true);
    });
    assert.match((await failureOf(job)).message, /step mail failed.*smtp/);
});

scenario('a failure waits for the steps beside it', async () => {
    for (const nBusy of [0, 1]) {
        done.length = 0;
        const book = (run, what) => run.step(what, async () => {
            await sleep(20);
            if (nBusy > 0 && !done.includes('busy'))
                throw new Error(note('busy'));
            note(what);
        });
        await resultOf(async (run) => {
            await Promise.all([run.step('flight', () => { throw new NoRetry(note('full')); }),
                               book(run, 'car')])
                .catch(() => note('caught') && run.step('undo', () => note('undo')));
            await run.sleep('s', 1);
        }, {retry_failed: 1});
        assert.deepEqual(done, ['full', ...Array(nBusy).fill('busy'), 'car', 'caught', 'undo',
                                'caught']);
    }
});

scenario('no step begins before the function has got a failure', async () => {
    await resultOf(async (run) => {
        let n = 0, hasFailed = false;
        run.step('work', () => { throw new Error(note('boom')); })
            .catch(() => { hasFailed = note('caught'); });
        while (!hasFailed)
            await run.step('status', () => note(++n) && sleep(10));
        note('ended');
        await run.sleep('s', 1);
    });
    assert.deepEqual(done, ['boom', 1, 'caught', 2, 'ended', 'caught', 'ended']);
});

scenario('a step that beats its timer in a retry is not held up by a slow one', async () => {
    const flaky = () => done.includes('busy') ? 'ok' : Promise.reject(new Error(note('busy')));
    assert.deepEqual(await resultOf(async (run) => {
        const both = await Promise.all([
            Promise.race([run.step('flaky', flaky), sleep(1000).then(() => 'late')]),
            run.step('render', () => sleep(1100))]);
        return both[0];
    }, {retry_failed: 1}), 'ok');
});

scenario('a span may be a text', async () => {
    const job = await queue((run) =>
        run.sleep('s', '1.5m').then(() => run.waitFor('x', {timeout: '+10s'})));
    await t.advance(99);
    assert.equal((await job.status()).status, 'QUEUED');
    await t.advance(2);
    assert.equal((await job.status()).status, 'COMPLETED');
});

const polls = task('polls', (run) => run.sleep('s', 1).then(() => run.startOver()));

scenario('a task that is called as a plain function cannot start over', async () => {
    assert.match((await failureOf(await queue((run) => polls(run)))).error,
                 /polls cannot start over, because flow calls it as a plain function/);
});

scenario('a step in a finally around startOver warns', async () => {
    const job = await queue(async (run, isLast) => {
        try {
            return isLast ? 'end' : run.startOver(true);
        } finally {
            await run.step('tidy', () => note('tidy'));
        }
    });
    assert.deepEqual([await job.result(), done], ['end', ['tidy']]);
    assert.match(await outputOf(job), /step tidy comes after startOver/);
});

scenario('a failure beside an open child warns', async () => {
    const job = await queue((run) => Promise.all([
        run.call('book', double, 1), run.step('pay', () => { throw new Error(); })]));
    await failureOf(job);
    assert.match(await outputOf(job), /while step book is open/);
});

scenario('a return beside an open child warns, and a bug keeps the child', async () => {
    for (const [end, warns] of [[() => 'cancelled', true], [() => null.x, false]]) {
        const job = await queue((run) => Promise.race(
            [run.call('book', 'nobody'), run.waitFor('cancel', {timeout: 1})]).then(end));
        await t.advance(5);
        assert.equal(/step book is open.*detached/.test(await outputOf(job)), warns);
    }
});

scenario('a map refuses the options of a task', async () => {
    await assert.rejects(resultOf((run) => run.map('m', double, [1], {concurrency: 1})),
                         /run.map takes only {until, timeout}/);
});

scenario('a workflow may ignore the result of a child that JSON drops, but cannot use it', async () => {
    assert.equal(await resultOf((run) => run.call('c', hollow).then(() => 1)), 1);
    await assert.rejects(resultOf(async (run) => (await run.call('c', hollow)).size), /holds a Set/);
});

scenario('a timeout between steps gets no advice to repeat a step', async () => {
    const job = await queue((run) => run.step('a', () => 1).then(() => hang(run, 60)),
                            {retry_failed: 1});
    await failureOf(job);
    assert.doesNotMatch(await outputOf(job), /from-step/);
});

scenario('only a timeout between steps names the code between them', async () => {
    const within = await queue((run) => run.step('a', () => hang(run, 60)));
    await failureOf(within);
    const between = await queue((run) => run.step('a', () => 1).then(() => hang(run, 60)));
    await failureOf(between);
    assert.doesNotMatch(await outputOf(within), /between its steps/);
    assert.match(await outputOf(between), /timed out between its steps.*limiter/);
});

scenario('again() without a new step warns', async () => {
    const job = await queue((run) => run.step('poll', () => 0).then(() => run.again({after: 10})));
    await t.advance(5);
    assert.equal(await outputOf(job), '');
    await t.advance(10);
    assert.match(await outputOf(job), /run\.startOver/);
});

scenario('waitAny takes the oldest signal, or times out', async () => {
    const job = await queue(async (run) => {
        const next = () => run.waitAny(['error', 'done'], {timeout: 60});
        return [await next(), await next(), await next()];
    });
    await t.client.signalTask(job.id, false, {name: 'error'});
    await t.advance(5);
    assert.equal(await t.client.signalTask(job.id, 2, {name: 'done'}), 'WOKEN');
    assert.deepEqual(await job.result(),
                     [{name: 'error', data: false}, {name: 'done', data: 2}, null]);
    assert.match((await failureOf(await queue((run) => run.waitAny()))).error, /one or more/);
    assert.match((await failureOf(await queue((run) => run.waitAny('a'.repeat(50), 'b'.repeat(50)))))
        .error, /100 bytes together/);
    assert.match((await failureOf(await queue((run) => run.waitAny('a', '1h')))).error, /timeout: '1h'/);
    const listed = await queue(async (run) => [await run.waitAny('error', 'done'),
                                               await run.waitAny('done', 'error', {timeout: 1})]);
    await t.client.signalTask(listed.id, 3, {name: 'done'});
    assert.deepEqual(await listed.result(), [{name: 'done', data: 3}, null]);
    assert.match((await failureOf(await queue((run) => run.waitAny(['a', 'b#2'])))).error,
                 /without #/);
});

scenario('signals that were never read are reported', async () => {
    const job = await queue((run) =>
        run.step('pay', () => t.client.signalTask(run.id, 1, {name: 'item'})));
    await job.result();
    const {unread_signals: unread, output} = await job.status({output: true});
    assert.deepEqual(unread, ['item']);
    assert.match(output, /has not read/);
});

scenario('startOver has new arguments and keys, and keeps its signals', async () => {
    const job = await queue(async (run, total) => {
        await run.step('key', ({key, signal}) => note(signal === run.signal && key));
        const amount = await run.waitFor('add');
        return amount ? run.startOver(total + amount) : total;
    }, {timeout: 5, vars: {a: 1}}, 0);
    for (const amount of [3, 4, 0])
        await t.client.signalTask(job.id, amount, {name: 'add'});
    assert.equal(await job.result(), 7);
    const {args, vars, timeout} = await job.status();
    assert.deepEqual([args, vars, timeout, new Set(done).size], [[7], {a: 1}, 5, 3]);
});

scenario('steps under way end before startOver, even if nobody awaits it', async () => {
    assert.deepEqual(await resultOf(async (run, isFirst) => {
        if (isFirst) {
            run.step('slow', () => sleep(10).then(() => note('slow')));
            run.startOver(false);
            await run.step('late', () => note('late'));
        }
        return done;
    }, {}, true), ['slow']);
});

scenario('what cannot start over', async () => {
    for (const [text, fn, options] of [
        [/inside step/, (run) => run.step('a', () => run.startOver())],
        [/too big for a task: 1048599 bytes/, (run) => run.startOver('x'.repeat(2 ** 20))],
        [/a schedule/, (run) => run.startOver(), {repeats: 2}]])
        assert.match((await failureOf(await queue(fn, options))).error, text);
    await assert.rejects(flow.direct(), /direct call/);
});

scenario('startOver warns of an argument that JSON changes', async () => {
    const job = await queue((run, at) => at ? typeof at : run.startOver(new Date()));
    assert.equal(await job.result(), 'string');
    assert.match(await outputOf(job), /flow has started over with a Date.* its option schema/);
});

scenario('startOver refuses only a schema that changes its own output', async () => {
    const rounds = (name, change, first) => {
        let n = 0;
        const schema = {'~standard': {validate: (value) => typeof value === typeof first
            ? {value: change(value)} : {issues: [{message: 'another type'}]}}};
        return task(name, {schema}, (run, given) => n++ < 2 ? run.startOver(first + first) : given)
            .delay(first);
    };
    assert.match((await failureOf(await rounds('cents', (n) => n * 100, 5))).error,
                 /would transform the arguments again/);
    assert.equal(await (await rounds('trims', (text) => text.trim(), ' a ')).result(), 'a  a');
    assert.equal(await (await rounds('counts', (text) => text.length, 'abc')).result(), 6);
});

scenario('a task that a step calls without the run names direct', async () => {
    const mail = task('mail', (run, to) => `sent to ${to}`);
    const advice = /mail takes the run as its first argument. Write mail.direct/;
    assert.match((await failureOf(await queue((run) => run.step('m', () => mail('a@b'))))).error, advice);
    for (const fn of [() => mail({log() {}}), mail]) { // Such a program may be right.
        const job = await queue((run) => run.step('m', fn));
        assert.equal(await job.result(), 'sent to undefined');
        assert.match(await outputOf(job), advice);
    }
    assert.deepEqual(
        await resultOf((run) => [mail(run), mail({...run}), mail(null), mail({}, 'a')]),
        ['sent to undefined', 'sent to undefined', 'sent to undefined', 'sent to a']);
    assert.equal(mail({}), 'sent to undefined');
});

scenario('a wait for a job goes on to a time that the real clock has given', async () => {
    const end = new Date('2031-01-01'), endless = await queue((run) => run.waitFor('never'));
    await t.run();
    const sleeps = task('sleeps', (run) => run.sleep('s', end).then(() => 'woken'));
    assert.equal(await (await sleeps.delay()).result(), 'woken');
    assert.deepEqual(t.now, end);
    await assert.rejects(endless.result(), /has not ended/);
    assert.deepEqual(t.now, end);
});

scenario('a step that blocks warns only beside another step', async () => {
    const block = () => void Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 520);
    const warns = async (fn) => {
        const job = await queue(fn);
        await job.result();
        return /has blocked the event loop/.test(await outputOf(job));
    };
    const beside = (fn) => (run) => Promise.all([run.step('a', () => sleep(50)), run.step('b', fn)]);
    assert.deepEqual([await warns(beside(block)), await warns(beside(() => sleep(520))),
                      await warns((run) => run.step('b', block))], [true, false, false]);
});

scenario('a handler that has read its state may skip many steps without a warning', async () => {
    const job = await queue(async (run) => {
        for (const name of run.state ? [] : ['a', 'b', 'c'])
            await run.step(name, () => 1);
        await run.save(1);
        await run.sleep('s', 1);
        await run.step('new', () => 1);
    });
    await job.result();
    assert.doesNotMatch(await outputOf(job), /has not come to/);
});

scenario('a loop that saves between its races has no branches that share a name', async () => {
    const job = await queue(async (run) => {
        for (let i = 0; i < 3; i++) {
            await run.step('work', () => i);
            await run.save({i});
            await Promise.race([run.waitFor('go'), run.sleep('t', 3600)]);
        }
    });
    for (let i = 0; i < 3; i++) {
        await t.run();
        await t.client.signalTask(job.id, true, {name: 'go'});
    }
    await job.result();
    assert.doesNotMatch(await outputOf(job), /share the step name/);
});

scenario('a step may return the stand-in that another one has given', async () => {
    assert.equal(await resultOf(async (run) => {
        const lost = await run.step('a', () => new Set([1]));
        await run.step('b', () => lost);
        return 1;
    }), 1);
});

scenario('also that of a response', async () => {
    assert.deepEqual(await resultOf(async (run) => {
        const response = await run.step('a', () => new Response('x'));
        return [(await run.step('b', () => response)).status, (await run.step('c', () => [response]))[0].status];
    }), [200, 200]);
});
