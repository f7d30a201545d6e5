// SPDX-License-Identifier: MIT
// The tasks of Stint's turns in Node.js. They write what stint_worker.py needs to
// know into the file of notes.
import { appendFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

import { task } from '../../client/node/index.js';

const { STINT_BENCH_WORD: what, STINT_BENCH_NOTES: notes } = process.env;
const hasResults = ['serve', 'attend', 'mixed'].includes(what);
let hasBegun = false;

async function handle(_run, text) {
  const at = process.hrtime.bigint();
  if (!hasBegun) appendFileSync(notes, `start ${at}\n`);
  hasBegun = true;
  if (what === 'listen') appendFileSync(notes, `late ${at - BigInt(text.slice(0, 20))}\n`);
  if (what === 'wait') await sleep(50);
  return hasResults ? 1 : undefined;
}

export const [noop] = ['', ...'0123456789'].map(
  (k) => task(`noop${k}`, { group: 'bench', retry_failed: 3 }, handle));
