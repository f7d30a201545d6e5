// SPDX-License-Identifier: MIT
// Results and steps of more than 256 KiB, within testing() and with a real worker.
import assert from 'node:assert/strict';
import test from 'node:test';
import {fileURLToPath} from 'node:url';

import {Blob, Client, StepFailed, defaultClient, setDefaultClient, startWorker, task, testing} from '../index.js';
import {STINT, Server} from './server.mjs';

const KEYS = fileURLToPath(new URL('../../../tests/vectors/seal.keys', import.meta.url));
const SIZE = 600 << 10;

// Its pieces end within characters and escapes.
const text = (size) => 'é"😀\n'.repeat(size / 10);

const write = task('write', (run, size) => {
    run.log('written\n');
    return text(size);
});
const readParents = task('read_parents', (run) => Object.values(run.parents).map(({result}) => result.length));
const replayed = task('replayed', async (run) => {
    const first = await run.step('first', () => ({text: text(SIZE), id: 2n ** 60n}));
    const results = await run.map('map', write, [SIZE / 3, SIZE / 3]);
    return [first.id === 2n ** 60n, first.text === await run.call('call', write, SIZE),
            results.every((one) => one === text(SIZE / 3))];
});
const measure = task('measure', async (run, {blobs}) => [blobs[0] instanceof Blob, (await blobs[0].get()).length,
                                                         String(await blobs[1].get())]);
const pipeline = task('pipeline', async (run) => {
    const blobs = [await run.blob('large', () => text(SIZE)), await run.blob('small', () => NaN)];
    return [blobs[1].size < 100, await blobs[0].get() === text(SIZE), ...await run.call('measure', measure, {blobs})];
});
const tooMuch = task('too_much', (run) => run.call('child', write, text(3 * SIZE)));
const overflows = task('overflows', async (run, size) => {
    const isRefused = (err) => err instanceof StepFailed && /a quarter of Redis.*more memory$/.test(err.message);
    await run.step('first', () => text(size));
    const refused = [await run.step('step', () => text(size)).catch(isRefused),
                     await run.blob('blob', () => text(size)).catch(isRefused),
                     await run.call('call', write, size).catch(isRefused)];
    await run.sleep('rest', 0.01);
    return refused.map((one) => one === true);
});
// Its last steps find the journal full, and so does its call.
const fullJournal = task('full_journal', async (run) => {
    const wanted = 'x'.repeat(200 << 10), values = [];
    for (let i = 0; i < 86; i++)
        values.push(await run.step('page', () => wanted));
    const result = await run.call('call', write, 200 << 10);
    await run.sleep('rest', 0.01);
    return values.every((one) => one === wanted) && result === text(200 << 10);
});
const PIPELINE = [true, true, true, text(SIZE).length, 'NaN'];

async function rulesCheck() {
    const client = defaultClient(), job = await write.delay(SIZE);
    assert.ok(await job.result() === text(SIZE));
    const {result, result_bytes: bytes, output} = await job.status({output: true});
    assert.deepEqual([result, bytes, output], [null, SIZE + 2, 'written\n']);
    assert.ok((await client.results([job.id]))[0] === text(SIZE));
    assert.ok((await client.queueAndWait('write', [SIZE])).result === text(SIZE));

    const parent = await write.delay(9 * SIZE);
    assert.deepEqual(await (await readParents.options({depends_on: [parent.id]}).delay()).result(),
                     [text(9 * SIZE).length]);

    const flow = await replayed.delay();
    assert.deepEqual(await flow.result(), [true, true, true]);
    const [step] = await client.taskSteps(flow.id);
    assert.deepEqual([step.result, step.result_bytes > SIZE], [null, true]);
    assert.deepEqual(await (await pipeline.delay()).result(), PIPELINE);
    await assert.rejects((await tooMuch.delay()).result(), /too big.*run\.blob/);
}

for (const keys of [undefined, KEYS]) {
    const keysUse = (context) => {
        if (keys !== undefined)
            process.env.STINT_KEY_FILE = keys;
        context.after(() => delete process.env.STINT_KEY_FILE);
    };

    test(`within testing()${keys ? ', encrypted' : ''}`, async (context) => {
        keysUse(context);
        context.after((await testing({replay: true})).close);
        await rulesCheck();
        assert.deepEqual(await pipeline.direct(), PIPELINE);
    });

    test(`with a worker${keys ? ', encrypted' : ''}`, async (context) => {
        keysUse(context);
        const server = await new Server().start();
        const client = new Client(server.url);
        setDefaultClient(client);
        const worker = await startWorker({url: server.url, program: STINT, log_level: 'error'});
        context.after(async () => {
            await worker.close();
            await client.close();
            await server.stop();
        });
        await server.cli('CONFIG', 'SET', 'maxmemory', '20mb');
        assert.deepEqual(await (await overflows.delay(5 * SIZE)).result(), [true, true, true]);
        await server.cli('CONFIG', 'SET', 'maxmemory', '0');
        await rulesCheck();
        assert.equal(await (await fullJournal.delay()).result(), true);
    });
}
