// SPDX-License-Identifier: MIT
// What schemas generate on the way of a value to a workflow, and what they refuse in a replay.
// client/python/tests/test_generated_defaults.py has the same cases.
import assert from 'node:assert/strict';
import {randomUUID} from 'node:crypto';

import {task} from '../index.js';
import {withDefaults} from '../lib/functions/schema_defaults.js';
import {ARGUMENTS, Defaults} from '../lib/workflows/values/stored_defaults.js';
import {done, failureOf, note, outputOf, queue, scenario, t} from './scenario.mjs';

const schemaOf = (read) => ({'~standard': {validate: (given) => {
    try {
        return {value: read(given)};
    } catch (err) {
        return {issues: [{message: err.message}]};
    }
}}});
let nReadings = 0; // Two readings in a row mostly agree, as with a time in seconds.
const line = ({sku, id = randomUUID()}) => ({sku, id});
const Order = schemaOf(({lines, at = ++nReadings >> 3, notes = ['new']}) =>
    ({lines: lines.map(line), at, notes: [...notes]}));
const Key = schemaOf((key = randomUUID()) => key);
const ORDER = {lines: [{sku: 'a'}, {sku: 'b'}]};

const orders = task('orders', {schema: [Order, Key]}, async (run, order, key) => {
    order.notes.push('seen');
    note({...order, key});
    await Promise.all([run.step('a', () => 1), run.waitFor('go')]);
});
const stepsOf = async (job) => (await t.client.taskSteps(job.id)).map(({name}) => name);

async function finish(job) {
    await t.run();
    nReadings += 8;
    await t.client.signalTask(job.id, true, {name: 'go'});
    await job.result();
    return job;
}

scenario('a replay gets the generated defaults of the arguments', async () => {
    const job = await finish(await orders.delay(ORDER));
    const [first, replayed] = done;
    assert.deepEqual(first, replayed);
    assert.deepEqual(replayed.notes, ['new', 'seen']);
    assert.equal(new Set([...replayed.lines.map(({id}) => id), replayed.key]).size, 3);
    assert.deepEqual((await stepsOf(job)).sort(), ['a', 'go']);
    assert.equal(await outputOf(job), '');
});

scenario('a deployment may add a default, and remove one from a strict schema', async () => {
    let read = (given) => ({...given, old: 1});
    const job = await task('deployed', {schema: schemaOf((one) => read(one))}, async (run, one) => {
        note(one);
        await run.sleep('a', 1);
        await run.sleep('b', 1);
        await run.sleep('c', 1);
    }).delay({sku: 'a'});
    await t.run();
    read = line;
    await t.advance(2);
    read = ({sku, ...more}) => Object.keys(more).length > 0 ? assert.fail('unknown') : {sku};
    await job.result();
    assert.deepEqual(done.slice(1), [line(done[1]), done[1], {sku: 'a'}]);
});

scenario('a replay gets what a transform makes anew despite its input', async () => {
    const Anew = schemaOf(({n, cents = 5}) => Object.freeze({
        n: n + cents, cents: cents * 100, id: randomUUID(), at: new Date(++nReadings), all: [[nReadings]]}));
    const child = task('anew', {result: Anew}, () => ({n: 1}));
    const job = await task('transforms', {schema: Anew}, async (run, own) => {
        note([own, await run.step('a', () => ({n: 1}), {result: Anew}), await run.call('c', child)]);
        await run.waitFor('go');
    }).delay({n: 1});
    await finish(job);
    assert.deepEqual(done[0], done[1]);
    assert.deepEqual(done[1].map(({n, cents}) => [n, cents]), Array(3).fill([6, 500]));
    assert.equal(await outputOf(job), '');
});

scenario('a replay gets what a transform builds into another shape', async () => {
    class Line {
        id = randomUUID();
        at = new Date(++nReadings);
        toJSON() {
            return this.id;
        }
    }
    const shapes = [(given) => ({...given, own: {lines: [new Line()]}}), () => randomUUID(),
                    ({sku}) => ({sku: line({sku})}), ({sku}) => ({sku: new Line()})];
    for (const [i, schema] of shapes.map(schemaOf).entries()) {
        done.length = 0;
        const sku = () => ({sku: 'a'}), child = task(`shape-${i}`, {result: schema}, sku);
        const job = await finish(await task(`shapes-${i}`, {schema}, async (run, own) => {
            note([own, await run.step('a', sku, {result: schema}), await run.call('c', child)]);
            await run.waitFor('go');
        }).delay(sku()));
        assert.deepEqual(done, [done[0], done[0]]);
        assert.equal(await outputOf(job), '');
    }
});

