// SPDX-License-Identifier: MIT
// The tasks of test_limits_in_parts.sh. With the argument `client`, it is the client.
// parted_tasks.py does the same in Python.
import assert from 'node:assert/strict';
import {existsSync, mkdirSync} from 'node:fs';
import {Client, StintError, defaultClient, idFor, limit, task} from 'stint';

limit('tenant', {running: 1});
limit('provider/openai', {running: 2});
const CUSTOMERS = ['acme', 'Müller & Söhne', 'bob@example.com', '@handle', 'c'.repeat(500)];
const range = (n) => [...Array(n).keys()];

const echo = task('jsEcho', (_run, value) => value);
task('jsAsk', {limits: ['provider/openai']}, (_run, value) => value);

const digest = task('jsDigest', async (run, customers) => {
    const results = [];
    for (const [i, one] of customers.entries())
        results.push(await run.map(`each${i}`, echo.options({limits: [`tenant/${one}`]}), [1, 2, 3]));
    return [...results, await run.map('named', 'jsAsk', ['four']),
            await run.call('unique', echo.options({limits: ['tenant/acme'], unique: true}), 6)];
});

function refusal(client, options) {
    return client.queueTask('jsEcho', [0], options)
        .then(() => 'queued', (err) => `${err.code} ${Object.values(err.errors)}`);
}

function resultsOf(ids) {
    return Promise.all(ids.map((id) => echo.job(id).result()));
}

async function checkQueueing(client) {
    for (const customer of CUSTOMERS) {
        const limits = [`tenant/${customer}`], id = idFor('js-1', customer);
        assert.equal(await (await echo.options({limits}).delay(1)).result(), 1);
        assert.equal(await client.queueTask('jsEcho', [1], {id, limits}), id);
        assert.match(await refusal(client, {id: 'js-2', limits}),
                     new RegExp(`^INVALID .* ${idFor('js-2', customer)}$`));
    }
    assert.match(await refusal(client, {limits: ['tenant']}), /group of one part/);
    const ids = await client.queueTasks(range(40).map((i) => ({function: 'jsAsk', args: [i]})));
    ids.push(await client.queueTask('jsAsk', [40]));
    assert.deepEqual(await resultsOf(ids), range(41));
}

async function checkUniqueKeys(client) {
    const queue = () => client.queueTasks(CUSTOMERS.map((customer) => ({
        function: 'jsEcho', args: ['js'], start_time: '+1d', unique: true, limits: [`tenant/${customer}`]})));
    const ids = await queue();
    assert.equal(new Set(ids).size, ids.length);
    assert.deepEqual(await queue(), ids);
}

async function checkSettings(client) {
    for (const [i, customer] of CUSTOMERS.entries())
        await client.setLimit(`js/${customer}`, {running: i + 1});
    const rows = await client.limits();
    for (const [i, customer] of CUSTOMERS.entries()) {
        const row = rows.find((one) => one.limit === `js/${customer}`);
        assert.equal(row.running, i + 1);
        assert.deepEqual(await client.limits({limit: row.limit}), [row]);
    }
    const ids = await client.queueTasks(
        range(20).map((i) => ({function: 'jsEcho', args: [i], limits: [`js/${i}`]})));
    assert.deepEqual(await resultsOf(ids), range(20));
    await client.pauseLimit('js');
    assert.ok((await client.limits({limit: 'js'}))[0].paused);
}

if (process.argv[2] === 'client') {
    const client = defaultClient();
    await checkQueueing(client);
    await checkUniqueKeys(client);
    await checkSettings(client);
    assert.deepEqual(await (await digest.delay(CUSTOMERS)).result(),
                     [...CUSTOMERS.map(() => [1, 2, 3]), ['four'], 6]);
    const asked = (await client.list({function: 'jsAsk'})).map(({args}) => args[0]);
    assert.deepEqual([existsSync('js-lost'), asked.filter((one) => one === 'four')], [true, ['four']]);
    console.log(idFor('order-1', 'acme'));
    await client.close();
} else { // Lets the workflow queue its children for jsAsk a second time.
    const {queueTasks} = Client.prototype;
    Client.prototype.queueTasks = async function (tasks) {
        const ids = await queueTasks.call(this, tasks);
        if (tasks[0]?.function === 'jsAsk' && !existsSync('js-lost')) {
            mkdirSync('js-lost');
            throw new StintError('UNREACHABLE', 'the answer is lost');
        }
        return ids;
    };
}
