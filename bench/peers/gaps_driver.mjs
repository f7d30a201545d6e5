// SPDX-License-Identifier: MIT
// The loop of the drivers in Node.js. gaps_table.py has the protocol.
import { createInterface } from 'node:readline';

/** @param {Record<string, Function>} calls @param {string} functions */
export async function drive(calls, functions) {
  const lines = createInterface({ input: process.stdin })[Symbol.asyncIterator]();
  const line = async () => (await lines.next()).value ?? process.exit();
  console.log(JSON.stringify({ calls: Object.keys(calls), functions: functions.split(' ') }));
  for (;;) {
    const [call, times, count, name, group] = (await line()).split(' ');
    const request = {
      count: Number(count), name, group, arg: JSON.parse(await line()), ids: (await line()).split(' '),
    };
    console.log('ready');
    await line();
    let got;
    for (let i = 0; i < Number(times); i++) got = await calls[call](request);
    console.log(JSON.stringify({ got }));
  }
}

let nIds = 0;
export const newId = () => `order-${nIds++}`;

/** @param {Promise<unknown>} call */
export const one = (call) => call.then(() => 1);