scenario('a replay gets the time that a transform has made of a span', async () => {
    let now = 0;
    const Due = schemaOf(({a, b, c}) => ({a: new Date(now + a), b: now + b + 1, c: [now + c]}));
    const job = await task('spans', {schema: Due}, (run, due) => note(due) && run.waitFor('go'))
        .delay({a: 1, b: 2, c: 3});
    await t.run();
    now++;
    await finish(job);
    assert.deepEqual(done, [done[0], done[0]]);
});

scenario('a transform that gives the same in each reading stores nothing', async () => {
    const Split = schemaOf(({tags, one}) => ({tags: tags.split(','), one: one.sku}));
    await finish(await task('splits', {schema: Split}, async (run, own) => {
        note([own, run.task.workflow?.steps ?? 0]);
        await run.waitFor('go');
    }).delay({tags: 'a,b', one: {sku: 'c'}}));
    assert.deepEqual(done[1], [{tags: ['a', 'b'], one: 'c'}, 1]);
});

scenario('a schema may reorder, trim and replace what it is given', async () => {
    const Sorted = schemaOf((all) => all.map(({id, name, ...more}) => (
        {...more, name: name.trim(), id: id === 'bad' ? randomUUID() : id})).reverse());
    const given = [{id: 'bad', name: ' a'}, {id: 'own', name: 'b', tag: 'x'}];
    const child = task('sorted', {result: Sorted}, () => given);
    const job = await finish(await task('sorts', {schema: Sorted}, async (run, own) => {
        note([own, await run.step('a', () => given, {result: Sorted}), await run.call('c', child)]);
        await run.waitFor('go');
    }).delay(given));
    assert.deepEqual(done[0], done[1]);
    for (const [first, second] of done[1])
        assert.deepEqual([first, second], [given[1], {name: 'a', id: second.id}]);
    assert.equal(await outputOf(job), '');
});

scenario('a replay gets more defaults than a step has room for', async () => {
    const Lines = schemaOf((lines) => lines.map(line)), lines = Array(8000).fill({sku: 'a'});
    await finish(await task('imports', {schema: Lines}, async (run, own) => {
        note(JSON.stringify([own, await run.step('a', () => lines, {result: Lines})]));
        await run.waitFor('go');
    }).delay(lines));
    assert.ok(done.length === 2 && done[0] === done[1]);
});

scenario('after an edit, a transform derives anew, and a default stays', async () => {
    const read = async ([{n, id = randomUUID()}]) => [{id, twice: 2 * n}], steps = new Map();
    const journal = {steps, restartClock() {},
                     ask: async (op, name, detail, value) => steps.set(name, {name, ...JSON.parse(value)})};
    const runWith = async (n) => {
        const defaults = new Defaults({function: 'edited', task: {args: [{n}]}});
        const [value] = await defaults.read(journal, ARGUMENTS, read, [{n}]);
        await defaults.store(journal, 'sleep');
        return value;
    };
    const {id} = await runWith(1);
    assert.deepEqual([await runWith(2), await runWith(2)], [{id, twice: 4}, {id, twice: 4}]);
});

scenario('startOver takes what the schema has made of a text', async () => {
    const Due = schemaOf((text) => typeof text === 'string' ? new Date(text) : assert.fail('no text'));
    const bills = task('bills', {schema: Due}, (run, due) => due.getUTCFullYear() === 2001
        ? run.startOver(new Date('2002-01-01')) : due.getUTCFullYear() === 2002 || run.startOver(5));
    assert.equal(await (await bills.delay('2001-01-01')).result(), true);
    assert.match((await failureOf(await bills.delay('2003-01-01'))).error,
                 /startOver: argument 1: no text. Pass what the schema takes/);
});

scenario('startOver keeps what it is given back, whatever the schema has made of it', async () => {
    const Plan = schemaOf(({euros, tags, n = 0, name = '', id = randomUUID()}) => ({
        euros: euros * 100, tags: new Set(tags.split(',')), n, twice: 2 * n, name: name.trim(), id}));
    await (await task('plans', {schema: Plan}, (run, plan) => note(plan).n === 2 ||
        run.startOver({...plan, n: plan.n + 1, name: ' a '})).delay({euros: 5, tags: 'x,y'})).result();
    assert.deepEqual(done, ['', 'a', 'a'].map((name, n) => (
        {euros: 500, tags: new Set('xy'), n, twice: 2 * n, name, id: done[0].id})));
});

scenario('startOver keeps a member that a rollback hides, and not one that is left out', async () => {
    for (const [name, read, kept] of [
        ['hides', ({n, none}) => ({n, none: none ?? ''}), {credit: 5}],
        ['strips', ({n}) => ({n}), {credit: 5}],
        ['renames', ({n, credit}) => ({n, balance: credit}), {}]]) {
        const job = await task(name, {schema: schemaOf(read)}, (run, {n}) => n || run.startOver(
            name === 'hides' ? {n: 1, none: null} : {n: 1})).delay({n: 0, credit: 5});
        await job.result();
        assert.deepEqual((await job.status()).args,
                         [{n: 1, ...kept, ...name === 'hides' && {none: null}}]);
    }
});

