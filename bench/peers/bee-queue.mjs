// SPDX-License-Identifier: MIT
import {
  Count, RETRIES, address, asks, concurrency, go, hasResults, isMix, isWorker, load,
  payload, queueAll, sendAll, sendMix, what,
} from './node_turn.mjs';

const BeeQueue = load('bee-queue');
const CHUNK = 500;
const CONCURRENCY = concurrency(200);
const options = {
  redis: { path: address },
  getEvents: asks,
  sendEvents: hasResults,
  storeJobs: false,
  removeOnSuccess: what !== 'mixed',
  activateDelayedJobs: what === 'mixed',
  delayedDebounce: 20,
};

async function work() {
  const count = new Count();
  const queue = new BeeQueue('bench', options);
  await queue.ready();
  await go();
  queue.process(CONCURRENCY, async (job) => count.take(job.data[0]));
}

// bee-queue has one function for a queue, so the name goes into the data.
async function mixer() {
  const queue = new BeeQueue('bench', { ...options, isWorker: false });
  await queue.ready();
  return ({ name, delayMs }) => {
    const job = queue.createJob([payload(), name]).retries(RETRIES);
    return (delayMs ? job.delayUntil(Date.now() + delayMs) : job).save();
  };
}

async function produce() {
  const queue = new BeeQueue('bench', { ...options, isWorker: false });
  const job = (text) => queue.createJob([text]).retries(RETRIES);
  await queue.ready();
  if (asks) {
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

await (isWorker ? work() : isMix ? sendMix(mixer) : produce());
