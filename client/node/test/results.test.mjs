// SPDX-License-Identifier: MIT
// client.results(), and calls that stand behind many others.
import assert from 'node:assert/strict';
import test from 'node:test';

import {Client, startWorker, task} from '../index.js';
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
    await assert.rejects(client.results([ids[1], 'nowhere']), {code: 'NOTFOUND'});
    await assert.rejects(client.results([ids[1], await client.queueTask('fail')]), /RangeError/);
    await assert.rejects(client.results([await client.queueTask('unserved')], {timeout: 0}), {code: 'TIMEOUT'});

    const statuses = await Promise.all(Array.from({length: 20000}, () => hasty.taskStatus(ids[1], {group: 'main'})));
    assert.ok(statuses.every(({status}) => status === 'COMPLETED'));
});
