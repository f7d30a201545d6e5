// SPDX-License-Identifier: MIT
// What a workflow gets of the errors of its steps. client/python/tests/test_step_errors.py has the
// same cases.
import assert from 'node:assert/strict';
import {createRequire} from 'node:module';
import {inspect} from 'node:util';

import {NoRetry, task} from '../index.js';
import {inside} from '../lib/workflows/steps/current.js';
import {deploy, done, failureOf, note, outputOf, queue, resultOf, scenario, t} from './scenario.mjs';

class PaymentError extends TypeError {}
class Declined extends PaymentError {
    code = 'expired';
    card = {last: [4, 2]};
    request = {send() {}};
}

scenario('the cause keeps an answer whole, and warns of a field that it lacks', async () => {
    const data = {errors: {password: ['too short']}};
    const fields = {response: {status: 422, data, headers: {cookie: 'SECRET'}},
                    config: {url: 'SECRET'}, token: 'SECRET', headers: {custom: 'SECRET'},
                    intent: {id: 7, client_secret: 'SECRET'}, text: 'x'.repeat(20000)};
    const missOf = async (read) => {
        const job = await queue((run) =>
            run.step('a', () => { throw Object.assign(new Error(), fields); })
                .catch(({cause}) => read(cause)));
        const result = await job.result();
        return [result, /lacks the field (\S+),/.exec(await outputOf(job))?.[1]];
    };
    assert.deepEqual(await missOf((cause) => cause.response.data), [data, undefined]);
    for (const path of ['config.url', 'token', 'intent.client_secret', 'text', 'headers.custom',
                        'response.headers.cookie'])
        assert.deepEqual(await missOf((cause) => path.split('.').reduce((v, key) => v[key], cause) ?? 0),
                         [0, path]);
    assert.deepEqual(await missOf((cause) => cause.config && !cause.response.headers['retry-after'] &&
        /SECRET/.test(inspect(cause) + JSON.stringify(cause))), [false, undefined]);
});

