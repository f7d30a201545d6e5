// SPDX-License-Identifier: MIT
// Sleeps until Redis says that a task has ended: lua/features/observing/watch.lua. The
// program's connection must not block, so all that wait in one part of a group
// share a listener: one more connection, and one inbox. A wake-up is a hint,
// and the caller looks at its tasks after each. If Redis cannot wake us, the
// sleep is a short pause.
'use strict';
const {randomBytes} = require('node:crypto');
const {setTimeout: sleep} = require('node:timers/promises');

const {abortable} = require('../base/abort.js');
const {StintError} = require('../base/errors.js');
const {CALL_DEADLINE_MS} = require('../base/generated.js');
const {memory} = require('../connection/testing_switch.js');

const IDS_MAX = 100; // as in watch.lua
const RENEW_MS = 20000; // the longest sleep
const PAUSE_MS = 250; // the longest pause
const IDLE_MS = 200; // an unused listener keeps the process alive so long
const LISTENERS_MAX = 64;
const FEW_SLEEPERS = 8; // With more, a listener takes many wake-ups in one round trip.

class Listener {
    name = String(randomBytes(8).readBigUInt64BE()).padStart(20, '0');
    #sleepers = new Map(); // the function that wakes it -> its ids
    #nSleeps = 0; // calls of sleep() that have not returned
    #connection;
    #key; // of the inbox
    #onClose;
    #idle;
    #late;
    #isListening = false;
    #isClosed = false;

    constructor(connection, base, onClose) {
        this.#connection = connection;
        this.#onClose = onClose;
        this.#key = `${base}:inbox:${this.name}`;
        this.#late = setTimeout(() => this.#isListening && this.close(),
                                RENEW_MS + CALL_DEADLINE_MS);
        connection.onLoss = () => this.close();
    }

    // The inbox keeps its wake-ups, so this blocks only while somebody sleeps. To block again
    // at once would delay the last sleeper's result, and its next task.
    async #listen() {
        const key = this.#key;
        this.#isListening = true;
        try {
            while (!this.#isClosed && this.#sleepers.size > 0) {
                this.#late.refresh();
                const reply = await this.#connection.command(
                    key, ['BZPOPMIN', key, String(RENEW_MS / 1000)]);
                this.#hear(reply?.[1] ?? '', reply?.[2]);
                if (reply && this.#sleepers.size > FEW_SLEEPERS) {
                    const more = (await this.#connection.command(
                        key, ['ZPOPMIN', key, String(IDS_MAX)])).flat();
                    for (let i = 0; i < more.length; i += 2)
                        this.#hear(more[i], more[i + 1]);
                }
            }
        } catch (err) {
            this.close(err);
        }
        this.#isListening = false;
    }

    #hear(member, score) {
        const lines = String(member).split('\n');
        this.#sleepers.forEach((ids, wake) => {
            if (!ids.includes(lines[0]))
                return;
            this.#sleepers.delete(wake);
            wake({record: lines[1], outcome: lines.slice(2).join('\n'),
                  wakesOthers: Number(score) === 1});
        });
    }

    // Calls begin(). If that returns true, returns the wake-up;
    // {} after ms. null: it has not slept, or the connection failed.
    async sleep(ids, ms, begin, signal) {
        let wake, timer;
        const until = performance.now() + Math.min(ms, RENEW_MS);
        const woken = new Promise((resolve) => { wake = resolve; });
        this.#sleepers.set(wake, ids);
        this.#nSleeps++;
        try {
            if (!await begin())
                return null;
            if (!this.#isListening)
                this.#listen();
            timer = setTimeout(wake, Math.max(0, Math.ceil(until - performance.now())), {});
            return await (signal === undefined ? woken : abortable(signal, () => woken));
        } finally {
            clearTimeout(timer);
            this.#sleepers.delete(wake);
            if (--this.#nSleeps === 0) {
                this.#idle ??= setTimeout(() => this.#nSleeps > 0 || this.close(), IDLE_MS).unref();
                this.#idle.refresh();
            }
        }
    }

    close(err) {
        if (this.#isClosed)
            return;
        this.#isClosed = true;
        clearTimeout(this.#late);
        this.#onClose(err);
        this.#sleepers.forEach((_, wake) => wake(null));
        this.#connection.close();
    }
}

class Watches {
    #caller;
    #listeners = new Map(); // by part
    #isOff = false;

    constructor(caller) {
        this.#caller = caller;
    }

    // Returns undefined if there can be none.
    listener(part) {
        if (this.#isOff || memory.active)
            return undefined;
        const all = this.#listeners;
        const connection = !all.has(part) && all.size < LISTENERS_MAX &&
            this.#caller.connection.another();
        if (connection)
            all.set(part, new Listener(connection, this.#caller.base(part), (err) => {
                all.delete(part);
                this.#isOff ||= /^NOPERM/.test(err?.message);
            }));
        return all.get(part);
    }

    // Returns true if Redis will wake the listener.
    async call(listener, part, ids) {
        try {
            const reply = await this.#caller.once(
                'watch', part, [listener.name, 'end', ...ids]);
            return reply[1] === 'OK';
        } catch (err) {
            if (!(err instanceof StintError))
                throw err;
            this.#isOff ||= err.code === 'NOAUTH';
            return false;
        }
    }

    // Watches the last of the open tasks, which mostly end last. Many tasks
    // share a look, as it costs more. Returns the next pauseMs.
    async sleep(open, partOf, until, pauseMs, signal) {
        const pause = (ms) => ms >= 1 && sleep(
            Math.max(0, Math.min(ms, PAUSE_MS, until - performance.now())));
        await pause(open.length / 8);
        const part = partOf(open.at(-1));
        const ids = open.slice(-IDS_MAX).filter((id) => partOf(id) === part);
        const listener = this.listener(part);
        const call = () => this.call(listener, part, ids);
        const woken = await listener?.sleep(ids, until - performance.now(), call,
                                            signal);
        if (woken?.wakesOthers)
            await call();
        if (woken)
            return 0;
        await pause(pauseMs);
        return Math.max(5, pauseMs * 1.5);
    }

    // Calls look() with the name that it has to give to Redis as a waiter, or with ''. Sleeps if
    // that resolves to true. Returns the next pauseMs.
    async sleepAfter(look, {part, id, until, pauseMs, signal}) {
        const listener = this.listener(part);
        let isIdle = false;
        const call = async () => isIdle = await look(listener?.name ?? '');
        const woken = listener ? await listener.sleep([id], until - performance.now(), call, signal)
                               : await call() && null;
        if (woken || !isIdle)
            return 0;
        await sleep(Math.max(0, Math.min(pauseMs, PAUSE_MS, until - performance.now())));
        return Math.max(5, pauseMs * 1.5);
    }

    // From now on waiters pause and look.
    close() {
        this.#isOff = true;
        this.#listeners.forEach((listener) => listener.close());
    }
}

module.exports = {Watches};
