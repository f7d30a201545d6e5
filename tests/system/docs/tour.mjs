// SPDX-License-Identifier: MIT
// For test_recipes.sh: the same calls give the same results with a worker and
// under testing(). Run: tour.mjs worker|testing
import assert from 'node:assert/strict';
import {defaultClient, task, testing} from 'stint';

const add = task('add', {retry_failed: 3}, (run, a, b) => a + b);
const broken = task('broken', {retry_failed: 1, retry_delay: 0.01}, (run) => {
    throw new RangeError(String(run.attempt));
});
const outer = task('outer', async (run, n) => {
    const job = await add.delay(add.direct(n, 1), 1);
    run.log(String(n));
    return job.id;
});

async function all(iterator) {
    const found = [];
    for await (const one of iterator)
        found.push(one);
    return found;
}

async function main(mode) {
    const t = mode === 'testing' ? await testing() : null;
    const client = defaultClient(), {signal} = new AbortController();
    await client.keepEvents(2000);
    assert.equal(await (await add.delay(1, 2)).result({timeout: 90, signal}), 3);
    await assert.rejects((await broken.delay()).result(),
                         {error: 'RangeError: 2', traceback: /tour\..js/});

    const job = await add.options({priority: 5, start_time: '+1h'}).delay(2, 2);
    assert.equal((await client.why(job.id)).status, 'QUEUED');
    await client.setPriority(job.id, 6);
    const waiting = await all(client.search({status: 'QUEUED'}));
    assert.deepEqual(waiting.map((one) => one.priority), [6]);
    await client.runNow(job.id);
    assert.equal(await job.result(), 4);
    assert.equal((await all(client.events({id: job.id, ended: true}))).length, 1);

    await Promise.all(Array.from({length: 100}, async (_, n) => {
        const one = await outer.delay(n);
        assert.equal(await add.job(await one.result()).result(), n + 2);
        assert.equal((await one.status({output: true})).output.trim(), String(n));
    }));

    const rome = add.options({timezone: 'Europe/Rome'});
    for (const [n, said] of [[1, 'created'], [1, 'unchanged'], [2, 'changed']])
        assert.equal(await rome.schedule('y', '@yearly', 1, n), said);
    t?.close();
    process.exitCode = 0;
}

if (process.argv[2] !== undefined) {
    process.exitCode = 1; // if Node.js ends while a call is open
    main(process.argv[2]);
}
