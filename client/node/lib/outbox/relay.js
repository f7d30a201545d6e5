// SPDX-License-Identifier: MIT
// One run of the relay, which sends the rows of the outbox to Redis. _outbox/relay.py does the same
// in Python.
//
// The rule that must not break: a row is deleted only if Redis still has its receipt
// (lua/features/outbox.lua) AGAIN_MS after the row was sent. So a run may end anywhere, and Redis
// may lose its last writes.
'use strict';
const {StintError} = require('../base/errors.js');
const {RELAY} = require('../base/ids.js');
const {textClean} = require('../base/json.js');
const {GROUPS, QUEUE_MADE} = require('../base/option_names.js');
const {memory} = require('../connection/testing_switch.js');
const {keysLoad} = require('../queueing/encryption.js');
const {taskRead} = require('./rows.js');
const {STATEMENTS} = require('./statements.js');

const AGAIN_MS = 10000;
const PAGE = 500; // rows
const TURN_MS = 5000; // after which a run leaves the rest to the next one
const REFUSALS = ['INVALID', 'EXISTS', 'NOTFOUND', 'STATE', 'TOOBIG'];

/** @typedef {import('./adapters.js').Execute} Execute */
/** @typedef {object} Row
 * @property {string} id
 * @property {any} task
 * @property {() => any} read makes the task anew, because a try to queue it changes it
 * @property {string} receipt
 * @property {boolean} wasSent
 * @property {number} ageMs */

/** Columns count by their order, because a driver may rename them, as to camel case.
 * @param {object} row @returns {any[]} */
function valuesOf(row) {
    return Object.values(row);
}

/** Asks the database what it is, so that no adapter has to know.
 * @param {Execute} execute @returns {Promise<string>} */
async function databaseOf(execute) {
    try {
        const [version] = valuesOf((await execute('select version() as version', []))[0]);
        return /^\d/.test(version) ? 'mysql' : 'postgresql';
    } catch (err) {
        return execute('select sqlite_version()', []).then(() => 'sqlite', () => Promise.reject(err));
    }
}

/** @param {any} task */
function limitsOf(task) {
    return JSON.stringify([task.group, ...[...task.options.limits ?? []].sort()]);
}

class Relay {
    #client;
    #execute;
    #statements;
    #keys = keysLoad();
    #held = new Set(); // what the rows wait for that this run has left: limits, and their ids
    #after = 0n; // the last of those rows
    /** @type {string[]} */
    #sent = [];
    /** @type {string[]} */
    #safe = [];

    /** @param {any} client @param {Execute} execute @param {string} database */
    constructor(client, execute, database) {
        this.#client = client;
        this.#execute = execute;
        this.#statements = STATEMENTS[database];
    }

