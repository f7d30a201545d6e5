// SPDX-License-Identifier: MIT
import {
  Count, address, go, hasResults, isWorker, load, payload, queueAll, sendAll,
  what,
} from './node_turn.mjs';

const BeeQueue = load('bee-queue');
const CHUNK = 500;
const CONCURRENCY = 200;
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
  await queue.ready();
  if (hasResults) {
    await sendAll((text) => new Promise((resolve, reject) => {
      queue.once('job succeeded', (_id, result) => resolve(result));
      queue.createJob([text]).save().catch(reject);
    }));
  } else if (what === 'send') {
    await sendAll((text) => queue.createJob([text]).save());
  } else {
    await queueAll(CHUNK, (n) => queue.saveAll(
      Array.from({ length: n }, () => queue.createJob([payload()]))));
  }
  await queue.close();
}

await (isWorker ? work() : produce());
