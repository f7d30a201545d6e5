// SPDX-License-Identifier: MIT
// The job that delay() returns: it gives the status and the result of a task.
'use strict';
const {StintError, TaskFailed} = require('../base/errors.js');
const {AWAIT_YOUNG, idText, namesCheck} = require('../base/option_names.js');
const {valueRead} = require('../functions/typed_values.js');
const {currentRun} = require('../runs/current.js');

const YOUNG_MS = 10; // a task that was queued so recently has hardly ended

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

    async result(options = {}) {
        namesCheck(options, ['timeout', 'signal']);
        waitingWarn();
        const {timeout = Infinity, signal} = options, startMs = performance.now();
        const origin = this.#origin;
        let ended, left = timeout;
        this.#origin = undefined;
        if (origin && startMs - origin.atMs < YOUNG_MS && timeout * 1000 > YOUNG_MS)
            ended = await this.#awaitYoung(origin, timeout * 1000 - YOUNG_MS, signal);
        if (ended !== undefined)
            left = Math.max(0, timeout - (performance.now() - startMs) / 1000);
        // It waits again if somebody has requeued the task.
        while (ended === undefined || ['QUEUED', 'ASSIGNED', 'RUNNING'].includes(ended.status)) {
            await this.#client.wait(this.id, {timeout: left, signal, group: this.group});
            ended = await this.status({output: true});
        }
        if (ended.status !== 'COMPLETED')
            throw new TaskFailed(ended);
        if (ended.locked && ended.result === null) // the arguments may have an older key
            throw new StintError('INVALID', `task ${this.id}: ${ended.locked}`);
        if (this.#schema === undefined)
            return ended.result;
        return valueRead(this.#schema, 'the result', ended.result).catch((err) => {
            throw new StintError('INVALID', `task ${this.id}: ${err.message}`, {cause: err});
        });
    }
}

module.exports = {Job, YOUNG_MS};
