// SPDX-License-Identifier: MIT
// Serves the workflows of flows_restate.py in Node.js, on the port that it is passed.
import { createServer } from 'node:http2';
import { createRequire } from 'node:module';

const restate = createRequire(import.meta.url)('@restatedev/restate-sdk');

const flows = restate.service({
  name: 'flows',
  handlers: {
    child: async (_context, number) => number,
    async steps(context, count) {
      for (let i = 0; i < count; i++) await context.run('nothing', () => {});
      return count;
    },
    call: async (context, number) => context.serviceClient(flows).child(number),
    async fan(context, count) {
      const calls = Array.from({ length: count }, () => context.serviceClient(flows).child(1));
      return (await restate.RestatePromise.all(calls)).reduce((a, b) => a + b);
    },
  },
});

createServer(restate.createEndpointHandler({ services: [flows] }))
  .listen(Number(process.argv[2]), '127.0.0.1');
