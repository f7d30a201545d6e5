// SPDX-License-Identifier: MIT
// What a client adds to a task by onQueue(), and what it costs the application.
import assert from 'node:assert/strict';
import {execFileSync} from 'node:child_process';
import {writeFileSync} from 'node:fs';
import path from 'node:path';
import test from 'node:test';

import {Client, onQueue} from '../index.js';
import {Server} from './server.mjs';

const INDEX = new URL('../index.js', import.meta.url);
const server = await new Server().start();
test.after(() => server.stop());
const tasks = path.join(server.folder, 'tasks.mjs');
writeFileSync(tasks, `import {task} from '${INDEX}'; task('f', (run) => run.context);`);

function clientOf(t, hooks, namespace = 'stint') {
    const client = new Client(server.url, {namespace});
    const removers = hooks.map(onQueue);
    t.after(() => { removers.forEach((remove) => remove()); return client.close(); });
    return client;
}

for (const namespace of ['plain', 'sealed'])
test(`values reach the run by every way to queue: ${namespace}`, async (t) => {
    if (namespace === 'sealed') {
        process.env.STINT_KEY_FILE = path.join(server.folder, 'keys');
        await server.stint('key', 'add');
        t.after(() => { delete process.env.STINT_KEY_FILE; });
    }
    server.worker('--node', tasks, '--namespace', namespace, '--processes', '1');
    const client = clientOf(t, [() => ({tenant: `of ${namespace}`, n: 0}), () => {},
                                ({function: name, args}) => ({n: args[0], name})], namespace);
    const ids = [await client.queueTask('f', [1]),
                 ...await client.queueTasks([{function: 'f', args: [2]}]),
                 (await client.queueAndWait('f', [3])).id];
    await client.schedule('declared', 'f');
    await client.wait([...ids, 'declared']);
    for (const [i, id] of ids.entries())
        assert.deepEqual((await client.taskStatus(id, {output: true})).result,
                         {tenant: `of ${namespace}`, n: i + 1, name: 'f'});
    assert.deepEqual((await client.taskStatus('declared', {output: true})).result, {});
    const stored = execFileSync('grep', ['-rahoE', 'of (plain|sealed)', server.folder]);
    assert.doesNotMatch(String(stored), /sealed/);
});

test('they are no part of a unique key', async (t) => {
    let n = 0;
    const client = clientOf(t, [() => ({request: n++})]);
    assert.equal(await client.queueTask('g', [], {unique: true}),
                 await client.queueTask('g', [], {unique: true}));
});

test('a hook that fails queues nothing', async (t) => {
    const client = clientOf(t, [({args}) => args[0]()]);
    for (const [hook, wanted] of [
        [() => null.x, TypeError], [async () => ({}), /cannot be async/], [() => [], /an object/],
        [() => ({n: NaN}), {errors: {context: 'holds NaN'}}],
        [() => ({s: 'x'.repeat(8192)}), {errors: {context: 'too big: more than 8192 bytes'}}]])
        await assert.rejects(client.queueTask('never', [hook]), wanted);
    await assert.rejects(client.queueTask('never', [NaN]), /args: holds NaN/);
    assert.deepEqual(await client.list({function: 'never'}), []);
});

// Node.js gives a promise an id only while something tracks all promises.
test('a client makes Node.js track no promises', () => {
    const said = execFileSync(process.execPath, ['--input-type=module', '-e', `
        import {executionAsyncId} from 'node:async_hooks';
        import {Client} from '${INDEX}';
        const client = new Client('${server.url}');
        const id = await client.queueTask('g');
        await client.taskStatus(id);
        const busy = client.stopTask(id), ids = new Set();
        for (let i = 0; i < 5; i++) {
            await null;
            ids.add(executionAsyncId());
        }
        await busy;
        await client.close();
        console.log(ids.size);`], {encoding: 'utf8'});
    assert.equal(said, '1\n');
});
