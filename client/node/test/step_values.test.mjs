// SPDX-License-Identifier: MIT
// What a workflow gets of the values of its steps. client/python/tests/test_step_values.py has the
// same cases.
import assert from 'node:assert/strict';
import {once} from 'node:events';
import {setTimeout as sleep} from 'node:timers/promises';
import {runInNewContext} from 'node:vm';

import {task} from '../index.js';
import {done, failureOf, flow, note, outputOf, queue, resultOf, scenario, t} from './scenario.mjs';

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
        const reads = await queue(async (run) => (await run.step('pay', () => value))?.json);
        assert.match((await failureOf(reads)).error, /the value of step pay was not stored/);
        const returns = await queue((run) => run.step('pay', () => value));
        assert.deepEqual(await returns.result(), value.status
            ? {ok: true, status: 200, statusText: '', headers: {'content-type': 'text/plain;charset=UTF-8'}}
            : Array.isArray(value) ? [{}] : null);
    }
});

scenario('a response keeps its status and its data, if they are plain and have room', async () => {
    const reply = (data) => {
        const response = {status: 201, data, config: {url: 'SECRET'},
                          headers: {Location: '/7', 'set-cookie': 'SECRET'}};
        return Object.assign(response, {request: {response}});
    };
    const job = await queue(async (run) => {
        const {status, data, headers} = await run.step('axios', () => reply({token: 't'}));
        const {ok} = await run.step('fetch', () => new Response('', {status: 404}));
        note([status, data, headers.location, ok]);
        await run.sleep('s', 1);
    });
    await job.result();
    assert.deepEqual(done, Array(2).fill([201, {token: 't'}, '/7', false]));
    assert.equal(await outputOf(job), '');
    assert.doesNotMatch(JSON.stringify(await t.client.taskSteps(job.id)), /SECRET/);
    for (const data of ['x'.repeat(262000), Buffer.from('a'), new Map()]) {
        const reads = await queue(async (run) => (await run.step('a', () => reply(data))).data);
        assert.match((await failureOf(reads)).error, /the workflow gets only status, headers\./);
    }
});

scenario('the bodies of responses take only a part of the room of a workflow', async () => {
    const response = {status: 200, data: 'x'.repeat(250000)};
    response.request = {response};
    const job = await queue(async (run) => {
        for (let i = 0; i < 70; i++) {
            await run.step('warm', () => response);
            if (i === 10)
                await run.sleep('s', 1);
        }
        await assert.rejects(run.step('last', () => response).then(({data}) => data), /4 MiB of bodies/);
    });
    await job.result();
    assert.match(await outputOf(job), /uses what step last has not stored.*4 MiB of bodies/);
    const steps = await t.client.taskSteps(job.id);
    assert.equal(steps.filter((step) => JSON.stringify(step).length > 250000).length, 17);
});

