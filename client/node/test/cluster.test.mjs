// SPDX-License-Identifier: MIT
// A client of a Redis Cluster, with each library that is here.
import assert from 'node:assert/strict';
import {execFileSync} from 'node:child_process';
import {mkdtempSync, rmSync} from 'node:fs';
import net from 'node:net';
import {tmpdir} from 'node:os';
import path from 'node:path';
import test from 'node:test';
import {setTimeout as sleep} from 'node:timers/promises';
import {fileURLToPath} from 'node:url';

import {Client, Refused, StintError} from '../index.js';
import {STINT, libraries} from './server.mjs';

const folder = mkdtempSync(path.join(tmpdir(), 'stint-node.'));
const program = fileURLToPath(new URL('../../../deploy/cluster',
                                      import.meta.url));
const run = (file, ...args) => execFileSync(file, args, {encoding: 'utf8'});
const url = run(program, 'start', path.join(folder, 'cluster')).trim();
const nodes = url.replace('redis+cluster://', '').split(',')
    .map((node) => node.split(':'));
const {clusters} = await libraries({nodes});
test.after(() => {
    run(program, 'stop', path.join(folder, 'cluster'));
    rmSync(folder, {recursive: true, force: true});
});

for (const [name, connect] of Object.entries(clusters))
test(`with ${name}`, async () => {
    for (const [host, port] of nodes) {
        run('redis-cli', '-h', host, '-p', port, 'FLUSHALL');
        run('redis-cli', '-h', host, '-p', port, 'FUNCTION', 'FLUSH');
    }
    const [conn, disconnect] = await connect();
    const client = new Client(conn);
    const groups = ['main', 'a', 'b', 'c', 'd', 'e', 'f'];
    const ids = await client.queueTasks(Array.from({length: 700}, (_, i) =>
        ({function: 'f', id: `t-${i}`, group_name: groups[i % 7]})));
    assert.equal(ids.length, 700);
    assert.equal((await client.list({limit: 0})).length, 700);
    assert.deepEqual((await client.stats()).map((row) => row.queued),
                     groups.map(() => 100));
    const own = await client.taskStatus('t-3', {output: true, runs: true});
    assert.deepEqual(own, JSON.parse(run(STINT, 'task-status', 't-3', '--url',
                                         url, '--json', '--output', '--runs')));
    await client.queueTask('f', [], {id: 'child', depends_on: ['t-0', 'a/t-1'],
                                     group_name: 'b'});
    assert.equal((await client.taskStatus('child')).reason,
                 'waits for 2 tasks');
    await assert.rejects(client.queueTask('f', [], {durability: 2}), (err) =>
        err instanceof Refused && /on a cluster/.test(err.message));
    await client.close();
    await disconnect();
});

test('by its URL', async () => {
    const client = new Client(`${url}?namespace=own`);
    const id = await client.queueTask('f');
    assert.equal((await client.taskStatus(id)).status, 'QUEUED');
    assert.match(run(STINT, 'task-status', id, '--url', url, '--namespace',
                     'own'), /QUEUED/);
    await client.close();
});

test('a client of one node says what it needs', async () => {
    const connect = Object.values(clusters)[0].oneNode;
    const [conn, disconnect] = await connect();
    const client = new Client(conn);
    const asked = ['main', 'a', 'b', 'c', 'd', 'e', 'f'].map((group) =>
        client.stats({group_name: group}));
    const answers = await Promise.allSettled(asked);
    const refused = answers.filter((a) => a.status === 'rejected');
    assert.ok(refused.length > 0);
    for (const {reason} of refused) {
        assert.ok(reason instanceof StintError);
        assert.match(reason.message, /a node of a cluster: pass a client of/);
    }
    await disconnect();
});

test('an idle client outlives the only node of its URL', async () => {
    const sockets = [];
    const door = net.createServer((socket) => {
        const node = net.connect(Number(nodes[0][1]), nodes[0][0]);
        sockets.push(...[socket, node].map((one) => one.on('error', () => {})));
        socket.pipe(node).pipe(socket);
    });
    await new Promise((resolve) => door.listen(0, '127.0.0.1', resolve));
    const client = new Client(`redis+cluster://127.0.0.1:${door.address().port}`,
                              {namespace: 'idle', unref: true});
    await client.queueTask('f');
    door.close();
    sockets.forEach((socket) => socket.destroy());
    await sleep(500); // it closes its connections after 100 ms
    assert.equal(await client.queueTask('f', [], {id: 'later'}), 'later');
    await client.close();
});
