// SPDX-License-Identifier: MIT
// Changes over how many parts an empty group is spread. The steps must stay those
// of client/lib/groups/regroup.c, which explains them: either may take over from the other.
'use strict';
const {StintError} = require('../base/errors.js');
const {PARTS_MAX, WORD_BYTES_MAX} = require('../base/generated.js');
const {idMake, isGroup, partName} = require('../base/ids.js');
const {deliver} = require('../queueing/parents.js');
const {settingsSpread} = require('./fleet.js');

const FLEET_PARTS_MAX = 4000;
const NAME_MAX = WORD_BYTES_MAX - '~255'.length;

class Regroup {
    #caller;
    #group;
    #token = idMake();
    #want;
    #reach; // parts that somebody may have touched
    #last; // the reply of the last part called

    constructor(caller, group, parts) {
        this.#caller = caller;
        this.#group = group;
        this.#want = this.#reach = parts;
    }

    async #call(part, verb, ...has) {
        const reply = await this.#caller.call('set_parts', partName(this.#group, part),
            [verb, this.#token, String(this.#want), String(this.#reach), ...has]);
        const [, , number, isClosed, reach, tasks] = reply.map(Number);
        if (part === 0 && reach > this.#reach && reach <= PARTS_MAX)
            this.#reach = reach;
        this.#last = {word: reply[1], number, isClosed, tasks, text: reply[8]};
        return this.#last;
    }

    #fleetTell(number) {
        return this.#caller.call('fleet_heartbeat', null,
                                 ['', '{}', '0', `${this.#group} ${number} ${this.#token}`]);
    }

    #taken() {
        return new StintError('BUSY', `somebody else changes the parts of group ${
            this.#group}, too: look, and run it again`);
    }

    // Opens parts 0 to n as they were. A failure here is as if we had died.
    async #reopen(n) {
        for (let k = 0; k <= n; k++)
            await this.#call(k, 'see').then(({number}) => {
                this.#want = number;
                return this.#call(k, 'open');
            }).catch(() => {});
    }

    // Returns how many parts are closed: not all, if one holds tasks.
    async #close() {
        let k = 0;
        for (let wasClosed = false; k < this.#reach; k++) {
            try {
                const {text} = await this.#call(k, 'see');
                await this.#call(k, 'close', ...text ? [text] : []);
            } catch (err) {
                if (!wasClosed) // what another had closed may have several numbers
                    await this.#reopen(k);
                throw err;
            }
            if (this.#last.word === 'TAKEN')
                throw this.#taken();
            if (this.#last.word !== 'OK')
                break;
            wasClosed ||= this.#last.isClosed === 1;
        }
        return k;
    }

    async #open(n) {
        do {
            const {text} = await this.#call(0, 'settings', '');
            for (let k = 1; k < n && k < this.#want; k++)
                await this.#call(k, 'take', text);
            await this.#call(0, 'open', text);
        } while (this.#last.word === 'CHANGED');
        const words = [this.#last.word];
        for (let k = 1; k < n && words[0] !== 'TAKEN'; k++)
            words.push((await this.#call(k, 'open')).word);
        if (!words.includes('TAKEN'))
            return;
        if (!this.#last.isClosed) { // part 0 is open: what is still ours joins it
            this.#want = this.#last.number;
            for (let k = 1; k < n; k++)
                await this.#call(k, 'open');
        }
        throw this.#taken();
    }

    // Returns false if only messages about deleted tasks were in the way.
    async run() {
        const {number} = await this.#call(0, 'see');
        for (let k = 1; k < number && number !== this.#want; k++)
            await this.#call(k, 'see'); // A part with settings of a key refuses before anything changes.
        await this.#fleetTell(Math.max(number, this.#want));
        let n = await this.#close(), tasks = 0;
        const held = n < this.#reach ? this.#last.number : 0;
        this.#want = held || this.#want;
        if (held && this.#last.isClosed) // somebody died on the way: first that
            n = await this.#close();
        if (n > 0)
            await this.#open(n);
        await this.#fleetTell(`=${this.#want}`);
        for (let k = 0; k < held; k++)
            tasks += (await this.#call(k, 'see')).tasks;
        if (tasks > 0)
            throw new StintError('STATE', `group ${this.#group} holds tasks (${tasks
                }, with ended ones): its parts change only while it is empty`);
        for (let k = 0; k < held; k++)
            await deliver(this.#caller, partName(this.#group, k));
        return held === 0;
    }
}

/** @param {import('../connection/scripts.js').Caller} caller
 * @param {import('../connection/routing.js').Groups} groups
 * @param {string} group
 * @param {number} parts */
async function regroup(caller, groups, group, parts) {
    if (!Number.isInteger(parts) || parts < 1 || parts > PARTS_MAX)
        throw new StintError('INVALID', `parts must be from 1 to ${PARTS_MAX}`);
    if (!isGroup(group) || (parts > 1 && group.length > NAME_MAX))
        throw new StintError('INVALID', `group: must be 1 to ${NAME_MAX} of A-Za-z0-9_.-`);
    const all = (await groups.all()).filter((name) => name !== group)
        .map((name) => groups.partsOf(name)).reduce((a, n) => a + (n > 1 ? n : 0), parts);
    if (parts > 1 && all > FLEET_PARTS_MAX)
        throw new StintError('TOOBIG', `all groups in parts together would have ${
            all} of them; ${FLEET_PARTS_MAX} are the most`);
    const until = performance.now() + caller.deadline.leftMs;
    try {
        for (let tries = 1; !await new Regroup(caller, group, parts).run(); tries++)
            if (performance.now() > until || !await caller.deadline.pause(tries))
                throw new StintError('STATE', `messages about deleted tasks of group ${
                    group} are still to be delivered: try again`);
    } finally {
        await settingsSpread(caller, groups, group);
    }
}

module.exports = {regroup};
