// SPDX-License-Identifier: MIT
// Runs tasks inside an application's test (docs/guides/testing.md). It uses no timers,
// so the test may fake them.
'use strict';
const {AsyncLocalStorage} = require('node:async_hooks');
const {MessageChannel} = require('node:worker_threads');

const {StintError, waitTimeout} = require('../base/errors.js');
const {jsonRead} = require('../base/json.js');
const {namesCheck} = require('../base/option_names.js');
const {inSeconds, instantMs, timeRead} = require('../base/time.js');
const {Client} = require('../client/client.js');
const {setDefaultClient} = require('../client/default_client.js');
const {memory} = require('../connection/testing_switch.js');
const {registry} = require('../functions/registry.js');
const {outboxes} = require('../outbox/outbox.js');
const {keysLoad} = require('../queueing/encryption.js');
const {current} = require('../runs/current.js');
const {hooksStart, hooksStop} = require('../runs/hooks.js');
const {traceback} = require('../runs/outcome.js');
const {invoke} = require('../worker/invoke.js');
const {Run} = require('../worker/run.js');
const {inside} = require('../workflows/steps/current.js');
const {serverMake} = require('./fake_redis.js');
const {Held} = require('./fake_worker.js');

const RUNS_MAX = 20000; // at one instant, as in <stint/testing.h>
// A wait without a timeout gives up after so many moves of the clock, and before
// a move of this length: tasks that wait for a signal are due in ten years. It does move on to a
// time that a workflow has named, as by the real clock.
const JUMPS_MAX = 1000;
const DORMANT_MS = 5 * 365 * 86400000;
const CALLS_PER_TURN = 50; // of handlers, between two turns of the event loop

const CLOSED = /\b(closed|ended|end)\b/;
const REOPEN = 'the stop hooks have run after an earlier test. If they have closed what this ' +
    'task needs, make it anew in a start hook.';

const within = new AsyncLocalStorage(); // the Held whose handler runs, or the starting Worker
const outsideTests = AsyncLocalStorage.snapshot();

/** Calls a handler as a child does, and returns the last frame.
 * @param {Run[]} runs several are those of one call */
async function outcome(runs) {
    const [first] = runs, run = runs.length === 1 ? first : Object.assign(
        new Run({run: first.runId, task: first.task, timeout: first.timeout,
                 deadline: first.deadline}, () => {}, () => {}), {runs});
    return jsonRead(await current.storage.run(run, invoke, run));
}

// Lets the event loop turn, so that the test's runner can time out. No test fakes a message.
function loopTurn() {
    const {port1, port2} = new MessageChannel();
    return new Promise((resolve) => {
        port1.once('message', resolve);
        port2.postMessage(null);
    }).finally(() => port1.close());
}

let isStopDue = false, hasStopped = false;

function stopHooksCall() {
    isStopDue = false;
    hasStopped = true;
    return hooksStop((err) => process.stderr.write(`stint: onStop: ${traceback(err)}\n`));
}

/** Has the stop hooks called after the last test. What they close may keep the process alive,
 * so Mocha and node:test are asked to call them. The others end the process themselves. */
function stopHooksPutOff() {
    if (isStopDue)
        return;
    isStopDue = true;
    const call = () => isStopDue ? stopHooksCall() : undefined;
    const {after: mochas, process: {moduleLoadList, getBuiltinModule}} =
        /** @type {any} */ (globalThis);
    const after = mochas ??
        (moduleLoadList?.includes('NativeModule test') && getBuiltinModule('node:test').after);
    if (typeof after === 'function') // In the context of a test, it would follow that test.
        outsideTests(after, call);
    process.once('beforeExit', call);
}

class Worker {
    #call;
    #isEager;
    #replays;
    /** @type {string | undefined} the function whose run has left */
    #replayed;
    #held = new Set();
    /** @type {Promise<unknown>} */
    #turn = Promise.resolve();
    #hasRows = false; // The test has used an outbox.
    /** @type {Map<string, number>} when each row was inserted, by its token */
    #insertedMs = new Map();
    #nRelays = 0; // that are under way
    #farMs = 0; // the latest time that a workflow has named
    /** @type {'new' | 'starting' | 'started'} */
    #phase = 'new';

