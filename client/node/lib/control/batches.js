// SPDX-License-Identifier: MIT
// Looks at batches and changes them, as client/lib/change/batches.c does.
'use strict';
const {randomBytes} = require('node:crypto');
const {setTimeout: sleep} = require('node:timers/promises');

const {StintError} = require('../base/errors.js');
const {timeWrite} = require('../base/time.js');
const {replyMs} = require('../connection/scripts.js');
const {HOME} = require('../queueing/batch_join.js');
const {deliver} = require('../queueing/parents.js');
const {byQueueing, requeueAll} = require('./requeue.js');
const {ENDED, stateRead} = require('./status.js');

const STOP_PASSES = 3; // runs may add members until they are stopped
const STOP_MS = 10000; // that delete waits for runs to end
const POSTPONE_MS = 600000;
const FLIGHT = 200; // calls at once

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

    async *#search(part, states) {
        let cursor = '';
        do {
            const reply = await this.#caller.call('search', part, ['200', cursor,
                states, ...Array(7).fill(''), `"${this.#name.toLowerCase()}"`]);
            yield* reply.flatMap((id, i) => i % 6 === 3 &&
                JSON.parse(reply[i + 2].replace(/^\S+/, '')).batch === this.#name
                ? {part, id, st: stateRead(reply[i + 1], reply[i + 3])} : []);
            cursor = reply[1];
        } while (cursor !== '');
    }

    // Returns members as they were queued. The second search finds those that
    // have moved during the first.
    async #all(states) {
        const found = new Map();
        for (const part of this.#parts)
            for (const words of states.includes('WAITING') ? [states] : [states, `${states} RECORDS`])
                for await (const member of this.#search(part, words))
                    found.set(`${part}/${member.id}`, member);
        return [...found.values()].sort(byQueueing);
    }

    // Leaves out members that have changed meanwhile. Throws the first other
    // refusal when all others are done.
    async #each(states, verb, ...args) {
        let refused;
        const onError = (err) => {
            allow('NOTFOUND', 'STATE', 'EXISTS')(err);
            refused ??= err.code === 'EXISTS' ? err : undefined;
        };
        const members = await this.#all(states);
        for (let i = 0; i < members.length; i += FLIGHT)
            await Promise.all(members.slice(i, i + FLIGHT).map(({part, id}) =>
                this.#caller.call(verb, part, [id, ...args]).catch(onError)));
        if (refused)
            throw refused;
    }

    // Returns false if all had ended. Members that wait for others must not run
    // or fail because these are stopped first.
    async #stopMembers() {
        if ((await this.#read()).pending === 0)
            return false;
        const nowMs = replyMs(await this.#caller.call('fleet_list', null,
                                                      ['none']));
        await this.#each('QUEUED WAITING', 'postpone_task',
                         String(nowMs + POSTPONE_MS), 'doom');
        await this.#each('QUEUED ASSIGNED RUNNING', 'stop_task');
        await this.#deliver();
        return true;
    }

    async stop() {
        await this.change('stop');
        for (let i = 0; i < STOP_PASSES; i++)
            await this.#stopMembers();
    }

    async requeue(groups) {
        await this.#read();
        const refs = (await this.#all('FAILED TIMEOUT')).map(({part, id}) => `${part}/${id}`);
        const refusals = await requeueAll(this.#caller, groups, refs,
                                          ['0', String(randomBytes(6).readUIntBE(0, 6))]);
        await this.#deliver();
        refusals.forEach(allow('NOTFOUND', 'STATE'));
    }

    async delete() {
        await this.stop();
        const until = performance.now() + STOP_MS;
        while (await this.#stopMembers()) {
            if (performance.now() > until)
                throw new StintError('STATE', `tasks of batch ${this.#name} are ` +
                                     'still being stopped: try again');
            await sleep(100);
        }
        await this.#each(['QUEUED', ...ENDED].join(' '), 'delete_task');
        await this.change('delete').catch(allow('NOTFOUND')); // a repeated call
    }
}

module.exports = {Batch};
