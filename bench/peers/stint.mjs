// SPDX-License-Identifier: MIT
// Stint's client for Node.js. stint_worker.py is its worker.
import { Client, defaultClient } from '../../client/node/index.js';
import {
  RETRIES, address, asks, isMix, payload, queueAll, sendAll, sendMix, what,
} from './node_turn.mjs';
import { noop } from './stint_tasks.mjs';

const CHUNK = 1000;
const hasLimit = 'STINT_BENCH_LIMIT' in process.env;

const limits = (i) => (hasLimit ? { limits: [`api/customer-${i % 100}`] } : {});

// The callers of one client would share their calls, so each has a client.
async function mixer() {
  const own = new Client(process.env.STINT_URL);
  await own.workers();
  return ({ i, name, delayMs }) => own.queueTask(name, [payload()], {
    group: 'bench', retry_failed: RETRIES, ...limits(i),
    ...(delayMs ? { start_time: `+${delayMs / 1000}s` } : {}),
  });
}

process.env.STINT_URL = `unix://${address}`;
const client = defaultClient();
await client.workers(); // connects, as the peers do before they begin
if (hasLimit) await client.setLimit('api', { group: 'bench', running: 5 });
if (isMix) {
  await sendMix(mixer);
} else if ('STINT_BENCH_TTL' in process.env) {
  const brief = noop.options({ result_ttl: 1 });
  await sendAll((text) => brief.delay(text));
} else if (hasLimit) {
  await sendAll((text, i) => noop.options(limits(i)).delay(text));
} else if (what === 'queue') {
  await queueAll(CHUNK, (n) => client.queueTasks(Array.from({ length: n }, () => (
    { function: 'noop', args: [payload()], group: 'bench', retry_failed: RETRIES }))));
} else if (asks) {
  await sendAll(async (text) => (await noop.delay(text)).result());
} else {
  await sendAll((text) => noop.delay(text));
}
await client.close();
