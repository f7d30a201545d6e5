// SPDX-License-Identifier: MIT
// What schemas generate on the way of a value to a workflow, and what they refuse in a replay.
// client/python/tests/test_generated_defaults.py has the same cases.
import assert from 'node:assert/strict';
import {randomUUID} from 'node:crypto';

import {task} from '../index.js';
import {withGenerated} from '../lib/functions/generated_defaults.js';
import {done, failureOf, note, outputOf, queue, scenario, t} from './scenario.mjs';

const schemaOf = (read) => ({'~standard': {validate: (given) => {
    try {
        return {value: read(given)};
    } catch (err) {
        return {issues: [{message: err.message}]};
    }
}}});
const line = ({sku, id = randomUUID()}) => ({sku, id});
const Order = schemaOf(({lines, at = Date.now(), notes = ['new']}) =>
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
    assert.equal((await stepsOf(job))[0], 'defaults of the arguments');
    assert.equal(await outputOf(job), '');
});

scenario('arguments with only constant defaults need no step', async () => {
    const job = await finish(await orders.delay({lines: [], at: 1}, 'k'));
    assert.deepEqual((await stepsOf(job)).sort(), ['a', 'go']);
});

scenario('an edit wins, and a reset generates anew', async () => {
    const stored = {0: {lines: {0: {id: 'x'}, 1: {id: 'y'}}, at: 1}, 1: 'k'};
    assert.deepEqual(withGenerated({0: {lines: [{sku: 'a', id: 'own'}]}}, stored),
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
