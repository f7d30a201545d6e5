// SPDX-License-Identifier: MIT
// Spans through a worker, with the SDK of OpenTelemetry, which NODE_PATH must have.
import assert from 'node:assert/strict';
import {execFileSync} from 'node:child_process';
import {mkdirSync, readFileSync, symlinkSync, writeFileSync} from 'node:fs';
import {createRequire} from 'node:module';
import test from 'node:test';

import {Server} from './server.mjs';

const server = await new Server().start();
test.after(() => server.stop());
const at = (name) => `${server.folder}/${name}`;
// NODE_PATH does not count for `import`, so the program gets a link to the packages.
const api = createRequire(import.meta.url).resolve('@opentelemetry/api');
mkdirSync(at('node_modules'));
symlinkSync(api.match(/^.*\/@opentelemetry(?=\/api\/)/)[0], at('node_modules/@opentelemetry'));

const PROGRAM = `
import assert from 'node:assert/strict';
import {execFileSync} from 'node:child_process';
import {appendFileSync} from 'node:fs';
import {createRequire} from 'node:module';
import {ROOT_CONTEXT, context, propagation, trace} from '@opentelemetry/api';
import {NodeTracerProvider} from '@opentelemetry/sdk-trace-node';
import {currentRun, outbox, serve, task} from '${new URL('../index.js', import.meta.url)}';

const add = task('add', () => trace.getTracer('app').startSpan('inner').end());
const bug = task('bug', () => null.x);
const ship = task('ship', () => null);
const carried = task('carried', (run) => [propagation.getActiveBaggage()?.getEntry('user').value,
    trace.getActiveSpan().spanContext().traceState?.serialize(), Object.keys(run.context)]);
const flow = task('flow', async () => {
    await currentRun().step('first', async () => trace.getTracer('app').startSpan('in step').end());
    await currentRun().step('second', async () => JSON.parse('{')).catch(() => {});
});
new NodeTracerProvider({spanProcessors: [{onStart() {}, onEnd: (s) =>
    appendFileSync('${at('spans')}', JSON.stringify([s.name, {
        id: s.spanContext().spanId, parent: s.parentSpanContext?.spanId, ...s.status,
        links: s.links.map((link) => link.context.spanId), ...s.attributes}]) + ',')
}]}).register();
if (process.env.STINT_WORKER) {
    serve();
} else {
    const jobs = await Promise.all([add.delay(), bug.delay()]); // they go together
    await jobs[0].result({timeout: 60});
    await (await flow.delay()).result({timeout: 60});
    await jobs[1].result({timeout: 60}).catch(() => {});

    const db = createRequire(import.meta.url)('@libsql/client').createClient({url: ':memory:'});
    const adapter = (sql, args) => db.execute({sql, args});
    await db.execute(execFileSync(process.env.STINT, ['outbox', 'schema', 'sqlite'], {encoding: 'utf8'}));
    const shipping = await ship.delayIn(adapter);
    await outbox(adapter).relay();
    await shipping.result({timeout: 60});

    await context.with(propagation.extract(ROOT_CONTEXT, {traceparent: '00-${'a'.repeat(32)}-${'b'.repeat(16)}-01',
                                                          tracestate: 'v=1', baggage: 'user=Zo%C3%AB'}), async () => {
        const small = carried.options({context: {a: 1}}), full = carried.options({context: {a: 'x'.repeat(8180)}});
        const all = [await small.delay(), await small.delayIn(adapter), await full.delay()];
        await outbox(adapter).relay();
        assert.deepEqual(await Promise.all(all.map((job) => job.result({timeout: 60}))),
                         [['Zoë', 'v=1', ['a']], ['Zoë', 'v=1', ['a']], [null, null, ['a']]]);
    });
}`;

test('a run is linked to its queueing', () => {
    const entry = {child: [process.execPath, at('app.mjs')]};
    writeFileSync(at('app.mjs'), PROGRAM);
    writeFileSync(at('worker.json'), JSON.stringify(
        {tasks: {add: entry, bug: entry, flow: entry, ship: entry, carried: entry}}));
    server.worker('--config', at('worker.json'));
    execFileSync(process.execPath, [at('app.mjs')],
                 {env: {...process.env, STINT_URL: server.url}});
    const spans = Object.fromEntries(
        JSON.parse(`[${readFileSync(at('spans'), 'utf8').slice(0, -1)}]`));
    const queue = spans['queue add'], run = spans['run add'];
    assert.deepEqual([run.parent, run.links], [queue.id, [queue.id]]);
    assert.equal(run['messaging.message.id'], queue['messaging.message.id']);
    assert.equal(run['stint.attempt'], 1);
    assert.equal(spans.inner.parent, run.id);
    assert.equal(spans['run bug'].parent, spans['queue bug'].id);
    assert.equal(spans['run ship'].parent, spans['queue ship'].id); // through the outbox
    assert.match(spans['run bug'].message, /properties of null/);
    assert.deepEqual([queue, run].map((span) => span['messaging.operation.name']), ['queue', 'run']);
    assert.deepEqual([run, spans['run bug'], spans['step first'], spans['step second']].map(
        (span) => span['error.type']), [undefined, 'TypeError', undefined, 'SyntaxError']);
    assert.equal(spans['step second'].parent, spans['run flow'].id);
    assert.equal(spans['in step'].parent, spans['step first'].id);
});