scenario('the cause keeps the headers of a response, but no credentials', async () => {
    const given = {'retry-after': '2', 'set-cookie': 'SECRET'};
    for (const fields of [{status: 429, headers: new Headers(given)},
                          {response: {status: 429, headers: given}},
                          {response: new Response(null, {headers: given})}]) {
        done.length = 0;
        await resultOf(async (run) => {
            const {cause} = await run.step('get', () => { throw Object.assign(new Error(), fields); })
                .catch((err) => err);
            const {headers} = cause.response ?? cause;
            note([{...headers}, headers.get('Retry-After'), headers.get('set-cookie')]);
            await run.sleep('s', 1);
        });
        assert.deepEqual(done, Array(2).fill([{'retry-after': '2'}, '2', null]));
    }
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
    const thrown = new Declined('no');
    assert.equal((await causesOf(thrown)).cause.stack, thrown.stack.slice(0, 2048));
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

scenario('a class that answers instanceof by itself is found among the exports', async () => {
    const {NoSuchKey, ServiceError} = createRequire(import.meta.url)('./function_errors.cjs');
    assert.equal(await resultOf((run) => run.step('get', () => Promise.reject(new NoSuchKey()))
        .catch((err) => err.cause instanceof ServiceError)), true);
});

scenario('the cause shows that there was a request, and a class of NoRetry', async () => {
    class Refused extends NoRetry {}
    const refuses = task('refuses', () => { throw new Refused('no'); });
    assert.deepEqual(await resultOf(async (run) => [
        await run.step('get', () => Promise.reject(new Declined())).catch((err) => err.cause.request),
        await run.call('child', refuses).catch((err) => err.cause instanceof Refused)]), [{}, true]);
});

scenario('the cause keeps what handlers branch on, and nothing has credentials', async () => {
    const config = {headers: {Authorization: 'SECRET'}};
    const inner = Object.assign(new Error('inner'), {
        code: 'ECONNRESET', at: new Date(5), bytes: Buffer.from('a'), config,
        reply: new Response(null, {status: 503}),
        response: {body: 'x'.repeat(20000), status: 402, data: {code: 7}, cookie: 'SECRET', config,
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
        code: 'ECONNRESET', at: new Date(5), bytes: Buffer.from('a'), reply: {status: 503, headers: {}},
        response: {status: 402, data: {code: 7}}}));
    for (const part of [/Error: outer/, /Error: inner\n +at /, /code: 'ECONNRESET'/, /late/])
        assert.match(traceback, part);
    assert.doesNotMatch(traceback, /SECRET|402/);
});

scenario('a failure of the first release keeps the race that it has won', async () => {
    const job = await queue(async (run) => {
        let journal;
        await run.step('start', () => void ({journal} = inside.getStore().flow));
        await journal.ask('fail', 'deadline', '0 never', '{"error":"Error: late","error_class":"Error"}');
        await run.step('call', () => 'answer');
        await run.sleep('s', 1);
    });
    await t.run();
    deploy(async (run) => {
        await run.step('start', () => {});
        const first = await Promise.race(['call', 'deadline'].map((name) => run.step(name, note)))
            .catch(() => 'fallback');
        await run.sleep('s', 1);
        return first;
    });
    assert.equal(await job.result(), 'fallback');
});

scenario('the failure of a child has a cause', async () => {
    const pay = task('pay', () => { throw new Declined('no: funds'); });
    const order = task('order', (run) => run.step('pay', pay.direct));
    const seen = ({cause}) => [cause instanceof NoRetry, cause instanceof PaymentError,
                               cause instanceof Declined, cause.message, cause.card.last];
    for (const child of [pay, order]) {
        await resultOf(async (run) => {
            await run.call('c', child).catch((err) => note(seen(err)));
            await run.sleep('s', 1);
        });
        await task(`calls-${done.length}`, (run) => run.call('c', child)).direct()
            .catch((err) => note(seen(err)));
    }
    assert.deepEqual(done, Array(6).fill([false, true, true, 'no: funds', [4, 2]]));
    const pays = task('pays', (run, code) => code && Promise.reject(Object.assign(new NoRetry('no'), {code})));
    assert.deepEqual(await resultOf((run) => run.map('m', pays, [0, 1, 2]).catch(
        ({cause, failures}) => [cause.code, Object.keys(failures[1])])),
    [1, ['index', 'id', 'group', 'status', 'error', 'error_class']]);
    const unread = await queue((run) => run.call('c', pay));
    await failureOf(unread);
    assert.doesNotMatch(await outputOf(unread), /lacks/);
    const job = await queue((run) => run.call('c', pay).catch(({cause}) => cause.request.send));
    await job.result();
    assert.match(await outputOf(job), /the cause of step c lacks the field request.send/);
});

scenario('the copy of a child\'s error is dropped beyond 64 KiB, as by a worker', async () => {
    const opens = task('opens', (run, unit) => {
        const wrapped = (cause) => new RangeError(unit.repeat(4000), {cause});
        throw Object.assign(wrapped(wrapped(wrapped())), {path: 'a.txt'});
    });
    for (const [unit, path] of [['a', 'a.txt'], ['\x01', null]]) { // JSON has 6 bytes for that.
        assert.deepEqual(await resultOf((run) => run.call('c', opens, unit).catch(
            ({cause}) => [cause instanceof RangeError, cause.path ?? null])), [true, path]);
    }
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
        // Under Jest, it is no instance of the test's Error.
        const foreign = {[Symbol.toStringTag]: 'DOMException', name: 'TimeoutError', message: 'late'};
        await assert.rejects(run.step('jest', () => { throw foreign; }),
                             (err) => String(err.cause) === 'TimeoutError: late');
        await run.sleep('s', 1);
    });
    assert.deepEqual(done, Array(2).fill([[true, true, true, false, false], [4, 2]]).flat());
});

scenario('the fields of a copy hide none of its methods', async () => {
    class Lazy extends Error { // as zod writes its errors
        get toString() { return () => 'SECRET'; }
        get format() { return () => this.message; }
    }
    const job = await queue(async (run) => {
        const {cause} = await run.step('parse', () => {
            throw Object.assign(new Lazy('bad'), {hasOwnProperty: () => false});
        }).catch((err) => err);
        return [String(cause), cause.hasOwnProperty('stack'), cause instanceof Lazy && cause.format()];
    });
    assert.deepEqual(await job.result(), ['Error: bad', true, 'bad']);
    assert.doesNotMatch(await outputOf(job), /lacks the field/);
});
