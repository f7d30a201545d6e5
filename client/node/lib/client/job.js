// SPDX-License-Identifier: MIT
// The job that delay() returns: it gives the status and the result of a task.
'use strict';
const {abortable} = require('../base/abort.js');
const {StintError, TaskFailed} = require('../base/errors.js');
const {isGroup} = require('../base/ids.js');
const {lostRead} = require('../base/json.js');
const {AWAIT_YOUNG, GROUPS, idText, namesCheck} = require('../base/option_names.js');
const {setTimeout} = require('../base/real_timers.js');
const {inSeconds} = require('../base/time.js');
const {memory} = require('../connection/testing_switch.js');
const {withResult} = require('../control/large_values.js');
const {completedRead} = require('../control/status.js');
const {valueRead} = require('../functions/typed_values.js');
const {currentRun} = require('../runs/current.js');
const {masksGuarded} = require('../runs/held_objects.js');

const YOUNG_MS = 10; // a task that was queued so recently has hardly ended
const RECEIPT_MS = 3600000; // for which Redis keeps the receipt of a row at least
const PAUSE_MS = 250; // the longest pause between two looks for a receipt

/** How delay() has queued a task under a new id.
 * @typedef {object} Origin
 * @property {number} atMs
 * @property {{isAwaited: boolean}} habit whether the function's latest job was awaited at once
 * @property {Promise<object | undefined>} [ended] settles within YOUNG_MS */

/** @type {Set<string>} functions that were told not to wait for other tasks */
const warned = new Set();

function waitingWarn() {
    const name = currentRun()?.function;
    if (name === undefined || warned.has(name))
        return;
    warned.add(name);
    process.stderr.write(`stint: ${name} waits for another task with result(), and occupies ` +
        'a worker meanwhile. If all workers do that, the other task never starts. Use ' +
        'run.call() instead.\n');
}

class Job {
    #client;
    #schema; // of the result, or undefined
    #origin; // until the first result()

    /** @param {Origin} [origin] */
    constructor(client, id, group, schema, origin) {
        this.#origin = origin;
        this.#client = client;
        this.#schema = schema;
        this.id = idText(id);
        this.group = group;
    }

    status(options = {}) {
        return this.#client.taskStatus(this.id, {...options, group: this.group});
    }

    stop() {
        return this.#client.stopTask(this.id, {group: this.group});
    }

    follow(options = {}) {
        return this.#client.follow(this.id, {...options, group: this.group});
    }

