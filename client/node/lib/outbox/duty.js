// SPDX-License-Identifier: MIT
// What a process of a worker does for one outbox: it asks for the lease of the database
// (lua/features/outbox/relays.lua), and makes passes while it has that. _outbox/duty.py does the
// same in Python.
'use strict';
const {randomBytes} = require('node:crypto');

const {RELAY} = require('../base/ids.js');
const {textClean} = require('../base/json.js');
const {GROUPS} = require('../base/option_names.js');
const {clearTimeout, setTimeout} = require('../base/real_timers.js');
const {defaultClient} = require('../client/default_client.js');
const {relayNote} = require('./notices.js');
const {Relay} = require('./relay.js');

const TURN_MS = 1000; // from one call for the lease to the next
const REST_MS = 10; // between two passes, at least
const RETRY_MAX_MS = 5000;
const START_MS = 5000; // for which a process that starts waits for its first pass
const LEAVE_MS = 2000; // for which a process that ends lets its pass go on

// Another process relays the database, or the relay is paused.
class LeaseLost extends Error {}

/** Waits for the promise, but no longer than that. It does not keep the process alive.
 * @template T @param {number} ms @param {Promise<T>} promise @returns {Promise<T | void>} */
function within(ms, promise = new Promise(() => {})) {
    let timer;
    return Promise.race([promise, new Promise((resolve) => {
        timer = setTimeout(resolve, ms).unref();
    })]).finally(() => clearTimeout(timer));
}

/** Drizzle and others wrap the error of the database in one that quotes the statement.
 * @param {any} err */
function textOf(err) {
    const own = err?.cause ?? err;
    return textClean(String(own?.message || own?.code || own).slice(0, 1000));
}

class Duty {
    #relay;
    #group;
    #periodMs;
    #name;
    #holder = randomBytes(8).toString('hex');
    #database = 'unknown';
    // By performance.now(): the last call for the lease, when the next pass is due, and before
    // when it must not begin.
    #told = -Infinity;
    #due = 0;
    #rested = 0;
    #isMigrated = false;
    #isSending = false;
    #isLeaving = false;
    #hasLeft = false;
    /** @type {Promise<unknown> | undefined} the turn that is under way */
    #work;
    /** @type {any} the connection to Redis on which it blocks */
    #listener;

    /** @param {import('./adapters.js').Execute} execute @param {string} group
     * @param {number} periodMs
     * @param {string} name by which the relay reaches its database. A pooler may change that */
    constructor(execute, group, periodMs, name) {
        this.#name = name;
        this.#relay = new Relay(execute, (atOnce) => this.#renew(atOnce));
        this.#group = group;
        this.#periodMs = periodMs;
        this.#run();
    }

    /** @param {string} step @param {unknown[]} more */
    async #tell(step, ...more) {
        if (this.#hasLeft && step !== 'leave')
            throw new LeaseLost();
        const groups = defaultClient()[GROUPS]().timed();
        this.#told = performance.now();
        await groups.register(this.#group);
        return (await groups.caller.call('relay_outbox', this.#group, [
            this.#database, this.#holder, step, ...more.map(String)]))[1];
    }

    /** @param {boolean} atOnce */
    async #renew(atOnce) {
        if (this.#isSending && (atOnce || performance.now() > this.#told + TURN_MS) &&
            await this.#tell('hold') !== 'YOURS')
            throw new LeaseLost();
    }

    // Deletes the schedule in which 0.3.0 has relayed, and keeps its pause. Returns false while a
    // lost worker still holds it.
    async #migrate() {
        const client = defaultClient(), groups = client[GROUPS]().timed(), group = this.#group;
        await groups.refresh(group);
        if ((await groups.look(group, [RELAY])).get(RELAY)?.[1] !== '+')
            return true;
        const old = await client.taskStatus(RELAY, {group});
        if (old.disabled)
            await groups.caller.call('change_outbox', group, ['pause']);
        if (['ASSIGNED', 'RUNNING'].includes(old.status))
            return false;
        await client.deleteTask(RELAY, {group});
        return true;
    }

    // Returns false if a row needs a key that this process lacks. A relay that must not send still
    // counts the rows.
    async #pass() {
        const begun = performance.now();
        let done = {busyMs: 0, fault: ''};
        this.#database = await this.#relay.identify(); // The pool may lead to another server.
        if (!this.#isMigrated)
            this.#isMigrated = await this.#migrate();
        const verdict = await this.#tell('hold');
        if (verdict === 'OTHER')
            throw new LeaseLost();
        if (verdict === 'YOURS') {
            this.#isSending = true;
            done = await this.#relay.run(defaultClient()).finally(() => {
                this.#isSending = false;
            });
        }
        const {ageMs, refused, keys} = await this.#relay.count();
        await this.#tell('note', done.fault, ageMs, refused, Math.round(this.#periodMs), keys);
        // Passes that find nothing take at most half of the time.
        const now = performance.now();
        this.#rested = now + Math.max(REST_MS, now - begun - done.busyMs);
        this.#due = begun + this.#periodMs;
        return !done.fault;
    }

