// SPDX-License-Identifier: MIT
// client.results(), and calls that stand behind many others.
import assert from 'node:assert/strict';
import test from 'node:test';

import {Client, startWorker, task} from '../index.js';
import {Job} from '../lib/client/job.js';
import {Groups} from '../lib/connection/routing.js';
import {STINT, Server} from './server.mjs';

task('same', (run, value) => value);
task('fail', {retry_failed: 0}, () => {
    throw new RangeError('no');
});

test('many results', async (context) => {
    const server = await new Server().start();
    const client = new Client(server.url), hasty = new Client(server.url, {timeout: 2});
    const worker = await startWorker({url: server.url, program: STINT, log_level: 'error'});
    context.after(async () => {
        await worker.close();
        await Promise.all([client.close(), hasty.close()]);
        await server.stop();
    });
    const queue = (values) => client.queueTasks(values.map((value) => ({function: 'same', args: [value]})));
    const values = Array.from({length: 1000}, (_, i) => i % 50 === 0 ? 'x'.repeat(50000) : i);
    const ids = await queue(values);
    assert.deepEqual(await client.results(ids), values);
    assert.deepEqual(await client.results([`main/${ids[2]}`, ids[1], ids[1]]), [2, 1, 1]);
    assert.deepEqual(await client.results([]), []);
    const wait = context.mock.method(client, 'wait');
    assert.equal(await new Job(client, ids[2], 'main').result(), 2);
    assert.equal(wait.mock.callCount(), 0, 'the job of a completed task needs one read');
    await assert.rejects(client.results([ids[1], 'nowhere']), {code: 'NOTFOUND'});
    await assert.rejects(client.results([ids[1], await client.queueTask('fail')]), /RangeError/);
    await assert.rejects(client.results([await client.queueTask('unserved')], {timeout: 0}), {code: 'TIMEOUT'});

    // The first task without a result decides the error.
    const failed = await client.queueTask('fail'), unserved = await client.queueTask('unserved');
    await assert.rejects(client.results([failed, 'nowhere', unserved]), /RangeError/);
    await assert.rejects(client.results([ids[1], 'nowhere', failed, unserved]), {code: 'NOTFOUND'});
    await assert.rejects(client.results([unserved, 'nowhere'], {timeout: 0}), {code: 'TIMEOUT'});
    await assert.rejects(client.results([ids[1], failed, unserved], {timeout: 0}), /RangeError/);
    await assert.rejects(client.results([ids[1], unserved, failed], {timeout: 0}), {code: 'TIMEOUT'});

    const statuses = await Promise.all(Array.from({length: 20000}, () => hasty.taskStatus(ids[1], {group: 'main'})));
    assert.ok(statuses.every(({status}) => status === 'COMPLETED'));
});

test('the time for which the process is busy does not count against Redis', async (context) => {
    const server = await new Server().start();
    const client = new Client(server.url), hasty = new Client(server.url, {timeout: 1});
    context.after(async () => {
        await Promise.all([client.close(), hasty.close()]);
        await server.stop();
    });
    const id = await client.queueTask('unserved'), look = () => hasty.taskStatus(id, {group: 'main'});
    for (const nAwaits of [0, 200]) { // The calls have only begun, or their commands are sent.
        await look();
        const looks = Promise.all([look(), look(), look()]);
        for (let i = 0; i < nAwaits; i++)
            await null;
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1030);
        assert.deepEqual((await looks).map(({status}) => status), ['QUEUED', 'QUEUED', 'QUEUED']);
    }
});

test('many ids are not looked for in every group', async (context) => {
    const server = await new Server().start();
    const client = new Client(server.url);
    context.after(async () => {
        await client.close();
        await server.stop();
    });
    const queue = (n, group) => client.queueTasks(
        Array.from({length: n}, () => ({function: 'unserved', group_name: group})));
    for (let i = 0; i < 20; i++)
        await queue(1, `g${i}`);
    const ids = [...await queue(2500, 'g7'), ...await queue(2500, 'g18')];
    const look = context.mock.method(Groups.prototype, 'look');
    await assert.rejects(client.wait(ids, {timeout: 0}), {code: 'TIMEOUT'});
    const asked = look.mock.calls.flatMap((call) => call.arguments[1]).length;
    assert.ok(asked >= ids.length && asked < 5 * ids.length, String(asked));
    await assert.rejects(client.wait([...ids, 'nowhere']), {code: 'NOTFOUND'});
    await client.queueTasks([{function: 'unserved', group_name: 'g3', id: ids[249]}]);
    await assert.rejects(client.wait(ids), /which one/);
});