scenario('startOver keeps such members in the unchanged items of a list, and warns of others', async () => {
    const Cart = schemaOf(({n, items}) => ({n, items: items.map(({sku}) => ({sku}))}));
    const items = [{sku: 'a', qty: 1}, {sku: 'b', qty: 2}, {sku: 'b', qty: 3}];
    for (const [i, [change, kept]] of [[(all) => all, items], [(all) => all.slice(1), items.slice(1)],
                                       [([a]) => [{sku: 'c'}, a], [{sku: 'c'}, items[0]]]].entries()) {
        const job = await task(`carts-${i}`, {schema: Cart}, (run, cart) => cart.n ||
            run.startOver({n: 1, items: change(cart.items)})).delay({n: 0, items});
        await job.result();
        assert.deepEqual((await job.status()).args, [{n: 1, items: kept}]);
        assert.equal(/that the schema does not know/.test(await outputOf(job)), i === 2);
    }
});

scenario('startOver keeps such members beside a generated default', async () => {
    for (const [name, read, kept] of [
        ['hides-too', ({n, id = randomUUID()}) => ({n, id}), {credit: 5}],
        ['renames-too', ({n, credit, id = randomUUID()}) => ({n, id, balance: credit}), {}]]) {
        const job = await task(name, {schema: schemaOf(read)}, (run, {n}) => n || run.startOver({n: 1}))
            .delay({n: 0, credit: 5});
        await job.result();
        assert.deepEqual((await job.status()).args, [{n: 1, ...kept}]);
    }
});

scenario('startOver refuses more changes than it can check', async () => {
    const Names = schemaOf((all) => Object.fromEntries(Object.entries(all).map(
        ([key, name]) => [key, name.trim()])));
    const names = (length, name) => ({...Array(length).fill(name)});
    const trims = task('trims', {schema: Names}, (run, all) => all[0] === 'b' ||
        run.startOver(names(Object.keys(all).length, ' b ')));
    assert.equal(await (await trims.delay(names(20, 'a'))).result(), true);
    assert.match((await failureOf(await trims.delay(names(21, 'a')))).error,
                 /alters more than 20 of the changed members, such as argument 1.0\./);
});

scenario('startOver warns if a changed object keeps such members', async () => {
    const Picked = schemaOf(({n, main: {sku}}) => ({n, main: {sku}}));
    for (const sku of ['a', 'b']) {
        const job = await task(`picks-${sku}`, {schema: Picked}, (run, {n}) => n ||
            run.startOver({n: 1, main: {sku}})).delay({n: 0, main: {sku: 'a', qty: 5}});
        await job.result();
        assert.deepEqual((await job.status()).args, [{n: 1, main: {sku, qty: 5}}]);
        assert.equal(/that the schema does not know/.test(await outputOf(job)), sku === 'b');
    }
});

scenario('startOver names a change that the next round would not get', async () => {
    for (const [i, [read, change, words]] of [
        [({a}) => ({a}), {n: 1}, /ignores argument 1.n,/],
        [({a, the_n: n = 0}) => ({a, n}), {n: 1}, /ignores argument 1.n,/],
        [({a, c}) => ({b: a, c: (c ?? 1) * 100}), {b: undefined}, /ignores argument 1.b,/],
        [({a}) => ({a: a * 100}), {a: 2}, /again in each round, at argument 1.a\./],
        [(given) => given, {at: new Date(0)}, /argument 1.at would arrive as its JSON/]].entries()) {
        done.length = 0;
        const job = await task(`changes-${i}`, {schema: schemaOf(read)}, (run, given) =>
            done.push(given) > 1 || run.startOver({...given, ...change})).delay({a: 1});
        assert.match((await failureOf(job)).error, words);
    }
});

scenario('an edit wins, and a reset generates anew', async () => {
    const stored = {0: {lines: {0: {id: 'x'}, 1: {id: 'y'}}, at: 1}, 1: 'k'};
    assert.deepEqual(withDefaults({0: {lines: [{sku: 'a', id: 'own'}]}}, stored),
                     {0: {lines: [{sku: 'a', id: 'own'}], at: 1}, 1: 'k'});
    const job = await finish(await orders.delay(ORDER));
    await t.client.requeueTask(job.id, {reset: true});
    await t.run();
    assert.notEqual(done[2].key, done[0].key);
});

