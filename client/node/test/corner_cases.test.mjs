// SPDX-License-Identifier: MIT
// The order of calls, and odd values, filters and options.
import assert from 'node:assert/strict';
import test from 'node:test';

import {Client, setDefaultClient, task} from '../index.js';
import {Watches} from '../lib/control/wait.js';
import {Server} from './server.mjs';

const server = await new Server().start();
test.after(() => server.stop());
const range = (n) => [...Array(n).keys()];
const anything = {'~standard': {version: 1, vendor: 'test', validate: (value) => ({value})}};
const plain = task('plain', () => {});
const checked = task('checked', {schema: [anything]}, () => {});

function withClient(name, body) {
    test(name, async () => {
        await server.cli('FLUSHALL');
        const client = new Client(server.url, {timeout: 60});
        setDefaultClient(client);
        await body(client).finally(() => client.close());
    });
}

// Returns the ids of the tasks in the order in which Redis has stored them.
async function stored(client) {
    const ids = [];
    for await (const event of client.events())
        ids.push(event.id);
    return ids;
}

withClient('calls reach Redis in the order in which they were made', async (client) => {
    await client.keepEvents(10000);
    const calls = [
        () => client.queueTask('f'),
        (i) => client.queueTask('f', [], {id: `own${i}`}),
        () => client.queueTask('f'),
        (i) => client.queueTask('f', [], {depends_on: [`own${i - 2}`]}),
        (i) => client.queueTask('f', [i], {unique: true}),
        () => client.queueTask('f', [], {cronline: '0 0 1 1 *'}),
        () => client.queueTasks([{function: 'f'}, {function: 'f'}]),
        (i) => client.schedule(`daily${i}`, 'f', {cronline: '0 0 * * *'}).then(() => `daily${i}`),
        () => client.queueTask('f', [], {batch: 'b'}),
        () => client.queueTask('f')];
    const ids = await Promise.all([
        ...range(60).map((i) => calls[i % calls.length](i)),
        ...range(1200).map((i) => calls[i % 600 === 599 ? 1 : 0](60 + i))]);
    assert.deepEqual(await stored(client), ids.flat());
});

withClient('delay keeps the order with and without a schema', async (client) => {
    await client.keepEvents(10000);
    const jobs = await Promise.all(range(12).map((i) =>
        [checked, plain, plain.options({id: `own${i}`})][i % 3].delay(i)));
    assert.deepEqual(await stored(client), jobs.map((job) => job.id));
});

withClient('a call that fails holds up no other, and lets none overtake', async (client) => {
    await client.keepEvents(10000);
    const [first, failed, last] = await Promise.allSettled([
        client.queueTask('f', [], {cronline: '0 0 1 1 *'}),
        client.queueTask('f', [], {depends_on: ['nobody']}), client.queueTask('f')]);
    assert.equal(failed.reason.code, 'NOTFOUND');
    assert.deepEqual(await stored(client), [first.value, last.value]);
});

withClient('an empty filter, and one without a value, are refused', async (client) => {
    for (const empty of [{tag: ''}, {group: ''}, {status: null}, {tag: undefined}, {scheduled: false}]) {
        await assert.rejects(client.act('disable', {function: 'f', ...empty}), /has no value/);
        await assert.rejects(client.list(empty), /has no value/);
    }
    await assert.rejects(client.act('stop', {}), /is empty/);
});

withClient('a URL may have parameters of ioredis', async () => {
    await server.cli('ACL', 'SETUSER', 'ann', 'on', '>a&b', '~*', '&*', '+@all');
    const client = new Client(`${server.url}?family=0&username=ann&password=a%26b`);
    try {
        await client.queueTask('f');
        assert.match(String(await server.cli('CLIENT', 'LIST')), /user=ann/);
    } finally {
        await client.close();
    }
});

withClient('wait returns GONE for a deleted task', async (client) => {
    await client.queueTask('f', [], {id: 'gone'});
    test.mock.method(Watches.prototype, 'sleep', async () => { // wait has seen the task
        await server.stint('delete-task', 'gone');
        return 0;
    }, {times: 1});
    assert.deepEqual(await client.wait('gone'), ['GONE']);
});
