// SPDX-License-Identifier: MIT
// The rules of docs/guides/workflows.md, within testing(). client/python/tests/test_step_rules.py
// has the same cases, and workflow_worker.test.mjs those that need a real worker.
import assert from 'node:assert/strict';
import {once} from 'node:events';
import {createRequire} from 'node:module';
import {connect, createServer} from 'node:net';
import test from 'node:test';
import {setTimeout as sleep} from 'node:timers/promises';
import {runInNewContext} from 'node:vm';

import {NoRetry, Retry, task, testing} from '../index.js';

class PaymentError extends TypeError {}
class Declined extends PaymentError {
    code = 'expired';
    card = {last: [4, 2]};
    request = {send() {}};
}

const done = [];
let t, body;

const note = (what) => done.push(what) && what;
const double = task('double', (run, n) => 2 * n);
const flow = task('flow', {retry_delay: 10}, (run, ...args) => body(run, ...args));
const failureOf = (job) => job.result().then(() => assert.fail('it completed'), (err) => err);
const runsOf = async (job) => (await job.status({runs: true})).runs.reverse();
const outputOf = async (job) => (await runsOf(job)).map((run) => run.output ?? '').join('');

function queue(fn, options = {}, ...args) {
    body = fn;
    return flow.options(options).delay(...args);
}

const resultOf = async (...given) => (await queue(...given)).result();

async function hang(run, seconds) {
    await t.skip(note(seconds));
    run.signal.throwIfAborted();
}

function scenario(name, fn) {
    test(name, async () => {
        t = await testing();
        done.length = 0;
        await fn().finally(t.close);
    });
}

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

scenario('steps that queue within them do not time out', async () => {
    assert.deepEqual(await resultOf((run) => {
        let turn = Promise.resolve();
        return Promise.all([0, 1, 2, 3].map((i) =>
            run.step(`fetch-${i}`, () => turn = turn.then(() => hang(run, 40)).then(() => i))));
    }), [0, 1, 2, 3]);
});