    /** Sleeps without a look at the task. Returns its status, or what result() needs of that.
     * Returns undefined if the client cannot sleep.
     * @param {Origin} origin @param {number} ms @param {AbortSignal} [signal] */
    async #awaitYoung(origin, ms, signal) {
        origin.habit.isAwaited = true;
        signal?.throwIfAborted();
        const ended = await origin.ended;
        signal?.throwIfAborted();
        if (ended !== undefined)
            return ended;
        const woken = await this.#client[AWAIT_YOUNG]?.(this.id, this.group, ms, signal);
        return woken && (woken.ended ?? this.status({output: true}));
    }

    /** Returns what result() needs if one call shows that the task has completed. */
    async #readCompleted() {
        const found = await this.#client[GROUPS]().timed().look(this.group, [this.id], 'outcomes');
        const [record = '', text, , outcome = ''] = found.get(this.id) ?? [];
        return text === '+' ? completedRead(record, outcome) : undefined;
    }

    async result(options = {}) {
        namesCheck(options, ['timeout', 'signal']);
        waitingWarn();
        const {timeout: given = Infinity, signal} = options, timeout = inSeconds(given);
        const startMs = performance.now();
        const origin = this.#origin;
        let ended, left = timeout;
        this.#origin = undefined;
        if (origin && startMs - origin.atMs < YOUNG_MS && timeout * 1000 > YOUNG_MS)
            ended = await this.#awaitYoung(origin, timeout * 1000 - YOUNG_MS, signal);
        else if (this.#client[AWAIT_YOUNG] && !memory.active && isGroup(this.group))
            ended = await abortable(signal, () => this.#readCompleted());
        if (ended !== undefined)
            left = Math.max(0, timeout - (performance.now() - startMs) / 1000);
        // It waits again if somebody has requeued the task.
        while (ended === undefined || ['QUEUED', 'ASSIGNED', 'RUNNING'].includes(ended.status)) {
            await this.#client.wait(this.id, {timeout: left, signal, group: this.group});
            ended = await this.status({output: true});
        }
        if (ended.status !== 'COMPLETED')
            throw new TaskFailed(ended);
        if (ended.result_bytes !== undefined)
            ended = await withResult(this.#client[GROUPS](), ended);
        if (ended.locked && ended.result === null) // the arguments may have an older key
            throw new StintError('INVALID', `task ${this.id}: ${ended.locked}`);
        const loss = lostRead(ended.result);
        if (loss !== undefined)
            throw new StintError('INVALID', `task ${this.id} has completed, but its result could not be ` +
                                 `kept: it ${loss}`);
        if (this.#schema === undefined)
            return masksGuarded(ended.result, `the result of task ${this.id}`);
        return valueRead(this.#schema, 'the result', ended.result).catch((err) => {
            throw new StintError('INVALID', `task ${this.id}: ${err.message}`, {cause: err});
        });
    }
}

// The job that delayIn() returns. It makes no client until it needs one.
class RowJob {
    #clientGet;
    #schema;
    /** @type {string | undefined} until the row is known to be sent */
    #receipt;
    #insertedMs = performance.now();

    /** @param {() => any} clientGet @param {string} id @param {string} group @param {string} token */
    constructor(clientGet, id, group, schema, token) {
        this.#clientGet = clientGet;
        this.#schema = schema;
        this.#receipt = `${id}@${token}`;
        this.id = id;
        this.group = group;
    }

    get #job() {
        return new Job(this.#clientGet(), this.id, this.group, this.#schema);
    }

    async status(options = {}) {
        return this.#job.status(options);
    }

    async stop() {
        return this.#job.stop();
    }

    /** @param {string} receipt */
    async #isSent(receipt) {
        const groups = this.#clientGet()[GROUPS]().timed();
        await groups.refresh(this.group);
        const found = await groups.look(this.group, [this.id, receipt]);
        if (found.has(receipt) && !found.has(this.id)) {
            const [, owner] = await groups.caller.call('absorber', groups.route(this.group, this.id),
                                                       [this.id]);
            if (!owner)
                throw new StintError('NOTFOUND', `there is no task ${this.id}, although its row was ` +
                                     'sent. It has been deleted');
            this.id = owner; // It has the unique key, and does the work.
        }
        return found.has(receipt) ||
            (found.size > 0 && performance.now() - this.#insertedMs > RECEIPT_MS);
    }

    // Waits until the relay has sent the row. Returns the options with the rest of the timeout.
    async #awaitSent(options) {
        const {timeout: given = Infinity, signal} = options, timeout = inSeconds(given);
        const receipt = this.#receipt;
        const untilMs = performance.now() + timeout * 1000;
        if (receipt === undefined)
            return options;
        await memory.active?.relay();
        for (let ms = 5; !await this.#isSent(receipt); ms = Math.min(ms * 1.5, PAUSE_MS)) {
            signal?.throwIfAborted();
            if (performance.now() >= untilMs || memory.active)
                throw new StintError('TIMEOUT', `task ${this.id} has not come from the outbox: its ` +
                    'transaction has not committed, no worker relays it, or its row has an error');
            await new Promise((go) => setTimeout(go, Math.min(ms, untilMs - performance.now())));
        }
        this.#receipt = undefined;
        const left = memory.active ? timeout : Math.max(0, untilMs - performance.now()) / 1000;
        return {...options, timeout: left};
    }

    async result(options = {}) {
        namesCheck(options, ['timeout', 'signal']);
        const rest = await this.#awaitSent(options);
        return this.#job.result(rest);
    }

    async* follow(options = {}) {
        const rest = await this.#awaitSent(options);
        yield* this.#job.follow(rest);
    }
}

module.exports = {Job, RowJob, YOUNG_MS};
