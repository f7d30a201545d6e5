// SPDX-License-Identifier: MIT
// Lets workers relay a database: declares the relay as a schedule, and makes it due after a commit.
'use strict';
const {Refused} = require('../base/errors.js');
const {RELAY} = require('../base/ids.js');
const {GROUPS, namesCheck} = require('../base/option_names.js');
const {setTimeout} = require('../base/real_timers.js');
const {defaultClient} = require('../client/default_client.js');
const {memory} = require('../connection/testing_switch.js');
const {registry} = require('../functions/registry.js');
const {valuesRead} = require('../queueing/options.js');
const {adapterOf} = require('./adapters.js');
const {Relay, databaseOf} = require('./relay.js');

const CHECK_MS = 10000; // how often a worker looks whether Redis still has the schedule
const WAKE_MS = 10; // from one try to wake the relay to the next
const WAKE_TRIES = 10;
// The relay goes before all other tasks, and no failure ends it.
const SCHEDULE = {repeats: 0, priority: 100, immediate: true, retry_failed: -1, retry_delay: 1,
                  retry_backoff: 2, retry_max_delay: 10, max_crashes: -1};

/** @type {Map<string, Outbox>} by their groups; all copies of the package share them */
const outboxes = globalThis[Symbol.for('stint.outboxes.1')] ??= new Map();

/** Does not keep the process alive.
 * @param {number} ms */
function pause(ms) {
    return new Promise((resolve) => setTimeout(resolve, ms).unref());
}

class Outbox {
    #execute;
    #group;
    #period;
    /** @type {string | undefined} */
    #database;
    #triesLeft = 0;
    #isRinging = false;

    /** @param {unknown} db @param {string} group @param {number} period */
    constructor(db, group, period) {
        this.#execute = adapterOf(db);
        this.#group = group;
        this.#period = period;
    }

    // See index.d.cts.
    async wake() {
        if (memory.active) {
            await memory.active.rowsCommitted();
            return;
        }
        this.#triesLeft = WAKE_TRIES;
        if (!this.#isRinging)
            this.#ring();
    }

    async #ring() {
        this.#isRinging = true;
        while (this.#triesLeft > 0 && !memory.active) {
            const left = this.#triesLeft - 1;
            this.#triesLeft = 0;
            if (await this.#makeDue())
                this.#triesLeft ||= left;
            await pause(WAKE_MS);
        }
        this.#isRinging = false;
    }

    // Returns true if a run goes on, which may have missed the commit.
    async #makeDue() {
        try {
            const groups = defaultClient()[GROUPS]().timed();
            await groups.caller.call('run_now', groups.route(this.#group, RELAY), [RELAY]);
            return false;
        } catch (err) { // The relay runs by itself, too.
            return err.code === 'STATE' && err.message.includes('RUNNING');
        }
    }

    /** @param {boolean} isKnown */
    async #declare(isKnown) {
        const client = defaultClient(), groups = client[GROUPS]().timed();
        await groups.refresh(this.#group);
        if (!isKnown || (await groups.look(this.#group, [RELAY])).get(RELAY)?.[1] !== '+')
            await client.schedule(RELAY, RELAY, {...SCHEDULE, group: this.#group, period: this.#period});
    }

    async keepDeclared() {
        let isKnown = false;
        do {
            try {
                await this.#declare(isKnown);
                isKnown = true;
            } catch (err) {
                if (!isKnown)
                    process.stderr.write(
                        `stint: the relay of the outbox is declared later: ${err.message}\n`);
            }
            await pause(CHECK_MS);
        } while (registry.nAnnounced > 0);
    }

    /** Does one run.
     * @param {AbortSignal} [signal] */
    async relay(signal) {
        this.#database ??= await databaseOf(this.#execute);
        const relay = new Relay(defaultClient(), this.#execute, this.#database);
        while (await relay.run(this.#group, signal))
            if (!memory.active) {
                await this.wake();
                return;
            }
    }
}

/** @param {import('../worker/run.js').Run} run */
async function relayRun({groupName, signal}) {
    if (!outboxes.has(groupName))
        throw new Error(`this worker has no outbox for the group ${groupName}`);
    await outboxes.get(groupName).relay(signal);
}

function wakeAll() {
    return Promise.all([...outboxes.values()].map((one) => one.wake()));
}

// A process that is about to run tasks calls this.
function declareAll() {
    outboxes.forEach((one) => one.keepDeclared());
}

/** See index.d.cts.
 * @param {unknown} db @param {{group?: string, period?: number}} options */
function outbox(db, options = {}) {
    namesCheck(options, ['group', 'period']);
    const {f: {group_name: group = 'main', period = 1}, errors} = valuesRead(options);
    if (Object.keys(errors).length > 0)
        throw new Refused('INVALID', errors);
    const made = new Outbox(db, group, period);
    if (outboxes.has(group) && process.env.STINT_WORKER)
        process.stderr.write(`stint: outbox() is called twice for the group ${group}, and only the ` +
            'last call counts. Give each database a group\n');
    outboxes.set(group, made);
    registry.tasks.set(RELAY, {
        name: RELAY, file: '', handler: relayRun, source: relayRun, collect: false, concurrent: true,
        settings: {module: RELAY}, defaults: {}});
    return made;
}

module.exports = {declareAll, outbox, outboxes, wakeAll};
