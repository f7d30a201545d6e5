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

test('a workflow, with timers that are fake before Stint loads', async () => {
    jest.useFakeTimers();
    jest.resetModules();
    const stint = require('stint');
    const flow = stint.task('flow', async (run) => {
        await run.sleep('nap', 60);
        return run.step('one', () => 1);
    });
    const queue = await stint.testing();
    expect(await (await flow.delay()).result()).toBe(1);
    await queue.close();
    jest.useRealTimers();
});

test('a copy that loads during a test stays in memory', async () => {
    const queue = await testing();
    jest.resetModules();
    const stint = require('stint');
    const twice = stint.task('twice', (run, n) => 2 * n);
    const job = await stint.task('calls', (run) => run.call('a', twice, 2)).delay();
    await queue.run();
    expect((await queue.client.taskStatus(job.id, {output: true})).result).toBe(4);
    await queue.close();
});
