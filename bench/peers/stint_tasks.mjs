// SPDX-License-Identifier: MIT
// The task of Stint's turns in Node.js. It writes what stint_worker.py needs to
// know into the file of notes.
import { appendFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

import { task } from '../../client/node/index.js';

const { STINT_BENCH_WORD: what, STINT_BENCH_NOTES: notes } = process.env;
let hasBegun = false;

export const noop = task('noop', { group: 'bench', retry_failed: 3 }, async (_run, text) => {
  const at = process.hrtime.bigint();
  if (!hasBegun) appendFileSync(notes, `start ${at}\n`);
  hasBegun = true;
  if (what === 'listen') appendFileSync(notes, `late ${at - BigInt(text.slice(0, 20))}\n`);
  if (what === 'wait') await sleep(50);
  return what === 'serve' ? 1 : undefined;
});