    // Returns true if this process has the lease.
    async #turn() {
        if (this.#database === 'unknown')
            this.#database = await this.#relay.identify();
        [this.#name, this.#relay.name].forEach(relayNote);
        if (performance.now() >= this.#told + TURN_MS && await this.#tell('hold') === 'OTHER')
            return false;
        if (performance.now() < Math.max(this.#due, this.#rested) || await this.#pass())
            return true;
        await this.#tell('leave'); // Another process may have the key.
        return false;
    }

    #stopListening() {
        this.#listener?.close().catch(() => {});
        this.#listener = undefined;
    }

    // Sleeps until the next turn, or until somebody wakes the relay.
    async #awaitCommit() {
        const now = performance.now();
        if (now < this.#rested)
            return within(Math.min(this.#rested - now, TURN_MS));
        const ms = Math.max(2, Math.min(this.#due, this.#told + TURN_MS) - now);
        try {
            const {caller} = defaultClient()[GROUPS]();
            const key = `${caller.base(this.#group)}:inbox:outbox.${this.#database}`;
            this.#listener ??= caller.connection.another();
            if (!this.#listener)
                return await within(ms);
            const reply = await within(ms + TURN_MS, this.#listener.command(
                key, ['BZPOPMIN', key, (ms / 1000).toFixed(3)]));
            if (reply === undefined)
                this.#stopListening();
            else if (reply)
                this.#due = 0;
        } catch { // The next call for the lease tells why.
            this.#stopListening();
            await within(ms);
        }
        return undefined;
    }

    /** Gives up the lease: another process may reach the database.
     * @param {string} text @param {string} lastText */
    async #fail(text, lastText) {
        if (text !== lastText && !this.#isLeaving)
            process.stderr.write(`stint: the relay of the outbox has failed: ${text}\n`);
        await this.#tell('fail', text).catch(() => {});
    }

    async #run() {
        let retryMs = TURN_MS, lastText = '';
        while (!this.#isLeaving) {
            let pauseMs = TURN_MS;
            try {
                const turn = this.#work = this.#turn();
                pauseMs = await turn ? 0 : Math.max(TURN_MS, this.#rested - performance.now());
                [retryMs, lastText] = [TURN_MS, ''];
            } catch (err) {
                if (!(err instanceof LeaseLost)) {
                    await (this.#work = this.#fail(textOf(err), lastText));
                    [pauseMs, lastText] = [retryMs, textOf(err)];
                    retryMs = Math.min(2 * retryMs, RETRY_MAX_MS);
                }
            }
            if (pauseMs > 0) {
                [this.#due, this.#told] = [0, -Infinity];
                this.#stopListening();
                await within(pauseMs);
            } else if (!this.#isLeaving) {
                await this.#awaitCommit();
            }
        }
    }

    // Waits for the first pass, so that a worker that drains its groups finds the tasks of the rows.
    begin() {
        return within(START_MS, this.#work?.catch(() => {}));
    }

    // Ends the duty, so that another process takes over at once. Even a process that lives for one
    // task makes a pass.
    async leave() {
        this.#isLeaving = true;
        this.#stopListening();
        await within(LEAVE_MS, this.#work?.catch(() => {}));
        this.#hasLeft = true;
        if (this.#database !== 'unknown')
            await within(TURN_MS, this.#tell('leave').catch(() => {}));
    }
}

module.exports = {Duty};
