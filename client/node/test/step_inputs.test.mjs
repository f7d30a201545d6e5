// SPDX-License-Identifier: MIT
// What a replay tells of the inputs with which its steps were stored.
import assert from 'node:assert/strict';
import test from 'node:test';

import {task} from '../index.js';
import {lookTake} from '../lib/workflows/step_inputs.js';
import {note, outputOf, runsOf, scenario, t} from './scenario.mjs';

const OTHER = /step send\S* was stored with other values of (row|i or rows|start or row|mailer|its arguments)\./;
const child = task('child', () => 1);
let nTasks = 0, table;
const query = async () => table;

class Row {
    #id;
    constructor(id) { this.#id = id; }
    get id() { return this.#id; }
}

class Mailer {
    constructor(row) { this.row = row; }
    send() { return Boolean(this.row); }
}

// The table changes while the workflow sleeps.
async function outputWith(handler, before, after) {
    table = before;
    const job = await task(`flow${++nTasks}`, handler).delay();
    await t.advance(1);
    table = after;
    await job.result();
    return outputOf(job);
}

const send = (run, row) => run.step('send', () => Boolean(row));
const logged = (run, fn, start = Date.now()) => run.step('send', async () => [fn(run.id), Date.now() - start]);
const loops = [
    async (run) => {
        for (const row of await query())
            await run.step('send', () => Boolean(row));
        await run.sleep('night', 60);
    },
    async (run) => {
        const rows = await query();
        for (let i = 0; i < rows.length; i++)
            await run.step(`send-${i}`, async () => Boolean(rows[i]));
        await run.sleep('night', 60);
    },
    async (run) => {
        await Promise.all(table.map((row) => send(run, row)));
        await run.sleep('night', 60);
    },
    async (run) => {
        for (const row of await query())
            await logged(run, () => Boolean(row));
        await run.sleep('night', 60);
    },
    async (run) => {
        for (const mailer of table.map((row) => new Mailer(row)))
            await run.step('send', () => mailer.send());
        await run.sleep('night', 60);
    }];
const children = [
    (run) => run.call('send', child, table[0]).then(() => run.sleep('night', 60)),
    (run) => run.map('send', child, table).then(() => run.sleep('night', 60))];

scenario('a loop, a call or a map warns only if its items have changed', async () => {
    for (const handler of [...loops, ...children]) {
        for (const make of [String, (id) => ({id, seen: Math.random()}), (n) => ({to: n})]) {
            assert.match(await outputWith(handler, [1, 2].map(make), [2, 1].map(make)), OTHER, String(handler));
            assert.equal(await outputWith(handler, [1, 2].map(make), [1, 2].map(make)), '');
        }
    }
});

scenario('a loop warns if only its first round is stored', async () => {
    assert.match(await outputWith(loops[0], [1], [2]), OTHER);
});

scenario('a row is known by its id, and a time by its value', async () => {
    for (const Kind of [Row, Date])
        assert.match(await outputWith(loops[0], [0, new Kind(1)], [0, new Kind(2)]), OTHER);
});

scenario('neither the order of members nor an id that throws matters', async () => {
    assert.equal(await outputWith(loops[0], [0, {a: 1, b: 2}], [0, {b: 2, a: 1}]), '');
    const lazy = {get id() { throw new Error('not loaded'); }};
    assert.equal(await outputWith(loops[0], [0, lazy], [0, lazy]), '');
});

scenario('items that come from a step, or stand in the names, do not warn', async () => {
    let nCalls = 0; // Nor does what outlasts the run.
    assert.equal(await outputWith(async (run) => {
        for (const row of await run.step('rows', query))
            await run.step('send', () => row + nCalls++ + table[0]);
        for (const row of await query())
            await run.step(`send ${row}`, () => row);
        await run.sleep('night', 60);
    }, [1, 2], [2, 1]), '');
});

scenario('each loop warns once, also in a retry', async () => {
    table = [1, 2, 3];
    const job = await task('retries', {retry_failed: 1}, async (run) => {
        for (const n of [1, 2])
            await run.call(`audit ${n}`, child, table.length);
        for (const row of [...table])
            await run.step('send', () => row === 2 ? assert.fail() : table.shift());
    }).delay();
    await job.result();
    assert.deepEqual((await outputOf(job)).match(/(?<=step ).*(?= was stored with other)/g), ['audit 1', 'send']);
});

scenario('a handler that has never run a step still warns of its change', async () => {
    const append = (list) => list.push(note(1));
    const define = () => task('appends', async (run) => {
        const sent = Array(1000).fill(0);
        await run.step('send', () => append(sent));
        await run.sleep('night', 60);
    });
    const job = await define().delay();
    await t.advance(1);
    define(); // Nothing is known of this function, as in another process.
    await job.result();
    assert.deepEqual((await runsOf(job)).map((run) => /changes the variable sent/.test(run.output)), [true, true]);
});

test('a busy step gets about 100 looks at once, and then ten a second', () => {
    const ration = {nextMs: -Infinity};
    const looksIn = (second) => Array.from({length: 1000}, (_, ms) => second * 1000 + ms)
        .filter((nowMs) => lookTake(ration, 100, nowMs)).length;
    assert.deepEqual([0, 1, 2, 3600].map(looksIn), [110, 10, 10, 110]);
});

scenario('the replays of a busy step check the checksums that its first runs have stored', async () => {
    table = [1];
    const busy = task('busy', (run) => loops[0](run)), jobs = [];
    for (let i = 0; i < 120; i++)
        jobs.push(await busy.delay());
    await t.advance(1);
    table = [2];
    await t.advance(60);
    assert.ok((await Promise.all(jobs.map(outputOf))).filter((text) => OTHER.test(text)).length >= 100);
});

scenario('a busy process looks at a loop ten times as often as at another step', async () => {
    const busy = task('mixed', async (run) => {
        const rows = await query();
        await run.step('single', () => rows.length);
        for (const row of rows)
            await run.step('send', () => Boolean(row));
        await run.sleep('night', 60);
    });
    let nowMs = Math.ceil(performance.now());
    const clock = test.mock.method(performance, 'now', () => nowMs);
    const warnedAfter = async (ms) => {
        table = [1, 2];
        nowMs += ms;
        const job = await busy.delay();
        await t.advance(1);
        table = [3, 4];
        await t.advance(60);
        return (await outputOf(job)).match(/(?<=step )\w+(?= was stored with other)/g);
    };
    try {
        for (let i = 0; i < 110; i++)
            await warnedAfter(0);
        assert.equal(await warnedAfter(0), null);
        assert.deepEqual(await warnedAfter(100), ['send']);
        assert.deepEqual(await warnedAfter(900), ['single', 'send']);
    } finally {
        clock.mock.restore();
    }
});
