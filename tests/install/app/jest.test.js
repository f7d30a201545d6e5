// SPDX-License-Identifier: MIT
// For Jest as it comes. A worker must be running.
const {task, testing} = require('stint');

let calls = 0;
const add = task('add', (run, a, b) => (calls++, a + b));
const sum = async () => (await add.delay(1, 2)).result({timeout: 120});

test('in memory', async () => {
    const queue = await testing();
    expect([await sum(), calls]).toEqual([3, 1]);
    queue.close();
});

test('by a worker', async () => {
    expect([await sum(), calls]).toEqual([3, 1]);
});
