// SPDX-License-Identifier: MIT
// The callers of flows_pairs.py. The arguments are ENGINE and the path of its socket. Each line
// of input is a JSON array: the workflow, its argument, the number of callers, and seconds.
// Each caller starts a workflow, waits for its result, and repeats that until the time is up.
import { Agent, request } from 'node:http';
import { createInterface } from 'node:readline';

import * as workflows from './flows_stint.mjs';

const [engine, socketPath] = process.argv.slice(2);

function ofStint() {
  process.env.STINT_URL = `unix://${socketPath}`;
  return async (name, number) => (await workflows[name].delay(number)).result();
}

function ofRestate() {
  const options = {
    socketPath, method: 'POST', agent: new Agent({ keepAlive: true }),
    headers: { 'content-type': 'application/json' },
  };
  return (name, number) => new Promise((resolve, reject) => {
    request({ ...options, path: `/flows/${name}` }, (response) => {
      let text = '';
      response.on('data', (data) => { text += data; }).on('end', () => resolve(JSON.parse(text)));
    }).on('error', reject).end(String(number));
  });
}

const complete = engine === 'stint' ? ofStint() : ofRestate();
for await (const line of createInterface({ input: process.stdin })) {
  const [name, number, callers, seconds] = JSON.parse(line);
  const start = performance.now();
  let count = 0;
  await Promise.all(Array.from({ length: callers }, async () => {
    do {
      const result = await complete(name, number);
      if (result !== number) {
        console.error(`${name} has returned ${JSON.stringify(result)}`);
        process.exit(1);
      }
      count++;
    } while (performance.now() - start < seconds * 1000);
  }));
  console.log(JSON.stringify({ count, seconds: (performance.now() - start) / 1000 }));
}
