// SPDX-License-Identifier: MIT
// A mock in the place of a task, as a child. client/python/tests/test_mocked_tasks.py has the cases
// of Python.
import assert from 'node:assert/strict';
import {mock, test} from 'node:test';

import {ChildFailed, task} from '../index.js';
import {calleeOfMock} from '../lib/workflows/children/mocked_tasks.js';
import {resultOf, scenario} from './scenario.mjs';

const argumentsOf = (fake) => fake.mock.calls.map((call) => call.arguments.slice(1));

scenario('a mock is called once for each child, as a handler is', async () => {
    const ship = mock.fn((run, n) => `sent ${n}`), weigh = mock.fn((run, n) => 2 * n);
    assert.deepEqual(await resultOf(async (run) => [
        await run.call('a', ship, 7), await run.map('b', weigh, [1, 2]), await run.call('c', ship, 8)]),
    ['sent 7', [2, 4], 'sent 8']);
    assert.deepEqual(argumentsOf(ship), [[7], [8]]);
});

scenario('a mock with the members of its task has its retries, and fails as a child', async () => {
    const ship = Object.assign(mock.fn(() => { throw new RangeError('no'); }),
                               task('ship', {retry_failed: 2}, () => 'real'));
    assert.deepEqual(await resultOf((run) => run.call('a', ship, 7).catch(
        (err) => [err instanceof ChildFailed, err.cause instanceof RangeError])), [true, true]);
    assert.deepEqual(argumentsOf(ship), [[7], [7], [7]]);
});

scenario('a direct call takes a mock for a child', async () => {
    const ship = mock.fn((run, n) => n + 1);
    assert.equal(await task('calls', (run) => run.call('a', ship, 7)).direct(), 8);
});

test('no task is queued for a mock outside testing()', async () => {
    await assert.rejects(calleeOfMock(mock.fn()).task([]), /a worker cannot run/);
});
