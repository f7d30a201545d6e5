// SPDX-License-Identifier: MIT
// Queues tasks from before the file `failed-over` is there until well after, and
// then checks every result.
import assert from 'node:assert/strict';
import {existsSync, writeFileSync} from 'node:fs';
import {setTimeout} from 'node:timers/promises';

import {add} from './tasks.mjs';

const jobs = [await add.delay(0, 1)];
await jobs[0].result({timeout: 120});
writeFileSync('streaming', '');
for (let after = 0; after < 100; after += Number(existsSync('failed-over'))) {
    jobs.push(await add.delay(jobs.length, 1));
    await setTimeout(5);
}
for (const [i, job] of jobs.entries())
    assert.equal(await job.result({timeout: 120}), i + 1);
console.log(jobs.length);
