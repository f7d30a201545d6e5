// SPDX-License-Identifier: MIT
// The Node.js tasks of busy_day.py: see busy_tasks.py.
import {exec} from 'node:child_process';
import {appendFileSync} from 'node:fs';
import {setTimeout as sleep} from 'node:timers/promises';
import {promisify} from 'node:util';

import {task} from '../../client/node/index.js';

/** @param {string} name @param {() => Promise<unknown>} work */
async function noted(name, work) {
    const {BUSY_NOTES: notes, STINT_WORKER: worker} = process.env, begin = Date.now() / 1000;
    try {
        await work();
    } finally {
        appendFileSync(notes, `${JSON.stringify([name, worker, begin, Date.now() / 1000])}\n`);
    }
}

task('node_await', (run, name, seconds) => noted(name, () => sleep(seconds * 1000)));

task('node_program', (run, name, seconds) =>
    noted(name, () => promisify(exec)(`sleep 0.1 & sleep ${seconds}`)));

task('node_flaky', async (run, name, seconds) => {
    await noted(name, () => sleep(seconds * 1000));
    if (run.attempt === 1)
        throw new Error('the first try fails');
});
