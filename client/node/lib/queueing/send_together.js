// SPDX-License-Identifier: MIT
// Sends simple tasks that are queued at the same moment in one call. That call is tried
// once. Unless it succeeds, each caller goes on by itself in send.js, with its own
// deadline, so that one task's fault never becomes another's.
'use strict';
const {setImmediate} = require('node:timers');

const {StintError} = require('../base/errors.js');
const {CHUNK_BYTES_MAX, CHUNK_TASKS_MAX} = require('../base/generated.js');
const {nextTick} = require('../base/real_timers.js');
const {Place} = require('../connection/call_order.js');
const {mayRetry} = require('../connection/scripts.js');
const {chunkWords, bytesOf} = require('./send.js');

/** @typedef {import('../connection/routing.js').Groups} Groups */
/** @typedef {object} Call
 * @property {any[]} tasks
 * @property {number} most tasks that it takes
 * @property {number} bytes
 * @property {Place} place
 * @property {number} parts of the group, as the callers believed
 * @property {Promise<Error | undefined>} outcome */

const ALONE = ['INVALID', 'PARTS', 'ERR']; // after these errors a task may succeed alone
// An idle client sends a small call first. Then Redis and the program work at the same time.
const FIRST_MAX = 50;

/** node-redis writes its commands in the next turn of the loop.
 * @param {() => void} callback */
function afterWrites(callback) {
    setImmediate(setImmediate, callback);
}

class Gatherer {
    /** By part. A call that is closed leaves undefined, since delete() is slow.
     * @type {Map<string, Call | undefined>} */
    #open = new Map();
    #nFlying = 0;
    /** @type {Map<string, Place>} the latest of each group */
    #places = new Map();

    /** Returns the place of tasks that are not gathered. Later tasks do not join the
     * calls that stand before it.
     * @param {{group: string}[]} tasks */
    placeTake(tasks) {
        const groups = new Set(tasks.map((task) => task.group));
        for (const [part, call] of this.#open)
            if (groups.has(call?.tasks[0].group))
                this.#open.set(part, undefined);
        return new Place(this.#places, [...groups]);
    }

    /** Returns undefined if Redis has the task. Otherwise call resume() with the error.
     * @param {Groups} groups
     * @returns {Promise<Error | undefined>} */
    send(groups, task) {
        const part = groups.route(task.group, task.id), bytes = bytesOf(task);
        let call = this.#open.get(part);
        if (call === undefined || call.tasks.length === call.most ||
            call.bytes + bytes > CHUNK_BYTES_MAX)
            call = this.#start(groups, part, task.group);
        call.tasks.push(task);
        call.bytes += bytes;
        return call.outcome;
    }

    /** A busy client also waits for the other events of this turn of the loop. The call
     * behind a full one waits until that is written, so Redis can begin.
     * @param {Groups} groups @param {string} part @param {string} group */
    #start(groups, part, group) {
        const isBehind = this.#open.get(part) !== undefined;
        const isIdle = !isBehind && this.#nFlying === 0;
        const soon = isIdle ? nextTick : isBehind ? afterWrites : setImmediate;
        /** @type {Call} */
        const call = {tasks: [], bytes: 0, parts: groups.partsOf(group),
                      place: new Place(this.#places, [group]),
                      most: isIdle ? FIRST_MAX : CHUNK_TASKS_MAX, outcome: undefined};
        call.outcome = new Promise((resolve) => {
            soon(() => this.#fly(groups, part, call).then(resolve));
        });
        this.#open.set(part, call);
        return call;
    }

    /** @param {Groups} groups @param {string} part @param {Call} call */
    async #fly(groups, part, call) {
        const {tasks, place} = call, {group} = tasks[0];
        if (this.#open.get(part) === call)
            this.#open.set(part, undefined);
        this.#nFlying++;
        try {
            if (!groups.isRegistered(group))
                await groups.register(group);
            if (place.isBehind)
                await place.turn(groups.caller.deadline);
            if (groups.partsOf(group) !== call.parts)
                return new StintError('PARTS', 'the group has other parts');
            const words = chunkWords(
                groups, {isAgain: false, parts: call.parts, tickets: '', tasks});
            if (tasks.length > 1) // only a task that is alone can name its waiter
                tasks.forEach((task) => { task.watch = ''; });
            else if (tasks[0].watch !== '') // its rules stand before its text
                words[words.length - 2] = `${tasks[0].rules} watch=${tasks[0].watch}`.trimStart();
            const reply = groups.caller.once('queue_task', part, words);
            place.leave();
            return (await reply).length < 5 ? undefined
                                            : new StintError('INVALID', 'a task was refused');
        } catch (err) {
            return err;
        } finally {
            place.leave();
            this.#nFlying--;
        }
    }
}

/** Prepares the flight of a task that the Gatherer has not queued. Throws if the
 * error is final.
 * @param {Groups} groups @param {any} why */
async function resume(groups, task, why) {
    task.mayExist = true;
    task.watch = '';
    if (mayRetry(why) ? await groups.caller.deadline.pause(1) : ALONE.includes(why.code))
        return;
    throw why instanceof StintError ? new StintError(why.code, why.message, {cause: why.cause})
                                    : why;
}

module.exports = {Gatherer, resume};
