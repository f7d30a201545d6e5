// SPDX-License-Identifier: MIT
// BullMQ runs no job without a server, so the test calls the function.
import assert from 'node:assert';
import test from 'node:test';
import {total} from './tasks.mjs';

test('total', () => {
    assert.equal(total({data: 'sales.json'}), 6);
});
