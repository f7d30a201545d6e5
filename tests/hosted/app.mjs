// SPDX-License-Identifier: MIT
// As app.py, in Node.js. Its argument is `serve`, or the library of the clients
// that it passes in: redis or ioredis.
import {createRequire} from 'node:module';
import {createInterface} from 'node:readline';

import {Client, defaultClient, serve, StintError, task}
    from '../../client/node/index.js';
import {urlRead} from '../../client/node/lib/connection/url.js';

const PATIENCE_S = Number(process.env.PATIENCE_S);
const library = process.argv[2];
const passed = [];
let clients, waits;

task('node.parent', (run, id) =>
    defaultClient().queueTask('noop', [], {id: `${id}.child`}));

async function connect(node) {
    const module = createRequire(import.meta.url)(library);
    const conn = library === 'redis' ? module.createClient({socket: node})
                                     : new (module.default ?? module)(node);
    conn.on('error', () => {});
    if (library === 'redis')
        await conn.connect();
    passed.push(conn);
    return conn;
}

const orders = {
    async open(url, how) {
        const options = {timeout: PATIENCE_S};
        clients = [new Client(url, options)];
        if (how?.startsWith('passed'))
            clients.push(new Client(await connect(urlRead(url).nodes[0]),
                                    options));
    },
    queue: (prefix, name, n) => Promise.all(clients.flatMap((client, k) =>
        Array.from({length: n}, (_, i) => `${prefix}.${k}.${i}`).map(
            (id) => client.queueTask(name, [id], {id})))),
    watch(ids) {
        waits = Promise.all(clients.map((client) =>
            client.wait(ids, {timeout: PATIENCE_S})));
    },
    ended: async () => [...new Set((await waits).flatMap((states) =>
        [...states instanceof Map ? states.values() : Object.values(states)]))],
    async attempt(url, {timeout = PATIENCE_S, task: options}) {
        let client;
        try {
            client = new Client(url, {timeout});
            await client.queueTask('noop', [], options);
            return ['ok'];
        } catch (err) {
            if (!(err instanceof StintError))
                throw err;
            return [err.message];
        } finally {
            await client?.close();
        }
    }};

if (library === 'serve') {
    serve();
} else {
    for await (const line of createInterface({input: process.stdin})) {
        const [name, ...args] = JSON.parse(line);
        console.log(JSON.stringify(await orders[name](...args) ?? null));
    }
    // The program has to end by itself after this. quit() would wait for a silent
    // server.
    await Promise.all([...(clients ?? []).slice(0, 1).map((c) => c.close()),
                       ...passed.map((conn) => conn.disconnect())]);
}