scenario('a replay gets those of a step and of a child', async () => {
    const parse = task('parse', {result: Order}, () => ORDER);
    for (const get of [(run) => run.step('parse', () => ORDER, {result: Order}),
                       (run) => run.call('parse', parse)]) {
        done.length = 0;
        await finish(await queue(async (run) => {
            note(await get(run));
            await run.waitFor('go');
        }));
        assert.equal(done.length, 2);
        assert.deepEqual(done[0], done[1]);
    }
});

scenario('a replay that its schema refuses says why', async () => {
    let isOver = false;
    const Future = schemaOf((end) => isOver ? assert.fail('must be in the future') : end);
    const job = await task('trial', {schema: Future}, (run) => run.sleep('s', 1)).delay(1);
    await t.run();
    isOver = true;
    assert.match((await failureOf(job)).error, /in the future. Each replay checks it again/);
});

scenario('a replay with a schema that returns before its first step warns', async () => {
    const job = await task('guards', {schema: Key}, (run) => done.length > 0 ||
        run.step('a', () => note(1)).then(() => run.sleep('s', 1))).delay('k');
    await job.result();
    assert.match(await outputOf(job), /has returned before its first step/);
});

scenario('a transform may add an object that refers to itself', async () => {
    class Row {
        left = this;
        right = this;
    }
    const circle = {};
    circle.left = circle.right = circle;
    const Loaded = schemaOf((given) => ({...line(given), row: new Row(), circle}));
    await finish(await task('loads', {schema: Loaded}, (run, {id}) => note(id) && run.waitFor('go'))
        .delay({sku: 'a'}));
    assert.deepEqual(done, [done[0], done[0]]);
});

scenario('an id is stored before the first step, and a coarse time with it', async () => {
    let second = 0;
    const Timed = schemaOf((at = second) => at);
    for (const [name, schema] of [['keyed', Key], ['timed', Timed]]) {
        done.length = 0;
        const job = await task(name, {schema, retry_failed: 1}, async (run, given) => {
            note([given, run.task.workflow?.steps ?? 0]);
            await run.step('a', () => schema === Key && run.attempt === 1 ? assert.fail() : 1);
            second++;
            if (schema === Timed && done.length === 1)
                throw new Error('between the steps');
        }).delay();
        await job.result();
        assert.deepEqual(done[1], [done[0][0], schema === Key ? 2 : 1]);
    }
});

scenario('startOver ends although a transform adds an object that refers to itself', async () => {
    const circle = {};
    circle.left = circle.right = circle;
    const pages = task('pages', {schema: schemaOf((given) => ({...given, circle}))},
                       (run, {n}) => n || run.startOver({n: 1}));
    assert.equal(await (await pages.delay({n: 0})).result(), 1);
});

scenario('the result of a child does not gain a constant default', async () => {
    const counts = task('counts', {result: schemaOf((given) => ({n: 1, ...given}))}, () => ({}));
    const job = await queue((run) => run.call('c', counts));
    assert.deepEqual(await job.result(), {n: 1});
    assert.deepEqual((await t.client.taskSteps(job.id))[0].result, {});
});

scenario('a default that a deployment adds to a step or a child stays from then on', async () => {
    let read = (given) => given;
    const result = schemaOf((given) => read(given)), sku = () => ({sku: 'a'});
    const child = task('skus', {result}, sku);
    const job = await queue(async (run) => {
        note([await run.step('s', sku, {result}), ...await run.map('m', child, [1, 2])]);
        await run.waitFor('go');
        await run.sleep('end', 1);
    });
    await t.run();
    read = line;
    await finish(job);
    assert.equal(done.length, 3);
    assert.deepEqual(done[1], done[2]);
    assert.equal(new Set(done[1].map(({id}) => id)).size, 3);
    assert.equal(await outputOf(job), '');
});

scenario('a replay gets the coarse default of a child, also beyond the room of a part', async () => {
    let second = 0;
    const result = schemaOf(({at = String(second).repeat(100000)}) => ({at}));
    const child = task('stamps', {result}, () => ({}));
    const job = await queue(async (run) => {
        note((await run.map('m', child, [1, 2, 3])).map(({at}) => at[0]).join(''));
        await run.waitFor('go');
    });
    await t.run();
    second++;
    await finish(job);
    assert.deepEqual(done, ['000', '000']);
});

scenario('a member that a deployment renames warns', async () => {
    let read = (given) => given;
    const job = await queue(async (run) => {
        await run.step('s', () => ({all: [{vat: 7}]}), {result: schemaOf((given) => read(given))});
        await run.waitFor('go');
    });
    await t.run();
    read = ({all}) => ({all: all.map(({tax = 19}) => ({tax}))});
    assert.match(await outputOf(await finish(job)), /schema of step s ignores a stored member/);
});
