// SPDX-License-Identifier: MIT
// BullMQ in bench/gaps. With the argument "work", it is the worker.
import { hash } from 'node:crypto';
import { createRequire } from 'node:module';

import { drive, newId, one } from './gaps_driver.mjs';

const { Queue, QueueEvents, Worker } = createRequire(import.meta.url)('bullmq');
const connection = { path: process.env.STINT_URL.slice('unix://'.length), maxRetriesPerRequest: null };
const functions = {
  echo: (job) => job.data[0],
  large: (job) => Array(40).fill(job.data[0]),
  fail: () => { throw new Error('on purpose'); },
  progress: (job) => Promise.all(Array.from({ length: 10 }, (_, i) => job.updateProgress(10 * i))).then(() => {}),
};

if (process.argv[2]) {
  new Worker('work', async (job) => functions[job.name](job), { connection, concurrency: 32 });
} else {
  const queues = {}, events = new QueueEvents('work', { connection, autorun: false, lastEventId: '0-0' });
  const of = (group) => queues[group] ??= new Queue(group, { connection });
  const bulk = async (r, options) => (await of(r.group).addBulk(Array.from({ length: r.count }, () => (
    { name: r.name, data: [r.arg], opts: options?.() })))).map((job) => job.id);
  let isListening = false;
  await drive({
    queue: async (r) => [(await of(r.group).add(r.name, [r.arg])).id],
    unique: async (r) => [(await of(r.group).add(r.name, [r.arg], {
      deduplication: { id: hash('sha1', JSON.stringify(r.arg)) } })).id],
    bulk,
    ids: (r) => bulk(r, () => ({ jobId: newId() })),
    status: (r) => one(of(r.group).getJob(r.ids[0])),
    result: (r) => one(of(r.group).getJob(r.ids[0])),
    load: (r) => one(of(r.group).getJob(r.ids[0])),
    results: async (r) => (await Promise.all(r.ids.map((id) => of(r.group).getJob(id)))).length,
    search: async (r) => (await of(r.group).getJobs(['waiting'])).filter((job) => job.name === r.name).length,
    act: async (r) => (await of(r.group).clean(0, 0, 'wait')).length,
    counts: (r) => one(of(r.group).getJobCounts()),
    remote: async (r) => {
      if (!isListening) events.run();
      isListening = true;
      return one((await of(r.group).add(r.name, [r.arg])).waitUntilFinished(events));
    },
  }, Object.keys(functions).join(' '));
}
