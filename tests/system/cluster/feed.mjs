// SPDX-License-Identifier: MIT
// As feed.py, in Node.js. NAME: "node": by the URL; "redis", "ioredis": by a
// client of that library that is handed in.
import {createWriteStream, existsSync} from 'node:fs';
import {createRequire} from 'node:module';
import {setTimeout as sleep} from 'node:timers/promises';

import {Client, StintError} from '../../../client/node/index.js';
import {urlRead} from '../../../client/node/lib/connection/url.js';

const [, , name, group, stop, out] = process.argv;
const require = createRequire(import.meta.url);
const url = urlRead(process.env.STINT_URL);

async function handedIn() {
    if (name === 'node')
        return undefined;
    const module = require(name), Redis = module.default ?? module;
    let conn;
    if (name === 'ioredis' && url.kind === 'cluster')
        conn = new Redis.Cluster(url.nodes);
    else if (name === 'ioredis')
        conn = new Redis({sentinels: url.nodes, name: url.master,
                          failoverDetector: true});
    else if (url.kind === 'cluster')
        conn = module.createCluster({rootNodes: url.nodes.map((node) =>
            ({socket: node}))});
    else
        conn = module.createSentinel({name: url.master,
                                      sentinelRootNodes: url.nodes});
    conn.on('error', () => {});
    if (name === 'redis')
        await conn.connect();
    return conn;
}

const client = new Client(await handedIn(),
                          {timeout: Number(process.env.FEED_TIMEOUT)});
const file = createWriteStream(out);
let longest = 0, n = 0;
while (!existsSync(stop)) {
    n++;
    const began = performance.now();
    try {
        file.write(`${await client.queueTask('f', [], {
            id: `${name}-${n}`, group_name: group})}\n`);
    } catch (err) {
        if (!(err instanceof StintError))
            throw err;
        console.error(`${name}: task ${n}: ${err.code}: ${err.message}`);
    }
    longest = Math.max(longest, performance.now() - began);
    await sleep(5);
}
console.log(`${name}: ${n} tasks, the longest call ${
    (longest / 1000).toFixed(1)} s`);
file.end(() => process.exit());