scenario('a retry that can only replay a bad value warns', async () => {
    for (const retries of [0, 2]) {
        const job = await queue(async (run) => assert.equal(await run.step('get', () => 503), 200),
                                {retry_failed: retries});
        await failureOf(job);
        assert.equal((await outputOf(job)).split('--from-step get.').length - 1, retries);
    }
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
    assert.equal(await resultOf((run) => run.step('a', () =>
        hang(run, done.length === 0 ? 61 : 1).then(() => 'whole', () => 'cut short')),
    {retry_failed: 1}), 'whole');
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

scenario('the next step begins with its first attempt', async () => {
    assert.equal(await resultOf((run) => run.step('a', () => assert.equal(run.attempt, 2))
        .then(() => run.step('b', () => run.attempt)), {retry_failed: 1}), 1);
});

scenario('a Date from a step warns once, and a sleep takes its text', async () => {
    const warnings = [], keep = (warning) => warnings.push(warning.message);
    process.on('warning', keep);
    const job = await queue(async (run) => {
        await run.step('text', () => t.now.toISOString());
        note(await sleep(1).then(() => warnings.length));
        for (const day of [3, 5])
            await run.sleep('s', (await run.step('row', () => (
                {ends: [new Date(Date.UTC(2000, 0, day))]}))).ends[0]);
    });
    await t.advance('3d');
    assert.equal((await job.status()).status, 'QUEUED');
    await t.advance('1d');
    assert.equal((await job.status()).status, 'COMPLETED');
    process.off('warning', keep);
    assert.deepEqual([done[0], warnings.length], [0, 1]);
    assert.match(warnings[0], /a step of flow has returned a Date/);
});

scenario('the output of each task warns of a value that JSON changes', async () => {
    class Invoice {
        total = 1;
    }
    const warningOf = async (value) => {
        const job = await queue((run) => run.step('a', () => value).then(() => 1));
        await job.result();
        return /has returned a (\w+)/.exec(await outputOf(job))?.[1];
    };
    for (const value of [new Invoice(), new Invoice(), new Date(), 0n])
        assert.equal(await warningOf({rows: [value]}), value.constructor.name);
    const job = await queue(() => 1);
    await job.result();
    for (const value of [Object.create(null), runInNewContext('({a: [{}]})'), 2n ** 60n, job])
        assert.equal(await warningOf({rows: [value]}), undefined);
});

scenario('a step completes although its value is lost, and any use of that fails', async () => {
    for (const use of [(v) => v.size, (v) => [...v], (v) => `${v}`, (v) => ({...v})]) {
        done.length = 0;
        const job = await queue(async (run) => {
            const value = await run.step('a', () => new Set([note('ran')]));
            await run.sleep('s', 1);
            note(use(value));
        }, {retry_failed: 3});
        assert.match((await failureOf(job)).error, /step a was not stored: it holds a Set/);
        assert.deepEqual([done, (await job.status()).times_failed], [['ran'], 1]);
        assert.match(await outputOf(job), /the value of step a could not be kept/);
    }
});

scenario('a step keeps numbers and texts that JSON lacks', async () => {
    const odd = {id: 7, mean: NaN, rows: [-Infinity, '😀'.slice(0, 1), 'a\0'], n: 2n ** 70n,
                 fits: 2n ** 60n, none: null};
    for (const value of [NaN, odd]) {
        done.length = 0;
        await resultOf(async (run) => {
            note(await run.step('a', () => value));
            await run.sleep('s', 1);
        });
        assert.deepEqual(done, [value, value]);
    }
    const job = await queue(async (run) => (await run.step('a', () => [NaN, new Map()]))[0]);
    assert.match((await failureOf(job)).error, /was not stored/);
    const returns = await queue((run) => run.step('a', () => new Set([1])));
    assert.match((await failureOf(returns)).error, /^(TypeError: )?the value of step a was not/);
});

scenario('a response may be returned, but is never read as an empty object', async () => {
    const circle = {ok: true};
    circle.request = circle;
    for (const value of [new Response('paid'), [new Response('paid')], circle]) {
        const reads = await queue(async (run) => (await run.step('pay', () => value))?.ok);
        assert.match((await failureOf(reads)).error, /the value of step pay was not stored/);
        const returns = await queue((run) => run.step('pay', () => value));
        assert.deepEqual(await returns.result(), Array.isArray(value) ? [{}] : {});
    }
});

scenario('steps with one name at once are warned of, unless they begin together', async () => {
    const job = await queue((run) => Promise.all([0, 5].map(async (ms) => {
        await sleep(ms);
        await run.step('get', () => sleep(100));
    })));
    await job.result();
    assert.match(await outputOf(job), /get run at the same time/);
    const together = await queue((run) => Promise.all([1, 2].map((n) => run.step('get', () => n))));
    await together.result();
    assert.equal(await outputOf(together), '');
});

scenario('a wait ends at a time, and a Buffer warns', async () => {
    const warned = once(process, 'warning');
    const job = await queue(async (run) => {
        await run.step('pdf', () => [Buffer.from('a')]);
        return run.waitFor('upgrade', {timeout: new Date('2000-01-03')});
    });
    await t.advance('47h');
    assert.equal((await job.status()).status, 'QUEUED');
    await t.advance('1h');
    assert.equal((await job.status()).status, 'COMPLETED');
    assert.match((await warned)[0].message, /has returned a Buffer/);
});

scenario('a failure that is not caught tells how to catch it', async () => {
    const pay = (run) => run.step('pay', () => { throw new Declined(); });
    const handlers = {
        misses: (run) => pay(run).catch((err) => err instanceof Declined || Promise.reject(err)),
        knows: (run) => pay(run).catch((err) => err.name !== 'StepFailed' || Promise.reject(err)),
        undoes: (run) => pay(run).catch((err) => run.step('undo', () => 1)
            .then(() => Promise.reject(err))),
        ignores: (run) => pay(run)};
    for (const [name, handler] of Object.entries(handlers)) {
        const job = await task(name, handler).delay();
        await failureOf(job);
        assert.equal(/To handle \S+, catch StepFailed/.test(await outputOf(job)), name === 'misses');
    }
});

scenario('giving up names the clock', async () => {
    await assert.rejects(resultOf((run) => run.sleep('s', new Date('2026-01-01'))),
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

scenario('the cause is the same in every run', async () => {
    const causesOf = async (thrown) => {
        done.length = 0;
        await resultOf(async (run) => {
            await run.step('pay', () => { throw thrown; }).catch(note);
            await run.sleep('s', 1);
        });
        assert.deepEqual(done[0].cause, done[1].cause);
        return done[1];
    };
    const seen = [];
    await resultOf(async (run) => {
        await run.step('pay', () => { throw new Declined('no'); }).catch(({cause, errorClasses}) =>
            seen.push([cause instanceof TypeError, cause.message, {...cause}, errorClasses]));
        await run.sleep('s', 1);
    });
    const expected = [true, 'no', {code: 'expired', card: {last: [4, 2]}},
                      ['Declined', 'PaymentError', 'TypeError', 'Error']];
    assert.deepEqual(seen, [expected, expected]);
    assert.deepEqual((await causesOf({status: 402})).cause, {status: 402});
});

scenario('the cause keeps the values of getters, and arrays of objects', async () => {
    class Item {
        path = 'email';
        row = new Map();
    }
    class Invalid extends AggregateError {
        #status = 402;
        get isDecline() {
            return this.#status === 402;
        }
    }
    assert.deepEqual(await resultOf((run) => run.step('insert', () => {
        throw new Invalid([new Item(), new RangeError('too long'), 7]);
    }).catch(({cause}) => [cause.isDecline, cause instanceof Invalid, cause.isDecline, cause.errors])),
    [true, true, true, [{path: 'email'}, {name: 'RangeError', message: 'too long'}, 7]]);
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
    body = bills(1);
    assert.match((await failureOf(job)).message, /startOver would forget step bill-2/);
    body = bills(3);
    await t.client.requeueTask(job.id);
    await t.advance(15);
    assert.deepEqual(done, [1, 2, 3, 4, 5]);
});

scenario('the steps before startOver can be removed', async () => {
    const job = await queue((run) => run.step('a', () => 1).then(() => run.step('b', () => 1))
        .then(() => run.sleep('s', 1)));
    await t.run();
    body = (run, n) => n ?? run.step('a', () => 1).then(() => run.startOver(7));
    assert.equal(await job.result(), 7);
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

scenario('a class that answers instanceof by itself is found among the exports', async () => {
    const {NoSuchKey, ServiceError} = createRequire(import.meta.url)('./function_errors.cjs');
    assert.equal(await resultOf((run) => run.step('get', () => Promise.reject(new NoSuchKey()))
        .catch((err) => err.cause instanceof ServiceError)), true);
});

scenario('the options of a step may be in camel case', async () => {
    await failureOf(await queue((run) => run.step('a', () => assert.fail(note('try')),
                                                  {retryFailed: 2})));
    assert.equal(done.length, 3);
});

scenario('the cause shows that there was a request, and a class of NoRetry', async () => {
    class Refused extends NoRetry {}
    const refuses = task('refuses', () => { throw new Refused('no'); });
    assert.deepEqual(await resultOf(async (run) => [
        await run.step('get', () => Promise.reject(new Declined())).catch((err) => err.cause.request),
        await run.call('child', refuses).catch((err) => err.cause instanceof Refused)]), [{}, true]);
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

scenario('the cause keeps what handlers branch on, and nothing has credentials', async () => {
    const config = {headers: {Authorization: 'SECRET'}};
    const inner = Object.assign(new Error('inner'), {
        code: 'ECONNRESET', at: new Date(5), bytes: Buffer.from('a'), config,
        reply: new Response('', {status: 503}),
        response: {body: 'x'.repeat(20000), status: 402, data: {code: 7, cookie: 'SECRET'}, config,
                   socket: new Map()}});
    const job = await queue(async (run) => {
        const err = await run.step('pay', () => { throw new Error('outer', {cause: inner}); })
            .catch((failure) => failure);
        note({...err.cause.cause});
        await run.sleep('s', 1);
        throw new AggregateError([inner, new DOMException('late', 'TimeoutError')], 'all', err);
    });
    const {traceback} = await failureOf(job);
    assert.deepEqual(done, Array(2).fill({
        code: 'ECONNRESET', at: new Date(5), bytes: Buffer.from('a'), reply: {status: 503},
        response: {status: 402, data: {code: 7}}}));
    for (const part of [/Error: outer/, /Error: inner\n +at /, /code: 'ECONNRESET'/, /late/])
        assert.match(traceback, part);
    assert.doesNotMatch(traceback, /SECRET|402/);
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
        let isCancelled = false;
        run.waitFor('go').then(() => { isCancelled = true; });
        await run.sleep('t', 10);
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
    assert.match((await job.status({output: true})).output, /go has taken a signal after step t/);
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
                body = version;
                await t.client.signalTask(job.id, n, {name: 'paid'});
                await t.advance(1);
            }
            body = old; // The third wait has a deadline, and keeps it.
            await t.advance(9);
            body = changed;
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
    for (const [changed, error] of [[order(['void']), /pass \{step: 'paid\|void'/],
                                    [order(['late', 'void', 'paid']), /pass \{step: 'paid\|void'/],
                                    [order(['late', 'void']), /pass \{step: 'paid\|void'/],
                                    [order(['late', 'paid']), /pass \{step: 'paid\|void'/],
                                    [order(['late', 'paid'], 'mine'), /pass \{step: 'paid\|void'/],
                                    [order(['paid'], 'paid|void'), /has got the signal void/]]) {
        const job = await queue(order(['void', 'paid']));
        await t.client.signalTask(job.id, 1, {name: 'void'});
        await t.advance(1);
        body = changed;
        await t.client.signalTask(job.id, 2, {name: 'shipped'});
        assert.match((await failureOf(job)).error, error);
        body = order(['"late"', 'void'], 'paid|void');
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
        body = stages('legal');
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
        body = order(names);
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
    body = order(true);
    assert.deepEqual(await job.result(), [null, 1, null]);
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

scenario('a timer beside a wait warns, and Stint does not fire it', async () => {
    const timers = [];
    const late = () => new Promise((resolve) => timers.push(setTimeout(resolve, 1e6, 'late')));
    const job = await queue((run) => Promise.race([run.waitFor('x'), late()]));
    await t.advance(2000);
    await t.client.signalTask(job.id, 7, {name: 'x'});
    assert.equal(await job.result().finally(() => timers.forEach(clearTimeout)), 7);
    assert.match(await outputOf(job), /x waits beside a timer.* Give run.waitFor a timeout/);
});

scenario('a span may be a text', async () => {
    const job = await queue((run) =>
        run.sleep('s', '1.5m').then(() => run.waitFor('x', {timeout: '+10s'})));
    await t.advance(99);
    assert.equal((await job.status()).status, 'QUEUED');
    await t.advance(2);
    assert.equal((await job.status()).status, 'COMPLETED');
});

scenario('the failure of a child has a cause', async () => {
    const pay = task('pay', () => { throw new Declined('no: funds'); });
    const order = task('order', (run) => run.step('pay', pay.direct));
    for (const child of [pay, order])
        assert.deepEqual(await resultOf((run) => run.call('c', child).catch(({cause}) =>
            [cause instanceof NoRetry, cause instanceof Declined, cause.message])),
        [false, true, 'no: funds']);
    const unread = await queue((run) => run.call('c', pay));
    await failureOf(unread);
    assert.doesNotMatch(await outputOf(unread), /lacks/);
    const job = await queue((run) => run.call('c', pay).catch(({cause}) => cause.code));
    await job.result();
    assert.match(await outputOf(job), /the cause of step c lacks the field code/);
});

scenario('the copy of an error is an instance of a function that a module exports', async () => {
    const {Expired, TokenError} = createRequire(import.meta.url)('./function_errors.cjs');
    await resultOf(async (run) => {
        const {cause} = await run.step('a', () => { throw new Expired('old'); }).catch((err) => err);
        note([Expired, TokenError, Error, Declined].map((one) => cause instanceof one));
        await run.sleep('s', 1);
    });
    assert.deepEqual(done, Array(2).fill([true, true, true, false]));
});

scenario('the copy of an error is an instance of its classes', async () => {
    const Namesake = class Declined extends RangeError {};
    await resultOf(async (run) => {
        class Local extends Declined { // Each run has another, as if it were in another process.
            last() { return this.card.last; }
        }
        const {cause} = await run.step('pay', () => { throw new Local(); }).catch((err) => err);
        note([PaymentError, Local, Declined, Namesake, NoRetry].map((one) => cause instanceof one));
        note(cause.last());
        await assert.rejects(run.step('abort', () => AbortSignal.abort().throwIfAborted()),
                             (err) => err.cause instanceof DOMException);
        await run.sleep('s', 1);
    });
    assert.deepEqual(done, Array(2).fill([[true, true, true, false, false], [4, 2]]).flat());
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
    body = async (run) => {
        const own = await run.step('added', () => run.progress(5) ?? percent());
        await run.sleep('s', 10);
        await run.save('behind');
        return run.step('next', async () => [own, (await job.status({output: true})).state]);
    };
    assert.deepEqual(await job.result(), [5, 'behind']);
});

scenario('a step that is added to a loop warns once', async () => {
    const names = ['bill'];
    const job = await queue(async (run) => {
        for (let i = 0; i < 5; i++) {
            for (const name of names)
                await run.step(name, () => 0);
            await run.sleep('month', 10);
        }
    });
    await t.advance(25);
    names.push('receipt');
    await job.result();
    assert.equal((await outputOf(job)).match(/step receipt is new/g).length, 1);
});

scenario('a transaction around steps warns, and one within or before a step does not', async () => {
    const server = createServer((peer) => peer.pipe(peer));
    await once(server.listen(0, '127.0.0.1').unref(), 'listening');
    const socket = connect(server.address().port, '127.0.0.1');
    const query = (sql) => {
        socket.write(Buffer.from(`Q\0\0\0\0${sql}\0`));
        return once(socket, 'data');
    };
    const transaction = (fn) => query('BEGIN').then(fn).then(() => query('COMMIT')).then(() => 1);
    const job = await queue(async (run) => {
        await run.step('within', () => transaction());
        await transaction();
        await run.step('after', () => 1);
        await transaction(() => run.step('a', () => 1).then(() => run.step('b', () => 1)));
    });
    await job.result().finally(() => socket.destroy());
    assert.deepEqual((await outputOf(job)).match(/\w+(?= is inside a transaction)/g), ['a']);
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

scenario('a failure beside an open child warns', async () => {
    const job = await queue((run) => Promise.all([
        run.call('book', double, 1), run.step('pay', () => { throw new Declined(); })]));
    await failureOf(job);
    assert.match(await outputOf(job), /while the children of step book go on/);
});

scenario('a return or an error beside an open child warns', async () => {
    for (const end of [() => 'cancelled', () => null.x]) {
        const job = await queue((run) => Promise.race(
            [run.call('book', 'nobody'), run.waitFor('cancel', {timeout: 1})]).then(end));
        await t.advance(5);
        assert.match(await outputOf(job), /^.*children of step book go on.*startOver/m);
    }
});

scenario('a map warns of options, which it does not have', async () => {
    const warned = once(process, 'warning');
    await resultOf((run) => run.map('m', double, [1], {concurrency: 1}));
    assert.match((await warned)[0].message, /run.map ignores a fourth argument/);
});

scenario('a timeout between steps gets no advice to repeat a step', async () => {
    const job = await queue((run) => run.step('a', () => 1).then(() => hang(run, 60)),
                            {retry_failed: 1});
    await failureOf(job);
    assert.doesNotMatch(await outputOf(job), /from-step/);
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
    assert.match((await failureOf(await queue((run) => run.waitAny('done')))).error, /an array/);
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
        await run.step('key', ({key}) => note(key));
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
        [/too big/, (run) => run.startOver('x'.repeat(2 ** 20))],
        [/a schedule/, (run) => run.startOver(), {repeats: 2}]])
        assert.match((await failureOf(await queue(fn, options))).error, text);
    await assert.rejects(flow.direct(), /direct call/);
});

scenario('a value that was returned by accident is a warning, as for a task', async () => {
    const circle = {};
    circle.self = circle;
    const job = await queue(async (run) =>
        [await run.step('a', () => circle), await run.step('b', () => note)]);
    assert.deepEqual(await job.result(), [{}, {}]);
    assert.match(await outputOf(job), /step a could not be kept: it refers to itself.*\n.*step b/);
});

scenario('one name for two functions warns', async () => {
    const job = await queue(async (run) => {
        for (const i of [1, 2])
            await run.step('loop', () => i);
        await run.step('mail', () => 'welcome');
        await run.step('mail', () => 'bye');
    });
    await job.result();
    assert.match(await outputOf(job), /^[^\n]*the name mail[^\n]*\n$/);
});

// Runs `before` until it waits for the signal go, and then `after`. Returns the output of the end.
async function deployed(before, after) {
    const job = await queue(before);
    await t.run();
    body = after;
    await t.client.signalTask(job.id, true, {name: 'go'});
    await job.result();
    return (await runsOf(job)).at(-1).output ?? '';
}

scenario('a return before the first step warns', async () => {
    const waits = (run) => run.waitFor('go');
    assert.match(await deployed(waits, () => 'handled'), /has returned before its first step/);
    assert.equal(await deployed(waits, (run) => run.state), '');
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
        body = after;
        await t.client.signalTask(job.id, true, {name: 'go'});
        await job.result();
        return [await outputOf(job), job.id];
    };
    const [output, id] = await outputAfter(
        (run, isLast) => isLast || inTurn('new')(run).then(() => run.startOver(true)));
    assert.match(output, new RegExp(`^[^\\n]*has not come to the stored step a\\..*${id}\\)\\n$`));
    const [paused] = await outputAfter((run) => run.sleep('new', 1).then(() => inTurn('a')(run)));
    assert.doesNotMatch(paused, /has not come to/);
    assert.equal(paused.split('new step, before the stored step a.').length - 1, 1);
});

scenario('a renamed step warns although the workflow saves a state', async () => {
    const saving = (name) => (run) => run.save(1).then(() => inTurn(name)(run));
    assert.match(await deployed(saving('a'), saving('new')), /has not come to the stored step a\./);
});

scenario('a map over more items warns', async () => {
    const doubles = (...items) => (run) => run.map('all', double, items)
        .then(() => run.waitFor('go'));
    assert.match(await deployed(doubles(1, 2), doubles(1, 2, 3)),
                 /step all was stored with 2 items, and now has 3/);
    assert.equal(await deployed(doubles(1, 2), doubles(1, 2)), '');
});

scenario('an added step, a moved step and a slow branch do not warn of names', async () => {
    assert.equal(await deployed(inTurn('a', 'b'), inTurn('new', 'b', 'a')), '');
    const slow = (ms) => (run) => Promise.all([
        sleep(ms).then(() => run.step('a', () => 1)),
        sleep(20 - ms).then(() => run.waitFor('go')).then(() => run.step('b', () => sleep(30)))]);
    assert.equal(await deployed(slow(0), slow(20)), '');
});
