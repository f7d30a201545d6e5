// SPDX-License-Identifier: MIT
import {
  Count, RETRIES, address, concurrency, go, hasResults, isWorker, load, payload,
  queueAll, sendAll, what,
} from './node_turn.mjs';

const BeeQueue = load('bee-queue');
const CHUNK = 500;
const CONCURRENCY = concurrency(200);
const options = {
  redis: { path: address },
  getEvents: what === 'ask',
  sendEvents: hasResults,
  storeJobs: false,
  removeOnSuccess: true,
};

async function work() {
  const count = new Count();
  const queue = new BeeQueue('bench', options);
  await queue.ready();
  await go();
  queue.process(CONCURRENCY, async (job) => count.take(job.data[0]));
}

async function produce() {
  const queue = new BeeQueue('bench', { ...options, isWorker: false });
  const job = (text) => queue.createJob([text]).retries(RETRIES);
  await queue.ready();
  if (hasResults) {
    await sendAll((text) => new Promise((resolve, reject) => {
      queue.once('job succeeded', (_id, result) => resolve(result));
      job(text).save().catch(reject);
    }));
  } else if (what !== 'queue') {
    await sendAll((text) => job(text).save());
  } else {
    await queueAll(CHUNK, (n) => queue.saveAll(
      Array.from({ length: n }, () => job(payload()))));
  }
  await queue.close();
}

await (isWorker ? work() : produce());