    /** @param {string} name @param {Record<string, unknown>} numbers @param {string[]} params */
    #sql(name, numbers = {}, params = []) {
        return this.#execute(
            this.#statements[name].replace(/{(\w+)}/g, (_, key) => numbers[key]), params);
    }

    /** @param {string} name @param {string[]} ids */
    async #change(name, ids) {
        if (ids.length > 0)
            await this.#sql(name, {ids});
    }

    /** @param {string} id @param {Error} why */
    async #refuse(id, why) {
        const text = textClean(why.message.slice(0, 1000));
        await this.#sql('refuse', {ids: id}, [text]);
        process.stderr.write(`stint: row ${id} of the outbox is refused: ${text}\n`);
    }

    /** @param {any[]} page @returns {Promise<Row[]>} */
    async #rows(page) {
        const rows = [];
        for (const [number, token, text, sentMs, age] of page.map(valuesOf)) {
            const id = String(BigInt(number));
            const ageMs = memory.active?.rowAgeMs(token) ?? Math.max(Number(age), 0);
            const read = () => taskRead(token, text, ageMs, this.#keys);
            try {
                const task = read();
                rows.push({id, task, read, receipt: `${task.id}@${token}`, wasSent: sentMs !== null,
                           ageMs});
            } catch (err) { // Whatever a row has, it blocks no other.
                await this.#refuse(id, err);
            }
        }
        return rows;
    }

    /** Returns the rows whose receipts Redis lacks, and notes the others.
     * @param {Row[]} rows */
    async #unknown(rows) {
        const found = new Set();
        for (const group of new Set(rows.map(({task}) => task.group))) {
            const receipts = rows.filter(({task}) => task.group === group).map((row) => row.receipt);
            for (const receipt of (await this.#client[GROUPS]().timed().look(group, receipts)).keys())
                found.add(receipt);
        }
        for (const row of rows.filter(({receipt}) => found.has(receipt)))
            (row.wasSent ? this.#safe : this.#sent).push(row.id);
        const unknown = rows.filter(({receipt}) => !found.has(receipt));
        // The old time must not count for the new receipt.
        await this.#change('unmark', unknown.filter((row) => row.wasSent).map(({id}) => id));
        return unknown;
    }

    /** @param {Row} row */
    #hold(row) {
        this.#held.add(row.task.id);
        if (BigInt(row.id) > this.#after)
            this.#after = BigInt(row.id);
    }

    /** Holds a row whose limits are full, or whose parent is held.
     * @param {Row} row */
    #staysBehind(row) {
        const stays = this.#held.size > 0 && (this.#held.has(limitsOf(row.task)) ||
            row.task.depends.some((ref) => this.#held.has(ref.split('/').at(-1))));
        if (stays)
            this.#hold(row);
        return stays;
    }

    /** Returns the error if Redis refuses one of the rows.
     * @param {Row[]} rows @returns {Promise<any>} */
    async #queue(rows) {
        try {
            await this.#client[QUEUE_MADE](rows.map(({task}) => task), this.#keys);
        } catch (err) {
            if (!(err instanceof StintError) || !REFUSALS.includes(err.code))
                throw err;
            return err;
        }
        this.#sent.push(...rows.map(({id}) => id));
        return undefined;
    }

    /** @param {Row} row @param {any} why */
    async #judge(row, why) {
        if (why.code === 'STATE' && why.errors?.limits) {
            this.#held.add(limitsOf(row.task));
            this.#hold(row);
        } else if (why.code === 'NOTFOUND' && row.ageMs < 2 * AGAIN_MS) {
            this.#hold(row); // Redis may have lost the parent, which comes again.
        } else if (why.code === 'EXISTS' && why.errors?.id && (row.wasSent || !row.task.options.id)) {
            this.#safe.push(row.id); // Its task has outlived its receipt.
        } else {
            await this.#refuse(row.id, why);
        }
    }

    /** @param {any[]} page */
    async #send(page) {
        const unknown = await this.#unknown(await this.#rows(page));
        const rows = unknown.filter((row) => !this.#staysBehind(row));
        if (rows.length > 0 && await this.#queue(rows))
            for (const row of rows) {
                const why = !this.#staysBehind(row) && await this.#queue([{...row, task: row.read()}]);
                if (why)
                    await this.#judge(row, why);
            }
        // The next test has another Redis, which must not get the rows again.
        await this.#change(memory.active ? 'delete' : 'mark', this.#sent.splice(0));
        await this.#change('delete', this.#safe.splice(0));
    }

    /** @param {string} group */
    async #report(group) {
        const [ageMs, refused] = valuesOf((await this.#sql('count'))[0]);
        const groups = this.#client[GROUPS]().timed();
        await groups.caller.call('note_outbox', groups.route(group, RELAY), [
            ageMs === null ? '' : String(Math.max(Number(ageMs), 0)), String(refused)]);
    }

    /** Returns true if it has left rows to the next run.
     * @param {string} group @param {AbortSignal} [signal] */
    async run(group, signal) {
        const untilMs = performance.now() + TURN_MS;
        try {
            for (;;) {
                signal?.throwIfAborted();
                // A row becomes visible at its commit, perhaps after later ones. So each page
                // begins at the first row that is not held.
                const after = this.#after;
                const page = await this.#sql('read', {after, page: PAGE, again: AGAIN_MS});
                await this.#send(page);
                if (page.length < PAGE)
                    return false;
                if (performance.now() > untilMs && this.#after === after)
                    return true;
            }
        } finally {
            await this.#report(group);
        }
    }
}

module.exports = {Relay, databaseOf};
