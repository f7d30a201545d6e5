// SPDX-License-Identifier: MIT
// The databases that workers relay, and how a commit wakes their relays.
'use strict';
const {checkMode} = require('../base/check_mode.js');
const {Refused} = require('../base/errors.js');
const {GROUPS, namesCheck} = require('../base/option_names.js');
const {setTimeout} = require('../base/real_timers.js');
const {defaultClient} = require('../client/default_client.js');
const {memory} = require('../connection/testing_switch.js');
const {valuesRead} = require('../queueing/options.js');
const {nameOf} = require('./adapters.js');
const {connectionOf} = require('./connection.js');
const {Duty} = require('./duty.js');
const {Relay} = require('./relay.js');

const WAKE_MS = 10; // from one call that wakes the relay to the next

/** @type {Map<unknown, Outbox>} by their databases; all copies of the package share them */
const outboxes = globalThis[Symbol.for('stint.outboxes.2')] ??= new Map();
/** @type {Duty[]} */
const duties = [];

class Outbox {
    #execute;
    #name;
    #group;
    #period;
    #isWanted = false;
    #isRinging = false;

    /** @param {unknown} db @param {string} group @param {number} period */
    constructor(db, group, period) {
        this.#execute = connectionOf(db);
        this.#name = nameOf(db);
        this.#group = group;
        this.#period = period;
    }

    // See index.d.cts.
    async wake() {
        if (memory.active) {
            await memory.active.rowsCommitted();
            return;
        }
        this.#isWanted = true;
        if (!this.#isRinging)
            this.#ring();
    }

    async #ring() {
        this.#isRinging = true;
        while (this.#isWanted && !memory.active) {
            this.#isWanted = false;
            try {
                await defaultClient()[GROUPS]().timed().caller.call('change_outbox', this.#group,
                                                                    ['wake']);
            } catch {
                // The relay runs by itself, too.
            }
            await new Promise((resolve) => setTimeout(resolve, WAKE_MS).unref());
        }
        this.#isRinging = false;
    }

    duty() {
        return new Duty(this.#execute, this.#group, this.#period * 1000, this.#name);
    }

    // Makes one pass, without a lease.
    async relay() {
        const relay = new Relay(this.#execute, () => {});
        await relay.identify();
        await relay.run(defaultClient());
    }
}

function wakeAll() {
    return Promise.all([...outboxes.values()].map((one) => one.wake()));
}

// A process that is about to run tasks calls this. If it has an outbox, it gets a promise of the
// first passes.
function dutiesStart() {
    if (duties.length === 0 && !checkMode.isOn)
        outboxes.forEach((one) => duties.push(one.duty()));
    return duties.length > 0 ? Promise.all(duties.map((duty) => duty.begin())) : undefined;
}

// It calls this before its hooks onStop, which may close a pool.
function dutiesLeave() {
    return Promise.all(duties.splice(0).map((duty) => duty.leave()));
}

/** See index.d.cts.
 * @param {unknown} db @param {{group?: string, period?: number}} options */
function outbox(db, options = {}) {
    namesCheck(options, ['group', 'period']);
    const {f: {group_name: group = 'main', period = 1}, errors} = valuesRead(options);
    if (Object.keys(errors).length > 0)
        throw new Refused('INVALID', errors);
    const made = new Outbox(db, group, period);
    outboxes.set(db, made);
    return made;
}

module.exports = {dutiesLeave, dutiesStart, outbox, outboxes, wakeAll};
