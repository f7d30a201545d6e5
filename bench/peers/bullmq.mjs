// SPDX-License-Identifier: MIT
import {
  Count, RETRIES, address, asks, concurrency, go, hasResults, isMix, isWorker, load,
  payload, queueAll, sendAll, sendMix, what,
} from './node_turn.mjs';

const { Queue, QueueEvents, Worker } = load('bullmq');
const connection = { path: address, maxRetriesPerRequest: null };
const options = {
  attempts: 1 + RETRIES, removeOnFail: true,
  removeOnComplete: what === 'day' ? { count: 100 } : !hasResults,
};
const CHUNK = 250;
const CONCURRENCY = concurrency(200);

async function work() {
  const count = new Count();
  const worker = new Worker(
    'bench', async (job) => count.take(job.data[0]),
    { connection, concurrency: CONCURRENCY, autorun: false });
  await worker.waitUntilReady();
  await go();
  worker.run();
}

async function connect() {
  const queue = new Queue('bench',
    { connection, defaultJobOptions: options });
  await queue.waitUntilReady();
  return queue;
}

async function mixer() {
  const queue = await connect();
  return ({ name, delayMs }) => queue.add(name, [payload()], { delay: delayMs });
}

async function produce() {
  const queue = await connect();
  if (asks) {
    const events = new QueueEvents('bench', { connection, lastEventId: '0' });
    await events.waitUntilReady();
    await sendAll(async (text) => (
      await queue.add('noop', [text])).waitUntilFinished(events));
    await events.close();
  } else if (what !== 'queue') {
    await sendAll((text) => queue.add('noop', [text]));
  } else {
    await queueAll(CHUNK, (n) => queue.addBulk(
      Array.from({ length: n }, () => ({ name: 'noop', data: [payload()] }))));
  }
  await queue.close();
}

await (isWorker ? work() : isMix ? sendMix(mixer) : produce());
