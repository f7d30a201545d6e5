// SPDX-License-Identifier: MIT
// main.mjs test|queue|get [ID]: uses the tasks as an application does.
import assert from 'node:assert/strict';

import {testing} from 'stint';

import {add, broken, version} from './tasks.mjs';

const result = async (job) => (await job).result({timeout: 120});

const verbs = {
    async test() {
        const test = await testing();
        const sum = await result(add.delay(1, 2));
        test.close();
        return sum;
    },
    queue: async () => (await add.delay(1, 2)).id,
    async get(id) {
        assert.match(await result(version.delay()), /^stint \d/);
        await assert.rejects(result(broken.delay()), {traceback: /at .*breakDown/});
        return result(add.job(id));
    }};

verbs[process.argv[2]](process.argv[3]).then(console.log);
