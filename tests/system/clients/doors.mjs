// SPDX-License-Identifier: MIT
// For doors.py: each line of the input is a method of Client with its arguments, and each line of
// the output has its result or its error.
import {createInterface} from 'node:readline';

import {Client} from '../../../client/node/index.js';

const client = new Client();
for await (const line of createInterface({input: process.stdin})) {
    const [method, ...args] = JSON.parse(line);
    try {
        let result = await client[method](...args);
        if (result?.[Symbol.asyncIterator]) {
            const rows = [];
            for await (const row of result)
                rows.push(row);
            result = rows;
        }
        console.log(JSON.stringify({result: result ?? null}));
    } catch (err) {
        console.log(JSON.stringify({code: err.code ?? err.stack, error: err.message}));
    }
}
await client.close();
