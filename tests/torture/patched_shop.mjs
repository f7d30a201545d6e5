// SPDX-License-Identifier: MIT
// The application of patches.py in Node.js: see patched_shop.py.
import {appendFileSync} from 'node:fs';
import {setTimeout as sleep} from 'node:timers/promises';

import {task} from '../../client/node/index.js';

const {SHOP_NOTES, SHOP_RELEASE, SHOP_WORKER} = process.env;

async function payment(run, number, gapMs) {
    const isNew = SHOP_RELEASE === 'new' && await run.patched('provider', {before: 'pay'});
    const step = isNew ? 'pay2' : 'pay';
    if (isNew && gapMs > 0)
        await sleep(gapMs);
    await run.step(step, () => {
        appendFileSync(SHOP_NOTES, `${JSON.stringify([number, step, SHOP_WORKER])}\n`);
        return sleep(20);
    });
}

async function stock(run) {
    await run.step('reserve', () => 0);
    await run.sleep('check', 0.05);
    await run.step('label', () => 0);
}

async function shipping(run) {
    await run.waitFor('packed');
    await run.step('ship', () => 0);
}

task('order', async (run, number) => {
    await stock(run);
    await payment(run, number, 0);
    await shipping(run);
});

task('branched_order', async (run, number) => {
    await Promise.all([payment(run, number, 20), stock(run)]);
    await shipping(run);
});
