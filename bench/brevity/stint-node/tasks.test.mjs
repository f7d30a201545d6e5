// SPDX-License-Identifier: MIT
import assert from 'node:assert';
import test from 'node:test';
import {testing} from 'stint';
import total from './tasks.mjs';

test('total', async () => {
    await testing();
    assert.equal(await (await total.delay('sales.json')).result(), 6);
});
