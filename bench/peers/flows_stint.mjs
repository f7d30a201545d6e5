// SPDX-License-Identifier: MIT
// The workflows of flows_stint.py in Node.js. A worker serves this module.
import { task } from '../../client/node/index.js';

const child = task('child', async (_run, number) => number);

export const steps = task('steps', async (run, count) => {
  for (let i = 0; i < count; i++) await run.step('nothing', () => {});
  return count;
});

export const call = task('call', async (run, number) => run.call('child', child, number));

export const fan = task('fan', async (run, count) => (
  await run.map('children', child, Array(count).fill(1))).reduce((a, b) => a + b));
