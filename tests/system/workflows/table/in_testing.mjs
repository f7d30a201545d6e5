// SPDX-License-Identifier: MIT
// Lets players.py call testing() of Node.js, and its client. Each line of the input is the name of a
// method with its arguments, and gets a line of output with its result or its error.
import {createInterface} from 'node:readline';

import {testing} from 'stint';

import {chats, host} from './interpreter.mjs';

const t = await testing({replay: process.argv[2] === 'replay'});
host.hang = () => t.skip(60);
for await (const line of createInterface({input: process.stdin})) {
    const [name, ...args] = JSON.parse(line);
    const method = name.replace(/_(.)/g, (_, letter) => letter.toUpperCase());
    const answer = await (method === 'get' ? chats : method in t ? t : t.client)[method](...args).then(
        (result) => ({result}), (err) => ({error: err.stack}));
    console.log(JSON.stringify(answer, (_, value) => typeof value === 'bigint' ? JSON.rawJSON(value) : value));
}
await t.close();