    /** @param {import('./fake_redis.js').Call} call @param {{eager?: boolean, replay?: boolean}} options
     * @param {() => Promise<void>} close */
    constructor(call, {eager, replay}, close) {
        this.#call = call;
        this.#isEager = Boolean(eager);
        this.#replays = Boolean(replay);
        this.close = close;
    }

    // Calls the start hooks. They may define tasks, so no task is taken before.
    async #start() {
        this.#phase = 'starting';
        try {
            await within.run(this, hooksStart);
            this.#phase = 'started';
        } catch (err) {
            this.#phase = 'new';
            throw err;
        }
    }

    /** Calls the stop hooks. Returns null if there is none to call now. Without a start hook,
     * nothing could open again for the next test what they close. So they wait for the last
     * test then. */
    stop() {
        for (const {run} of this.#held)
            process.stderr.write(`stint: ${run.function} still runs at the end of its test. Real ` +
                'time does not count there. To test a timeout, let the function call t.skip().\n');
        if (this.#phase !== 'started' || registry.hooks.onStop.length === 0)
            return null;
        if (registry.hooks.onStart.length > 0)
            return stopHooksCall();
        stopHooksPutOff();
        return null;
    }

    // Is the caller a task or a start hook? It has the turn already.
    #hasTurn() {
        const caller = within.getStore();
        return this.#held.has(caller) || (caller === this && this.#phase === 'starting');
    }

    /** @param {string[][]} taken */
    async #perform(taken) {
        const {collect} = registry.tasks.get(taken[0][4]);
        const held = taken.map((one) => new Held(this.#call, one, !collect, this.#replays));
        held.forEach((one) => this.#held.add(one));
        const frame = await within.run(held[0], outcome, held.map(({run}) => run));
        if (hasStopped && CLOSED.test(frame.error ?? ''))
            process.stderr.write(`stint: ${frame.error}: ${REOPEN}\n`);
        for (const one of held) {
            this.#held.delete(one);
            one.end(frame);
            this.#farMs = Math.max(this.#farMs, one.farMs);
        }
        this.#replayed = held[0].hasLeft ? held[0].run.function : undefined;
    }

    // A replay goes before other functions, as its run would have.
    #take() {
        const names = [...registry.tasks.keys()], first = this.#replayed;
        this.#replayed = undefined;
        const found = this.#call('TAKE', first ?? names.join(' '),
                                 names.filter((name) => registry.tasks.get(name).collect).join(' '),
                                 [...keysLoad()?.secrets.keys() ?? []].join(' '));
        return first !== undefined && found[0].length === 0 ? this.#take() : found;
    }

    /** @param {number} untilMs @param {() => boolean} goesOn */
    async #work(untilMs, goesOn) {
        if (this.#phase === 'new')
            await this.#start();
        let n = 0;
        for (let nBefore = 0, nJumps = 0, nCalls = 0; goesOn();) {
            if (n - nBefore > RUNS_MAX)
                throw new StintError('TOOBIG', `over ${RUNS_MAX} runs at one ` +
                                     'instant: does a task repeat without a pause?');
            if (this.#hasRows)
                await this.relay();
            const [taken, dueMs] = this.#take();
            if (taken.length > 0) {
                await this.#perform(taken);
                n += taken.length;
                if (++nCalls % CALLS_PER_TURN === 0)
                    await loopTurn();
                continue;
            }
            const toMs = Math.min(dueMs ?? Infinity, untilMs);
            const byMs = toMs - this.#call('CLOCK');
            const isDormant = byMs > DORMANT_MS && toMs > this.#farMs;
            if (byMs <= 0 || !goesOn() ||
                (untilMs === Infinity && (nJumps++ === JUMPS_MAX || isDormant)))
                break;
            this.command(['CLOCK', Math.ceil(toMs)]);
            nBefore = n;
        }
        return n;
    }

    /** Callers take turns, but a task may wait for others.
     * @param {number} untilMs */
    work(untilMs, goesOn = () => true) {
        if (this.#hasTurn())
            return this.#work(untilMs, goesOn);
        const done = this.#turn.then(() => this.#work(untilMs, goesOn));
        this.#turn = done.catch(() => {}); // the caller hears of it
        return done;
    }

    // ---- What clients call --------------------------------------------------

    /** @param {(string | number)[]} words */
    command(words) {
        const reply = this.#call(...words);
        this.#held.forEach((one) => one.check());
        return reply;
    }

    /** Tells `why` what this worker knows, which has no record. */
    functions() {
        this.#call('BEAT');
        return [...registry.tasks.keys()].join(',');
    }

    // Does what the relays of the workers would.
    async relay() {
        this.#nRelays++;
        try {
            for (const outbox of outboxes.values())
                await outbox.relay();
        } finally {
            this.#nRelays--;
        }
    }

    /** @param {string} token */
    rowNote(token) {
        this.#hasRows = true;
        this.#insertedMs.set(token, this.#call('CLOCK'));
    }

    nowMs() {
        return this.#call('CLOCK');
    }

    /** Counts on the test's clock, which the database does not have.
     * @param {string} token */
    rowAgeMs(token) {
        const nowMs = this.nowMs();
        return nowMs - (this.#insertedMs.get(token) ?? nowMs);
    }

    async rowsCommitted() {
        this.#hasRows = true;
        await this.queued();
    }

    async queued() {
        if (this.#isEager && this.#nRelays === 0 && !this.#hasTurn())
            await this.work(0);
    }

    /** Works until the tasks have ended. Throws TIMEOUT.
     * @param {Client} client @param {string[]} ids
     * @param {{group?: string, timeout: number, signal?: AbortSignal}} options */
    async wait(client, ids, {group, timeout, signal}) {
        const left = [...ids];
        const goesOn = () => {
            signal?.throwIfAborted();
            while (left.length > 0 && !this.#call('OPEN', group ?? '', left.at(-1)))
                left.pop();
            return left.length > 0;
        };
        await this.work(this.#call('CLOCK') + timeout * 1000, goesOn);
        if (!goesOn())
            return;
        const {id, reason, status} = await client.taskStatus(left.at(-1), {group});
        const first = left.find((one) => this.#call('OPEN', group ?? '', one));
        throw waitTimeout(first, `task ${id} has not ended on the test's clock, which is at ${
            new Date(this.#call('CLOCK')).toISOString()} (testing({now}) sets its start. A wait ` +
            `without a timeout moves it at most ${JUMPS_MAX} times. Date.now() does not follow ` +
            `it, so let a loop count its rounds): ${reason || status}`);
    }
}

/** @param {any} to a span or a time @param {number} nowMs */
function msOf(to, nowMs) {
    const seconds = inSeconds(to), atMs = instantMs(to);
    const time = typeof seconds === 'number' ? {ms: seconds * 1000, relative: true}
        : atMs !== null ? {ms: atMs, relative: false}
        : timeRead(typeof to === 'string' ? to : String(to?.toJSON?.()));
    const ms = Math.round(time?.ms + (time?.relative ? nowMs : 0));
    if (!(ms >= nowMs && Number.isSafeInteger(ms)))
        throw new RangeError(
            `the clock takes seconds, or a time with a zone, and cannot go back: ${to}`);
    return ms;
}

/** See index.d.cts.
 * @param {{now?: Date | string, eager?: boolean, replay?: boolean}} options */
async function testing(options = {}) {
    namesCheck(options, ['now', 'eager', 'replay']);
    const startMs = msOf(options.now ?? '2000-01-01T00:00:00Z', 0);
    const server = await serverMake();
    const clock = () => server.call('CLOCK');
    server.call('CLOCK', startMs);
    while (memory.active)
        await memory.active.close();
    let closing;
    const chosen = setDefaultClient(null);
    const worker = new Worker(server.call, options, close);
    memory.active = worker;
    const client = new Client();
    setDefaultClient(chosen ?? client);

    function release() {
        memory.active = null;
        setDefaultClient(chosen);
        server.close();
    }

    // The stop hooks still have the queue in memory. Without any, the test ends at once.
    function close() {
        closing ??= worker.stop()?.then(release) ?? Promise.resolve(release());
        return closing;
    }

    return {
        client, close,
        get now() { return new Date(clock()); },
        run: () => worker.work(0),
        advance: async (to) => worker.work(msOf(to, clock())),
        skip(to) {
            worker.command(['CLOCK', msOf(to, clock())]);
            // A step that returned after its timeout would count as completed.
            inside.getStore()?.flow.run.signal.throwIfAborted();
        }};
}

module.exports = {Worker, testing};
