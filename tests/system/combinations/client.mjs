// SPDX-License-Identifier: MIT
// Carries the requests of interfaces.Program out with the package for Node.js.
import {createInterface} from 'node:readline';

import {Client} from '../../../client/node/index.js';

const client = new Client();
const calls = {
    queue: async ({function: fn, args, ...options}, waits) => waits
        ? (await client.queueAndWait(fn, args, options)).status : client.queueTask(fn, args, options),
    status: (group, id) => client.taskStatus(id, {group, output: true}),
    act: (verb, group, id, ...more) =>
        client[verb.replace(/_(.)/, (_, letter) => letter.toUpperCase())](id, ...more, {group}),
};
for await (const line of createInterface({input: process.stdin})) {
    const [number, name, ...args] = JSON.parse(line);
    calls[name](...args)
        .then((result) => ({result: result ?? null}), (err) => ({code: err.code ?? 'BUG', error: err.stack}))
        .then((reply) => console.log(JSON.stringify({number, ...reply})));
}
process.exit();
