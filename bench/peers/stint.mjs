// SPDX-License-Identifier: MIT
// Stint's client for Node.js. stint_worker.py is its worker.
import { defaultClient } from '../../client/node/index.js';
import {
  RETRIES, address, hasResults, payload, queueAll, sendAll, what,
} from './node_turn.mjs';
import { noop } from './stint_tasks.mjs';

const CHUNK = 1000;

process.env.STINT_URL = `unix://${address}`;
const client = defaultClient();
await client.workers(); // connects, as the peers do before they begin
if (what === 'queue') {
  await queueAll(CHUNK, (n) => client.queueTasks(Array.from({ length: n }, () => (
    { function: 'noop', args: [payload()], group: 'bench', retry_failed: RETRIES }))));
} else if (hasResults) {
  await sendAll(async (text) => (await noop.delay(text)).result());
} else {
  await sendAll((text) => noop.delay(text));
}
await client.close();
