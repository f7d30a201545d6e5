// SPDX-License-Identifier: MIT
// One pass of the relay, which sends the rows of the outbox to Redis. _outbox/relay.py does the
// same in Python.
//
// The rule that must not break: a row is deleted only if Redis still has its receipt
// (lua/features/outbox/outbox.lua) AGAIN_MS after the row was sent. So a pass may end anywhere, and
// Redis may lose its last writes.
'use strict';
const {createHash} = require('node:crypto');
const {hostname} = require('node:os');

const {StintError} = require('../base/errors.js');
const {textClean} = require('../base/json.js');
const {GROUPS, QUEUE_MADE} = require('../base/option_names.js');
const {memory} = require('../connection/testing_switch.js');
const {keysLoad} = require('../queueing/encryption.js');
const {KeyMissing, taskRead} = require('./rows.js');
const {STATEMENTS} = require('./statements.js');

const AGAIN_MS = 10000;
const PAGE = 500; // rows
const PAGE_BYTES = 4 << 20; // that the relay reads at once, unless one row has more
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
        if (err instanceof StintError) // which says that it does not answer
            throw err;
        return execute('select sqlite_version()', []).then(() => 'sqlite', () => Promise.reject(err));
    }
}

/** Divides the ids of a page, which has the id and the size of each row.
 * @param {any[][]} page */
function* byBytes(page) {
    let ids = [], nBytes = 0;
    for (const [id, size] of page) {
        if (ids.length > 0 && nBytes + Number(size) > PAGE_BYTES) {
            yield ids;
            [ids, nBytes] = [[], 0];
        }
        ids.push(String(BigInt(id)));
        nBytes += Number(size);
    }
    if (ids.length > 0)
        yield ids;
}

class Relay {
    #execute;
    #renew;
    #database = '';
    name = ''; // what the database calls itself
    /** @type {any} of the pass */
    #client;
    /** @type {any} */
    #keys;
    #held = new Set(); // tasks that this pass has left
    #isComplete = true; // The pass has seen all rows that were committed before the present one.
    #fault = '';
    /** @type {string[]} */
    #sent = [];
    /** @type {string[]} */
    #safe = [];

    /** `renew` is called before each statement, and throws if the pass must end. With true, it has
     * to ask Redis.
     * @param {Execute} execute @param {(atOnce: boolean) => unknown} renew */
    constructor(execute, renew) {
        this.#execute = execute;
        this.#renew = renew;
    }

    /** @param {string} name @param {Record<string, unknown>} numbers @param {string[]} params
     * @returns {Promise<any[][]>} */
    async #sql(name, numbers = {}, params = []) {
        await this.#renew(name === 'delete');
        const sql = STATEMENTS[this.#database][name].replace(/{(\w+)}/g, (_, key) => numbers[key]);
        const rows = await this.#execute(sql, params);
        return sql.startsWith('s') ? Array.from(rows, valuesOf) : [];
    }

    // Checks the connection, and returns the name of its database.
    async identify() {
        this.#database ||= await databaseOf(this.#execute);
        if ((await this.#sql('dirty')).length > 0)
            throw new StintError('INVALID', "the relay's connection has the isolation level READ " +
                'UNCOMMITTED, and would queue tasks that are rolled back. Give it another');
        const [[name, own]] = await this.#sql('identity');
        this.name = String(own);
        return createHash('sha256').update(this.#database === 'sqlite' ? `${name} ${hostname()}`
                                                                       : String(name))
            .digest('hex').slice(0, 16);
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
        for (const [number, token, text, sentMs, age] of page) {
            const id = String(BigInt(number));
            const ageMs = memory.active?.rowAgeMs(token) ?? Math.max(Number(age), 0);
            const read = () => taskRead(token, text, ageMs, this.#keys);
            try {
                const task = read();
                rows.push({id, task, read, receipt: `${task.id}@${token}`, wasSent: sentMs !== null,
                           ageMs});
            } catch (err) { // Whatever a row has, it blocks no other.
                if (err instanceof KeyMissing) // It may be the parent of a later row.
                    [this.#fault, this.#isComplete] = [err.message, false];
                else if (err instanceof StintError && err.code === 'SYSTEM')
                    throw err; // The worker lacks a package.
                else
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

    /** Holds a row whose parent is held.
     * @param {Row} row */
    #staysBehind({task}) {
        const stays = task.depends.some((ref) => this.#held.has(ref.split('/').at(-1)));
        if (stays)
            this.#held.add(task.id);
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
        if (why.code === 'NOTFOUND' && (row.ageMs < 2 * AGAIN_MS || !this.#isComplete)) {
            this.#held.add(row.task.id); // Redis may have lost the parent, which comes again.
        } else if (why.code === 'EXISTS' && why.errors?.id && (row.wasSent || !row.task.options.id)) {
            this.#safe.push(row.id); // Its task has outlived its receipt.
        } else {
            await this.#refuse(row.id, why);
        }
    }

    /** Returns true if it has marked or deleted a row.
     * @param {string[]} ids */
    async #send(ids) {
        [this.#sent, this.#safe] = [[], []];
        const unknown = await this.#unknown(await this.#rows(await this.#sql('read', {ids})));
        const rows = unknown.filter((row) => !this.#staysBehind(row));
        if (rows.length > 0 && await this.#queue(rows))
            for (const row of rows) {
                await this.#renew(false);
                const why = !this.#staysBehind(row) && await this.#queue([{...row, task: row.read()}]);
                if (why)
                    await this.#judge(row, why);
            }
        // The next test has another Redis, which must not get the rows again.
        await this.#change(memory.active ? 'delete' : 'mark', this.#sent);
        await this.#change('delete', this.#safe);
        return this.#sent.length + this.#safe.length > 0;
    }

    /** Makes a pass. Returns how many of its ms went into rows that it has sent, and why it could
     * not read others, if it could not.
     * @param {any} client */
    async run(client) {
        [this.#client, this.#keys, this.#held] = [client, keysLoad(), new Set()];
        [this.#fault, this.#isComplete] = ['', true];
        // A row becomes visible at its commit, perhaps behind the pass. What is inserted after that
        // commit has an id above `last`, so it stays, too.
        const last = BigInt((await this.#sql('last'))[0][0] ?? 0);
        let busyMs = 0;
        for (let after = 0n; after < last; this.#isComplete = false) {
            const page = await this.#sql('list', {after, last, page: PAGE, again: AGAIN_MS});
            for (const ids of byBytes(page)) {
                const begun = performance.now();
                if (await this.#send(ids))
                    busyMs += performance.now() - begun;
            }
            after = page.length === PAGE ? BigInt(page[PAGE - 1][0]) : last;
        }
        return {busyMs, fault: this.#fault};
    }

    // Returns the age of the oldest unsent row or '', the number of refused rows, and the keys of all
    // rows, as the verb relay_outbox takes them.
    async count() {
        const rows = await this.#sql('count');
        const ages = rows.flatMap(([, age]) => age === null ? [] : [Number(age)]);
        const keys = rows.flatMap(([key]) => /^(\d+)\.$/.exec(key)?.[1] ?? []);
        return {ageMs: ages.length > 0 ? Math.max(0, ...ages) : '', keys: keys.slice(0, 100).join(),
                refused: rows.reduce((n, row) => n + Number(row[2]), 0)};
    }
}

module.exports = {Relay};
