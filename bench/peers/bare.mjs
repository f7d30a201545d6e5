// SPDX-License-Identifier: MIT
// Bare calls by node-redis, which check nothing and repeat nothing. `each` and
// `many` call Stint's script queue_task, with one task and with 100. `send` and
// `listen` are the bare hand-over.
import { readFileSync } from 'node:fs';

import {
  CALLERS, Count, RETRIES, address, go, isWorker, load, payload, queueAll, sendAll,
  what,
} from './node_turn.mjs';

const client = load('redis').createClient({ socket: { path: address }, RESP: 2 });
const call = (words) => client.sendCommand(words);
let nIds = 0;
const id = () => String(nIds++).padStart(26, '0');

async function listen() {
  const count = new Count();
  await go();
  for (;;) {
    const [, [, text]] = await Promise.all([
      call(['ZADD', 'bare:idle', '1', 'w']), call(['BLPOP', 'bare:hand', '0'])]);
    count.take(text);
  }
}

async function queue(n) {
  const words = ['FCALL', 'stint_queue_task', '1', '{stint:bench}', '1', '0', '0'];
  for (let i = 0; i < n; i++) {
    words.push(id(), 'noop', '+0', '', `retry=${RETRIES}`, `noop {"args":["${payload()}"]}`);
  }
  if ((await call(words)).length !== 1) throw new Error('a task was refused');
}

await client.connect();
if (isWorker) {
  await listen();
} else if (what === 'send') {
  const sha1 = await call(
    ['SCRIPT', 'LOAD', readFileSync(new URL('hand_over.lua', import.meta.url), 'utf8')]);
  await sendAll((text) => call(['EVALSHA', sha1, '1', 'bare', id(), text]));
} else {
  await call(['FUNCTION', 'LOAD', 'REPLACE', readFileSync(process.env.STINT_LIBRARY, 'utf8')]);
  await queueAll(what === 'many' ? CALLERS : 1, queue);
}
client.destroy();
