// SPDX-License-Identifier: MIT
// The package for Node.js in bench/gaps: its functions, and its driver.
import { createRequire } from 'node:module';

import { defaultClient, outbox, remote, task } from '../../client/node/index.js';
import { drive, newId, one } from './gaps_driver.mjs';

const work = { group: 'work' };
const service = remote('echo', work);
const pool = process.env.PGHOST && new (createRequire(import.meta.url)('pg').Pool)();
const relay = pool && outbox(pool);

const echo = task('echo', work, (_run, value) => value);
task('fail', work, () => { throw new Error('on purpose'); });
task('progress', work, (run) => { for (let i = 0; i < 10; i++) run.progress(10 * i); });
task('spend', work, (run) => run.spend('tokens', 7));
task('emit', work, (run, count) => { for (let i = 0; i < count; i++) run.emit('token'); });
async function steps(run, value, ...options) {
  for (let i = 0; i < 10; i++) await run.step('step', () => value, ...options);
}
task('steps', work, (run, value) => steps(run, value));
task('limited', work, (run, value) => steps(run, value, { limits: ['tokens'] }));
task('map', work, async (run, value) => { await run.map('children', echo, Array(20).fill(value)); });
task('undo', work, async (run, value) => {
  for (let i = 0; i < 3; i++) {
    run.undo('step', echo, value);
    await run.step('step', () => value);
  }
  await run.step('last', () => { throw new Error('on purpose'); });
});
task('large', work, (_run, value) => Array(40).fill(value));
task('paused', work, async (run, value) => {
  await steps(run, value);
  await run.call('child', echo, value);
  await run.waitFor('never');
});
task('call', work, async (run, value) => { await run.call('child', service, value); });

async function length(things) {
  let n = 0;
  for await (const _ of things) n++;
  return n;
}

async function insert({ count, arg }) {
  const db = await pool.connect(), ids = [];
  await db.query('begin');
  while (ids.length < count) ids.push((await echo.delayIn(db, arg)).id);
  await db.query('commit');
  db.release();
  await relay.wake();
  return ids;
}

if (!process.env.STINT_CHILD_FD) {
  const c = defaultClient(), idle = task('idle', () => {});
  const bulk = (r, more) => c.queueTasks(Array.from({ length: r.count }, (_, i) => (
    { function: r.name, group: r.group, args: [r.arg], ...more?.(i) })));
  await drive({
    queue: async ({ group, arg }) => [(await idle.options({ group }).delay(arg)).id],
    unique: async ({ group, arg }) => [(await idle.options({ group, unique: true }).delay(arg)).id],
    bulk,
    ids: (r) => bulk(r, () => ({ id: newId() })),
    keys: (r) => bulk(r, (i) => ({ limits: [`tokens/customer-${i}`] })),
    costs: (r) => bulk(r, () => ({ limits: ['tokens'], costs: { tokens: 5 } })),
    status: ({ ids, group }) => one(c.taskStatus(ids[0], { group })),
    result: ({ ids }) => one(echo.job(ids[0]).result()),
    load: ({ ids }) => one(echo.job(ids[0]).result()),
    results: async ({ ids, group }) => (await c.results(ids, { group })).length,
    wait: async ({ ids, group }) => (await c.wait(ids, { group })).length,
    follow: ({ ids, group }) => length(c.follow(ids[0], { group })),
    signal: ({ ids, group, arg }) => one(c.signalTask(ids[0], arg, { group })),
    search: ({ group, name }) => length(c.search({ group, function: name })),
    act: async ({ group, name }) => (await c.act('delete', { group, function: name })).done,
    why: ({ ids, group }) => one(c.why(ids.at(-1), { group })),
    counts: ({ group }) => one(c.taskCounts({ group })),
    remote: async ({ arg }) => one((await service.delay(arg)).result()),
    ...(pool && { outbox: insert }),
  }, 'echo fail progress spend emit steps call map undo limited large paused');
}
