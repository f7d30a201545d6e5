// SPDX-License-Identifier: MIT
// What the peers on Node.js share: arguments, payload, counting, the answer.
// The words between the programs are described in turns.py.
import { createRequire } from 'node:module';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';

const PAYLOAD_CHARS = 96; // 100 bytes as ["..."]
const AT_ONCE = 64; // runs of `wait`
const SLEEP_MS = 50; // in each of them
export const RETRIES = 3; // that each task may have
export const CALLERS = 100; // of `many`
const CROWD = 16; // connections of `flood`
const DAY_WARM_UP = 1000;

// Packages are where bench/compare has installed them.
export const load = createRequire(process.env.STINT_BENCH_NPM + '/');

export const [address, what] = process.argv.slice(2, 4);
export const tasks = Number(process.argv[4]);
const rate = Number(process.argv[5] || 0);
export const isWorker = [
  'work', 'solo', 'wait', 'listen', 'serve', 'attend', 'mixed'].includes(what);
export const isMix = what === 'mix' || what === 'flood';
export const asks = what === 'ask';
export const hasResults = asks || isMix || ['serve', 'day', 'attend', 'mixed'].includes(what);

// best: for tasks that do nothing.
export const concurrency = (best) => ({ solo: 1, wait: AT_ONCE })[what] ?? best;

export const now = () => process.hrtime.bigint();
const seconds = (from, to) => Number(to - from) / 1e9;

export function payload(stamp) {
  const digits = stamp === undefined ? '' : String(stamp).padStart(20, '0');
  return digits.padEnd(PAYLOAD_CHARS, 'x');
}

export function answer(object) {
  process.stdout.write(JSON.stringify(object) + '\n');
}

// Queues all, `chunk` tasks a call, from so many callers at once.
export async function queueAll(chunk, queueSome, callers = 1) {
  function queue(n) {
    let left = n;
    return Promise.all(Array.from({ length: callers }, async () => {
      while (left > 0) {
        const some = Math.min(chunk, left);
        left -= some;
        await queueSome(some);
      }
    }));
  }
  if (what !== 'queue') {
    await queue(Math.ceil(tasks / 2));
    await go();
  }
  const cpu = process.cpuUsage();
  const from = now();
  await queue(tasks);
  const took = seconds(from, now());
  const { user, system } = process.cpuUsage(cpu);
  answer({ tasks, seconds: took, cpu_s: (user + system) / 1e6 });
}

// Sleeps in the kernel: timers of the event loop have whole milliseconds.
const cell = new Int32Array(new SharedArrayBuffer(4));
function sleepUntil(at) {
  const left = at - now();
  if (left > 0n) Atomics.wait(cell, 0, 0, Number(left) / 1e6);
}

// `mix` and `flood`. connect() makes a connection, and resolves to a function that
// queues one task on it. The program ends with the answer.
export async function sendMix(connect) {
  const senders = await Promise.all(Array.from({ length: CROWD }, connect));
  if (what === 'flood') await go();
  const from = now();
  let next = 0;
  await Promise.all(senders.map(async (sendOne) => {
    while (next < tasks) {
      const i = next++;
      await sendOne({ i, name: `noop${i % 10}`, delayMs: i % 11 ? 0 : 1 + i % 50 });
    }
  }));
  answer({ tasks, seconds: seconds(from, now()) });
  process.exit();
}

async function sendSteadily(sendOne, n) {
  const from = now();
  for (let i = 0; i < n; i++) {
    sleepUntil(from + BigInt(Math.round(i * 1e9 / rate)));
    await sendOne(payload(), i);
  }
}

async function sendDay(sendOne) {
  await sendSteadily(sendOne, DAY_WARM_UP);
  await go();
  const cpu = process.cpuUsage();
  const from = now();
  await sendSteadily(sendOne, tasks);
  const { user, system } = process.cpuUsage(cpu);
  answer({ tasks, seconds: seconds(from, now()), cpu_s: (user + system) / 1e6 });
}

// `each`, `many`, `day`, `send` and `ask`. For `ask`, sendOne resolves to the result.
export async function sendAll(sendOne) {
  if (what === 'each' || what === 'many') {
    await queueAll(1, () => sendOne(payload()), what === 'many' ? CALLERS : 1);
    return;
  }
  if (what === 'day') {
    await sendDay(sendOne);
    return;
  }
  const step = BigInt(Math.round(1e9 / rate));
  const from = now();
  const late = [];
  for (let i = 0, at = from; i < tasks; i++) {
    sleepUntil(at + step);
    at = now();
    const result = await sendOne(payload(at));
    late.push(Number(now() - at) / 1e6);
    if (asks && result !== 1) throw new Error('the result is not 1');
  }
  answer({ tasks, seconds: seconds(from, now()), late_ms: late });
}

export async function go() {
  const lines = createInterface({ input: process.stdin });
  process.stdout.write('ready\n');
  await new Promise((resolve) => lines.once('line', resolve));
  lines.close();
}

// The handler's part: take() for each task.
export class Count {
  n = 0;
  late = [];

  take(text) {
    const at = now();
    this.from ??= at;
    if (what === 'listen') {
      this.late.push(Number(at - BigInt(text.slice(0, 20))) / 1e6);
    }
    return what === 'wait' ? sleep(SLEEP_MS).then(() => this.end()) : this.end();
  }

  end() {
    if (++this.n === tasks) {
      answer({
        tasks, seconds: seconds(this.from, now()), late_ms: this.late,
      });
    }
    return hasResults ? 1 : undefined;
  }
}
