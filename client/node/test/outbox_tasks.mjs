// SPDX-License-Identifier: MIT
// The tasks of outbox.test.mjs, and what its worker relays.
import {createRequire} from 'node:module';

import {around, outbox, task} from '../index.js';

if (process.env.STINT_WORKER) {
    const {Pool} = createRequire(import.meta.url)('pg');
    outbox(new Pool(), {period: Number(process.env.PERIOD)});
    around((run, next) => run.context.tenant ? next() : Promise.reject(new Error('no tenant')));
}

export const ship = task('ship', {retry_failed: 3, priority: 5},
                         (run, ...args) => [args, run.context]);