scenario('a child warns of a result that JSON changes, and another task does not', async () => {
    const dated = task('dated', () => ({ends: new Date(0)})), alone = await dated.delay();
    await resultOf((run) => run.call('c', dated));
    const [child] = (await t.client.list({function: 'dated'})).filter(({id}) => id !== alone.id);
    assert.match(await outputOf(dated.job(child.id)), /the child dated has returned a Date/);
    assert.equal(await outputOf(alone), '');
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

scenario('a value that was returned by accident is a warning, as for a task', async () => {
    const circle = {};
    circle.self = circle;
    const job = await queue(async (run) =>
        [await run.step('a', () => circle), await run.step('b', () => note)]);
    assert.deepEqual(await job.result(), [null, null]);
    assert.match(await outputOf(job), /step a could not be kept: it refers to itself.*\n.*step b/);
});

scenario('data that looks like a tag stays data', async () => {
    const likeTags = [{$stint: ['value', 1]}, {$stint: ['lost', 'x']}, {$stint: ['number', '1']}];
    const values = [...likeTags, [NaN, ...likeTags]];
    for (const value of values) {
        done.length = 0;
        await resultOf(async (run) => {
            note(await run.step('a', () => value));
            await run.sleep('s', 1);
        });
        assert.deepEqual(done, [value, value]);
    }
    const child = task('likeTag', () => likeTags[0]);
    assert.deepEqual(await resultOf((run) => run.call('c', child)), likeTags[0]);
});

scenario('whoever reads the steps gets what JSON makes of a lost value', async () => {
    const job = await queue(async (run) => {
        await run.step('a', () => new AbortController().signal);
        await run.step('b', () => () => 1);
    });
    await job.result();
    assert.deepEqual((await t.client.taskSteps(job.id)).map((one) => one.result), [{}, null]);
});

scenario('a step that returns an Observable is told that it may not have run', async () => {
    class Observable {
        subscribe() {}
        pipe() {}
    }
    const job = await queue((run) => run.step('post', () => new Observable()));
    await job.result();
    assert.match(await outputOf(job), /only when somebody subscribes/);
});

scenario('a sleep takes the time of a library by its JSON', async () => {
    await resultOf((run) => run.sleep('s', {toJSON: () => '2000-01-02T01:00:00.000+01:00'}));
    assert.deepEqual(t.now, new Date('2000-01-02'));
});

scenario('an error within a value comes back as its copy, with the JSON that it had', async () => {
    class Declined extends Error {
        code = 'E1';
        inner = new RangeError('inner');
    }
    const echo = task('echo', (run, one) => one);
    const job = await queue(async (run) => {
        const {error} = await run.step('a', () => ({data: NaN, error: new Declined('no funds')}));
        const all = await run.step('b', () => Promise.allSettled([1, Promise.reject(new Error('x'))]));
        const whole = await run.step('c', () => new TypeError('y'));
        note([error instanceof Declined, error.message, error.code, error.inner.message,
              all[1].reason.message, whole.message]);
        return run.call('d', echo, all);
    });
    const settled = [{status: 'fulfilled', value: 1}, {status: 'rejected', reason: {}}];
    assert.deepEqual(await job.result(), settled);
    assert.deepEqual(done, Array(2).fill([true, 'no funds', 'E1', 'inner', 'x', 'y']));
    assert.deepEqual((await t.client.taskSteps(job.id))[1].result, settled);
    assert.equal(await outputOf(job), '');
});

scenario('errors whose copies have no room warn, and the step completes', async () => {
    const job = await queue(async (run) => (await run.step('a', () =>
        Array.from({length: 300}, () => ({error: new Error('x'.repeat(1000))})))).length);
    assert.equal(await job.result(), 300);
    assert.match(await outputOf(job), /step a could not be kept: it holds an object Error/);
});

scenario('the key is a member of the argument of a step, but a delay gets no argument', async () => {
    const keyed = task('keyed', (run, days = 30) => note(days));
    await queue(async (run) => {
        await run.step('keyed', keyed.delay);
        note(await run.step('spread', (given) => Object.keys({...given})));
    });
    await t.run();
    assert.deepEqual(done, [['key'], 30]);
});

class Client {
    apiKey = 'SECRET';
    region = 'eu';
}

class Page {
    client = new Client();
    options = {authToken: 'SECRET', auth: {password: 'SECRET'}, headers: {Authorization: 'SECRET'}};
    data = [{id: 1, password: 'hash', tags: {secret: 'a'}}];
}

async function secretLacks(job) {
    const stored = [await t.client.taskSteps(job.id), await job.status({output: true})];
    assert.doesNotMatch(JSON.stringify(stored), /SECRET/);
}

scenario('an instance keeps its own fields, whatever their names are', async () => {
    class User {
        password = 'hash';
        apiKey = 'new';
        since = new Date(0);
    }
    const user = {password: 'hash', apiKey: 'new', since: new Date(0).toJSON()};
    assert.deepEqual(await resultOf(async (run) => {
        const one = await run.step('load', () => new User());
        note([{...one}, JSON.parse(JSON.stringify(one)), structuredClone(one)]);
        await run.sleep('s', 1);
        return new User();
    }), user);
    assert.deepEqual(done, Array(2).fill([user, user, user]));
});

/** @param {any} page what is stored of a Page */
function pageCheck(page) {
    assert.throws(() => page.options.headers.Authorization, /was not stored/);
    assert.throws(() => page.options.authToken, /was not stored/);
    for (const use of [(v) => v.client.apiKey, (v) => v.options.auth.password, (v) => ({...v.client}),
                       JSON.stringify, structuredClone])
        assert.throws(() => use(page), /(apiKey|password) of the .* was not stored/);
    assert.deepEqual([page.data, page.client.region], [new Page().data, 'eu']);
}

scenario('an instance keeps its objects, its lists and its errors', async () => {
    class Line {
        price = {cents: 5};
    }
    class Invoice {
        customer = {name: 'Ann', secret: 7};
        lines = [new Line()];
    }
    const invoice = JSON.parse(JSON.stringify(new Invoice()));
    assert.deepEqual(await resultOf(async (run) => {
        const failed = await run.step('b', () => Object.assign(new Line(), {error: new RangeError('x')}));
        note([await run.step('a', () => new Invoice()), failed.error instanceof RangeError]);
        await run.sleep('s', 1);
        return new Invoice();
    }), invoice);
    assert.deepEqual(done, Array(2).fill([invoice, true]));
});

scenario('a credential in an object within an instance is not stored, and each use or copy throws', async () => {
    const job = await queue(async (run) => {
        const {page} = await run.step('list', () => ({page: new Page(), mean: NaN, error: new Error('x')}));
        pageCheck(page);
        pageCheck(await run.step('again', () => page));
        await run.sleep('s', 1);
    });
    await job.result();
    await secretLacks(job);
});

scenario('a result has the copies of its errors', async () => {
    const fail = () => Promise.allSettled([Promise.reject(Object.assign(
        new TypeError('no', {cause: new Error('why')}), {code: 7, config: {token: 'SECRET'}}))]);
    for (const handler of [fail, (run) => run.step('a', fail)])
        assert.deepEqual(await resultOf(handler), [{status: 'rejected', reason: {
            name: 'TypeError', message: 'no', code: 7, cause: {name: 'Error', message: 'why'}}}]);
});

scenario('an error that is returned lacks the credentials of its request, also with toJSON', async () => {
    const config = {headers: {Authorization: 'SECRET'}}, data = {password: 'is too short'};
    const bare = () => Object.assign(new Error('no'), {config, response: {status: 400, config, data}});
    class Declared extends Error {
        toJSON() { return {text: this.message, ...bare()}; }
    }
    const response = {status: 400, data}, both = () => [bare(), new Declared('no')];
    const flowOf = async (run) => {
        const errors = await run.step('a', both);
        note([errors[0].response.status, errors[0].response.data]);
        await run.sleep('s', 1);
        return errors;
    };
    for (const handler of [both, flowOf]) {
        const job = await queue(handler);
        assert.deepEqual(await job.result(),
                         [{name: 'Error', message: 'no', response}, {text: 'no', response}]);
        await secretLacks(job);
    }
    assert.deepEqual(done, Array(2).fill([400, data]));
});

scenario('an error does not bring a client into a step', async () => {
    const job = await queue(async (run) => {
        await run.step('holds', () => Object.assign(new Page(), {error: new Error('x')}));
        const held = () => ({error: Object.assign(new Error('y'), {client: new Client()})});
        return (await run.step('is held', held)).error.message;
    });
    assert.equal(await job.result(), 'y');
    await secretLacks(job);
});

const lister = task('lister', () => [new Page()]), loser = task('loser', () => new Set([1]));

scenario('a mark in a result throws for a client, a dependent and a workflow', async () => {
    for (const handler of [() => [new Page()], (run) => run.step('a', () => [new Page()]),
                           (run) => run.call('a', lister)]) {
        const job = await queue(handler);
        pageCheck((await job.result())[0]);
        pageCheck((await t.client.results([job.id]))[0][0]);
        await secretLacks(job);
    }
    const parents = [(await lister.delay()).id, (await loser.delay()).id];
    assert.equal(await resultOf(async (run) => {
        pageCheck(run.parents[parents[0]].result[0]);
        assert.throws(() => run.parents[parents[1]].result, /could not be kept: it holds a Set/);
        pageCheck((await run.call('a', lister))[0]);
        return run.parents[parents[1]].status;
    }, {depends_on: parents}), 'COMPLETED');
});

scenario('entities and objects with toJSON keep the objects that they hold', async () => {
    class Author {
        settings = {theme: 'dark'};
    }
    class Post {
        author = new Author();
    }
    class Model {
        client = new Client();
        toJSON() { return {address: {city: 'Rome'}}; }
    }
    class Found {
        posts = [new Post()];
        model = new Model();
    }
    const found = {posts: [{author: {settings: {theme: 'dark'}}}], model: {address: {city: 'Rome'}}};
    globalThis.typeormMetadataArgsStorage = {tables: [{target: Author}, {target: Post}]};
    try {
        assert.deepEqual(await resultOf(async (run) => [await run.step('a', () => new Found()), new Found()]),
                         [found, found]);
    } finally {
        delete globalThis.typeormMetadataArgsStorage;
    }
});

scenario('a schema keeps only those objects within an instance that it uses', async () => {
    const schema = (output) => ({'~standard': {validate: (one) => ({value: output(one)})}});
    const order = () => Object.assign(new Page(), {address: {city: 'Rome'}});
    const result = schema(({address}) => ({address}));
    const job = await task('typed', {result}, async (run) => {
        note(await run.step('a', order, {result}));
        return order();
    }).delay();
    assert.deepEqual([await job.result(), done[0]], Array(2).fill({address: {city: 'Rome'}}));
    await secretLacks(job);
    const renames = schema(({address}) => ({city: address?.city}));
    assert.deepEqual(await resultOf((run) => run.step('a', order, {result: renames})), {city: 'Rome'});
});
