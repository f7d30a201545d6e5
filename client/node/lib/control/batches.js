// SPDX-License-Identifier: MIT
// Looks at batches and changes them, as client/lib/change/batches.c does.
'use strict';
const {setTimeout: sleep} = require('node:timers/promises');

const {StintError} = require('../base/errors.js');
const {timeWrite} = require('../base/time.js');
const {HOME} = require('../queueing/batch_join.js');
const {deliver} = require('../queueing/parents.js');
const {act} = require('./change_matching.js');

const STOP_PASSES = 3; // runs may add members until they are stopped
const STOP_MS = 10000; // that delete waits for runs to end

// Makes a handler that throws all errors but those with these codes.
const allow = (...codes) => (err) => {
    if (!codes.includes(err.code))
        throw err;
};

class Batch {
    #caller;
    #name;
    #parts = [];

    constructor(caller, name) {
        this.#caller = caller;
        this.#name = name;
    }

    async #home(verb, ...args) {
        if (typeof this.#name !== 'string')
            throw new TypeError('pass the name of a batch');
        const reply = await this.#caller.call(verb, HOME, [this.#name, ...args])
            .catch(allow('NOTFOUND'));
        if (!reply)
            throw new StintError('NOTFOUND', `there is no batch ${this.#name}`);
        return reply.slice(1);
    }

    // Carries news to the home, then its questions and their answers. If that
    // fails, a reaper does it a little later.
    async #deliver() {
        for (const part of [...this.#parts, HOME, ...this.#parts, HOME])
            await deliver(this.#caller, part)
                .catch(allow('UNKNOWN', 'UNREACHABLE'));
    }

    async #read() {
        const [said, life, endedMs, ...parts] = await this.#home('batches');
        const rows = await Promise.all(parts.map((part) =>
            this.#caller.call('batches', part, [this.#name, life])));
        const sum = (i) => rows.reduce((n, row) => n + Number(row[i]), 0);
        const counts = {pending: sum(1), completed: sum(2), failed: sum(3),
            timeout: sum(4), stopped: sum(5), expired: sum(6), deleted: sum(7)};
        const {pending} = counts, rate = sum(8) / 86400;
        const status = pending && said === 'ended' ? 'closed' : said; // requeued
        this.#parts = parts;
        return {batch: this.#name, status,
                total: Object.values(counts).reduce((a, b) => a + b), ...counts,
                rate, remaining_s: rate ? pending / rate : pending ? null : 0,
                created: timeWrite(Math.floor(life / 1000)),
                ended: status === 'ended' ? timeWrite(Number(endedMs)) : null};
    }

    async status() {
        const got = await this.#read();
        if (got.pending || ['open', 'ended'].includes(got.status))
            return got;
        await this.#deliver(); // the last worker may have left
        return this.#read();
    }

    async change(action) {
        this.#parts = await this.#home('change_batch', action);
        await this.#deliver();
    }

    // Changes all members. It leaves out those that have changed meanwhile, and throws the first
    // other refusal when all others are done.
    async #act(groups, action) {
        const names = [...new Set(this.#parts.map((part) => part.split('~')[0]))];
        let refused;
        await Promise.all(names.map((name) => groups.refresh(name)));
        await act(groups, action, {batch: this.#name}, {}, {names, onTask(_, err) {
            refused ??= err?.code === 'EXISTS' ? err : undefined;
        }});
        await this.#deliver();
        if (refused)
            throw refused;
    }

    // Returns false if all had ended.
    async #stopMembers(groups) {
        if ((await this.#read()).pending === 0)
            return false;
        await this.#act(groups, 'stop');
        return true;
    }

    async stop(groups) {
        await this.change('stop');
        for (let i = 0; i < STOP_PASSES; i++)
            await this.#stopMembers(groups);
    }

    async requeue(groups) {
        await this.#read();
        await this.#act(groups, 'requeue');
    }

    async delete(groups) {
        await this.stop(groups);
        const until = performance.now() + STOP_MS;
        while (await this.#stopMembers(groups)) {
            if (performance.now() > until)
                throw new StintError('STATE', `tasks of batch ${this.#name} are ` +
                                     'still being stopped: try again');
            await sleep(100);
        }
        await this.#act(groups, 'delete');
        await this.change('delete').catch(allow('NOTFOUND')); // a repeated call
    }
}

module.exports = {Batch};
