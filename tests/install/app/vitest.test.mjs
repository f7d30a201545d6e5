// SPDX-License-Identifier: MIT
// For Vitest as it comes. A worker must be running.
import {testing} from 'stint';
import {expect, test} from 'vitest';

import {add} from './tasks.mjs';

const sum = async () => (await add.delay(1, 2)).result({timeout: 120});

test('in memory', async () => {
    const queue = await testing();
    expect(await sum()).toBe(3);
    queue.close();
});

test('by a worker', async () => {
    expect(await sum()).toBe(3);
});
