// SPDX-License-Identifier: MIT
// What Stint doubts, it refuses before anything changes.
import assert from 'node:assert/strict';
import test from 'node:test';

import {Client, setDefaultClient, task} from '../index.js';
import {Driver} from './driver.mjs';
import {Server} from './server.mjs';

const server = await new Server().start();
test.after(() => server.stop());
const anything = {'~standard': {version: 1, vendor: 'test', validate: (value) => ({value})}};
const plain = task('plain', (run, data) => data);
const checked = task('checked', {schema: [anything]}, () => {});
const update = task('update', (run, id, changes = {}) => [id, changes]);

function withClient(name, body) {
    test(name, async () => {
        await server.cli('FLUSHALL');
        const client = new Client(server.url, {timeout: 60});
        setDefaultClient(client);
        await body(client).finally(() => client.close());
    });
}

test('a handler completes, but a result that JSON drops is stored as lost', async () => {
    const d = new Driver(`import {task} from 'stint';
        task('one', (run, code) => eval(code));
        task('many', {collect: true}, (runs) => runs.map((run) => eval(run.args[0])));`,
                         {env: {STINT_CHILD_SERVE: '1'}});
    await d.next();
    for (const code of ['new Set().add(1)', '({n: 1, m: new Map([[1, 2]])})', '[Promise.resolve(1)]',
        'new ArrayBuffer(1)', 'new Date("soon")', 'new Response("x")',
        'setTimeout(() => {}, 1)', '() => {}', '(function* () {})()'])
        for (const name of ['one', 'many']) {
            const run = d.run(name, [code]), frame = await d.next();
            assert.deepEqual([frame.type, frame.run, frame.result.$stint[0]], ['done', run, 'lost'], code);
        }
    d.run('one', ['Buffer.alloc(50e6)']);
    assert.match((await d.next()).error, /the result has more than/);
    await d.end();
});

withClient('an argument whose content JSON drops', async (client) => {
    await assert.rejects(plain.delay({n: 1, seen: new Set([1])}), /args: holds a Set/);
    await assert.rejects(plain.delay(new Error('oh')), /holds an object Error/);
    await assert.rejects(checked.delay({seen: new Set([1])}), /argument 1 holds a Set/);
    await assert.rejects(client.queueTask('f', [], {vars: {m: new Map()}}), /vars: holds a Map/);
    assert.deepEqual(await client.list(), []);
});

withClient('a value that is too large, before it is written', async () => {
    const buffer = Buffer.alloc(50e6);
    buffer.toJSON = () => assert.fail('it is turned into an array');
    for (const value of [buffer, new Float64Array(5e6), new Array(1e9), Array(1e4).fill(Array(1e4).fill(0))])
        await assert.rejects(plain.delay(value), /args: too big/);
});

withClient('data whose keys are those of options', async () => {
    assert.deepEqual((await (await update.delay(7, {name: 'Ann'})).status()).args, [7, {name: 'Ann'}]);
});

withClient('an unknown option', async (client) => {
    const id = await client.queueTask('f');
    await assert.rejects(client.list({tags: ['ann']}), /tags: unknown option/);
    await assert.rejects(client.disableTask(id, {output: true}), /output: unknown option/);
    await client.stopTask(id);
    await assert.rejects(client.requeueTask(id, {dryRun: true}), /dryRun: unknown option/);
    assert.equal((await client.taskStatus(id)).status, 'STOPPED');
});

withClient('a number before 1990 as a time, except 0', async (client) => {
    for (const time of [1, 7 * 86400, '300'])
        await assert.rejects(client.queueTask('f', [], {start_time: time}), /before 1990/);
    await assert.rejects(client.queueTask('f', [], {start_time: 20261225}), /write a date/);
    const id = await client.queueTask('f', [], {start_time: 0});
    assert.equal((await client.taskStatus(id)).status, 'QUEUED');
});

withClient('pausing a group that nobody has used', async (client) => {
    await assert.rejects(client.pauseGroup('mial'), {code: 'NOTFOUND'});
    await client.pauseGroup('mail', {new: true});
    await client.pauseGroup('mail');
    assert.match(await server.cli('HGET', '{stint:mail}:settings', 'paused'), /^\d+/);
    assert.match(await server.cli('EXISTS', '{stint:mial}:settings'), /^0/);
});

withClient('null as the data of a signal', async (client) => {
    const id = await client.queueTask('f');
    await assert.rejects(client.signalTask(id, null), /must not be null/);
    await assert.rejects(client.signalTask(id, new Set()), /holds a Set/);
    assert.equal(await client.signalTask(id), 'KEPT');
    assert.match(await server.cli('HGET', `{stint:main}:step:${id}`, '1'), /^{"signal":true}/);
});
