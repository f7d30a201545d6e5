// SPDX-License-Identifier: MIT
// Each span and each time in schema/ takes all of its forms.
import assert from 'node:assert/strict';
import test from 'node:test';

import {Client, Retry, limit, task, testing} from '../index.js';
import generated from '../lib/base/generated.js';
import methods from '../lib/client/methods.js';
import functions from '../lib/functions/registry.js';

const HOURS = Temporal.Duration.from({hours: 5}), MS = 18000000;
const SPANS = [HOURS, Temporal.Duration.from({minutes: 300}), '5h', '+5h'];
const named = (...kinds) => Object.keys(generated.FIELDS).filter((name) =>
    kinds.includes(generated.FIELDS[name].kind));
let body;
const act = task('act', (run) => body(run));

function timesAt(ms) {
    const instant = Temporal.Instant.fromEpochMilliseconds(ms);
    return [new Date(ms), instant, instant.toZonedDateTimeISO('Europe/Rome'), instant.toString()];
}

async function begin(context) {
    const t = await testing();
    context.after(t.close);
    return t;
}

test('options', async (context) => {
    const {client, now} = await begin(context);
    const stored = async (name, value) => {
        const id = await client.queueTask('nobody', [],
            {[name]: value, repeats: 2, retry_failed: 1, retry_backoff: 2});
        const status = await client.taskStatus(id);
        await client.deleteTask(id);
        return status[name];
    };
    for (const name of named('SECONDS', 'TIMEOUT')) {
        for (const span of SPANS)
            assert.equal(await stored(name, span), 18000, `${name} ${span}`);
        assert.equal(await stored(name, Temporal.Duration.from({weeks: 1, milliseconds: 500})), 604800.5);
        for (const wrong of ['5', '5 hours', '-5h', HOURS.negated(), Temporal.Duration.from({months: 1})])
            await assert.rejects(stored(name, wrong), {code: 'INVALID'});
    }
    for (const name of named('TIME')) {
        for (const time of [...timesAt(+now + MS), HOURS])
            assert.equal(Date.parse(await stored(name, time)), +now + MS);
        await assert.rejects(stored(name, Temporal.PlainDateTime.from('2090-01-01')), {code: 'INVALID'});
    }
});

test('arguments of calls', async (context) => {
    const {client, now} = await begin(context);
    body = () => 7;
    const job = await act.delay();
    const calls = {
        queueAndWait: (timeout) => client.queueAndWait('act', [], {}, {timeout}),
        wait: (timeout) => client.wait(job.id, {timeout}),
        results: (timeout) => client.results([job.id], {timeout}),
        follow: (timeout) => Array.fromAsync(client.follow(job.id, {timeout})),
        async setLimit(span) {
            await client.setLimit('api', {rate: 1, per: span, hold: span});
            assert.equal((await client.limits())[0].per, 18000);
        },
        async setBreaker(span) {
            await client.setBreaker(3, span);
            assert.equal((await client.breakers()).window, 18000);
        }};
    for (const [name, {first, named: options}] of Object.entries(methods.CALLS))
        if ([...first, ...Object.values(options)].includes('seconds'))
            for (const span of SPANS)
                await calls[name](span);
    for (const until of timesAt(+now + MS))
        assert.equal((await client.list({until})).length, 1 + SPANS.length);
    for (const timeout of SPANS) {
        const late = await act.options({start_time: '+4h'}).delay();
        await assert.rejects(late.result({timeout: '1h'}), {code: 'TIMEOUT'});
        assert.equal(await late.result({timeout}), 7);
        await new Client(undefined, {timeout}).stats();
    }
});

test('declarations', () => {
    const {registry} = functions;
    for (const [i, span] of SPANS.entries()) {
        task(`spans${i}`, {timeout: span, grace: span, collect: {tasks: 2, wait: span}}, () => []);
        assert.deepEqual(registry.tasks.get(`spans${i}`).settings,
                         {timeout: 18000, grace: 18000, collect: {tasks: 2, wait: 18000}});
        limit('declared', {rate: 1, per: span});
        assert.equal(registry.limits.declared.settings.per, 18000);
    }
});

test('retries, sleeps, waits and the clock of a test', async (context) => {
    const t = await begin(context);
    const retry = (run, after) => {
        if (run.attempt === 1)
            throw new Retry({after});
    };
    const waits = [retry, (run, end) => run.sleep('nap', end),
                   (run, timeout) => run.waitFor('go', {timeout})];
    const takesFiveHours = async (i, pass) => {
        const endMs = +t.now + MS;
        await pass([...SPANS, ...timesAt(endMs)][i]);
        assert.equal(+t.now, endMs, `${i} ${pass}`);
    };
    const running = (wait) => async (end) => {
        body = (run) => wait(run, end);
        await (await act.delay()).result();
    };
    for (let i = 0; i < 8; i++)
        for (const pass of [...waits.map(running), t.advance])
            await takesFiveHours(i, pass);
    for (const i of SPANS.keys())
        await takesFiveHours(i, running((run, after) => run.state ?? run.again({after, state: 1})));
    await takesFiveHours(6, running(async (run, end) => run.sleep('nap', await run.step('end', () => end))));
    assert.equal(new Retry({after: new Date(0)}).after, 0);
    assert.equal(new Retry({after: '30'}).after, 30);
    for (const after of ['soon', new Date(NaN), HOURS.negated(), Temporal.Duration.from({years: 1})])
        assert.throws(() => new Retry({after}), RangeError);
});
