// SPDX-License-Identifier: MIT
// Makes the schedules of an owner match a list. The rules are in Redis, and
// lua/verbs/fleet/fleet_owner.lua lists the steps that this module takes.
'use strict';
const {createHash} = require('node:crypto');

const {Refused, StintError} = require('../base/errors.js');
const {keysLoad, sealReady} = require('../queueing/encryption.js');
const {deliver} = require('../queueing/parents.js');
const {cronStart, taskSeal} = require('../queueing/record.js');
const {auditRecord, optionsNow} = require('./audit.js');
const {declaration, declared, meaningCompare, meaningDigest,
       namesakesWarn} = require('./schedules.js');

/** @typedef {import('../connection/routing.js').Groups} Groups */
/** @typedef {ReturnType<typeof declaration>} Task */
/** @typedef {ReturnType<typeof changeMake>} Change */

// The worker inside this process, while there is one.
const ownWorker = {name: ''};

// Later schedules of the owner have replaced these.
class Superseded extends Error {}

/** @param {Record<string, any>} given @param {any} keys */
function taskOf(given, keys) {
    const {id, function: fn, ...options} = Object.fromEntries(
        Object.entries(given).filter(([, value]) => value !== undefined && value !== null));
    if (id === undefined)
        throw new Refused('INVALID', {id: 'a schedule needs one'});
    if (!('cronline' in options) && !('period' in options))
        throw new Refused('INVALID', {cronline: 'a schedule needs one, or a period'}, 0, id);
    if (!('cronline' in options) && options.repeats === 1)
        throw new Refused('INVALID', {repeats: 'a schedule must repeat'}, 0, id);
    return declaration(id, fn, {repeats: 0, on_failure: 'next', ...options}, keys);
}

/** Returns the declarations, sorted by their ids.
 * @param {Iterable<Record<string, any>>} schedules @param {any} keys */
function tasksMake(schedules, keys) {
    /** @type {Map<string, Task>} */
    const tasks = new Map();
    for (const given of schedules) {
        try {
            const task = taskOf(given, keys);
            if (tasks.has(task.id))
                throw new Refused('INVALID', {id: 'two schedules have it'}, 0, task.id);
            tasks.set(task.id, task);
        } catch (err) {
            throw err instanceof Refused ? Object.assign(err, {index: tasks.size}) : err;
        }
    }
    return [...tasks.values()].sort((a, b) => a.id < b.id ? -1 : 1);
}

/** The tasks are not encrypted yet, so a new key does not make old schedules look new.
 * @param {Task[]} tasks */
function digestOf(tasks) {
    const lines = tasks.map((t) => [t.id, t.group, t.stop, meaningDigest(t.text), t.rules]);
    return createHash('sha1').update(JSON.stringify(lines)).digest('hex');
}

/** @param {string} id @param {string} group */
function changeMake(id, group) {
    return {id, group_name: group, change: '', from_group: /** @type {string | null} */ (null),
            after_run: false, error: /** @type {string | null} */ (null)};
}

class Sync {
    /** @type {Change[]} */
    changes = [];
    /** @type {string[]} the places that are empty now */
    #gone = [];
    #token = '';
    #groups;
    #owner;
    #isDry;
    #queue;

    /** @param {Groups} groups @param {string} owner @param {boolean} isDry
     * @param {(groups: Groups, task: Task, keys: any) => Promise<unknown>} queue */
    constructor(groups, owner, isDry, queue) {
        this.#groups = groups;
        this.#owner = owner;
        this.#isDry = isDry;
        this.#queue = queue;
    }

    /** @param {Task[]} tasks @param {any} keys @param {string} release @param {string} flags */
    async run(tasks, keys, release, flags) {
        const [token, ...places] = await this.#step('begin', digestOf(tasks), release, flags,
            tasks.map((task) => `${task.id}/${task.group}`).join(' '),
            ownWorker.name || process.env.STINT_WORKER || '');
        this.#token = token;
        /** @type {Map<string, string[]>} for each id, the groups in which it is not wanted */
        const unwanted = new Map();
        for (const [id, group] of places.map((place) => place.split('/')))
            unwanted.set(id, [...unwanted.get(id) ?? [], group]);
        for (const task of tasks) {
            await this.#attempt(changeMake(task.id, task.group), (groups, change) =>
                this.#place(groups, change, task, keys, unwanted.get(task.id) ?? []));
            unwanted.delete(task.id);
        }
        for (const [id, names] of unwanted)
            for (const group of names)
                await this.#attempt(changeMake(id, group),
                                    (groups, change) => this.#remove(groups, change));
        if (this.#isDry)
            return;
        await this.#step('end', token, this.#gone.join(' '));
        await namesakesWarn(this.#groups.timed(), this.changes.filter(
            (c) => c.change === 'created').map((c) => ({id: c.id, group: c.group_name})), true);
    }

    /** @param {string} step @param {...string} args @returns {Promise<string[]>} */
    async #step(step, ...args) {
        const [, verdict, ...rest] = await this.#groups.timed().caller.call(
            'fleet_owner', null, [step, this.#owner, ...args]);
        if (verdict === 'SUPERSEDED')
            throw new Superseded();
        return rest;
    }

    /** Calls `act`, which fills in the change. A refusal concerns only this schedule, so
     * the synchronization goes on after it.
     * @param {Change} change @param {(groups: Groups, change: Change) => Promise<void>} act */
    async #attempt(change, act) {
        try {
            await act(this.#groups.timed(), change);
        } catch (err) {
            if (!(err instanceof StintError) || !['STATE', 'INVALID'].includes(err.code))
                throw err;
            Object.assign(change, {change: 'refused', error: err.message});
        }
        if (change.change !== '')
            this.changes.push(change);
    }

    /** @param {Groups} groups @param {Change} change @param {any} task @param {any} keys
     * @param {string[]} oldGroups */
    async #place(groups, change, task, keys, oldGroups) {
        task.rules += ` owner=${this.#owner} sync=${this.#token}`;
        if (oldGroups.length > 0)
            task.rules += ` arrives=${oldGroups.join(',')}`;
        let old = await this.#optionsNow(groups, task.group, task.id);
        await (this.#isDry ? declarationTry : this.#queue)(groups, task, keys);
        if (task.duplicate?.note === 'superseded')
            throw new Superseded();
        const word = declared(task);
        change.change = task.duplicate?.note === 'stopped' ? 'stopped' : word;
        for (const group of oldGroups) {
            const there = await this.#optionsNow(groups, group, task.id);
            if (await this.#retire(groups, change, group, groups.route(task.group, task.id))) {
                Object.assign(change, {change: 'moved', from_group: group});
                old = there;
            }
        }
        if (!this.#isDry && !['unchanged', 'stopped'].includes(change.change))
            await auditRecord(groups, change.from_group ? 'sync-move' : 'sync', task.group,
                              task.id, old);
    }

    /** @param {Groups} groups @param {Change} change */
    async #remove(groups, change) {
        const old = await this.#optionsNow(groups, change.group_name, change.id);
        if (!await this.#retire(groups, change, change.group_name, ''))
            return;
        change.change = 'removed';
        if (!this.#isDry)
            await auditRecord(groups, 'sync-remove', change.group_name, change.id, old);
    }

    /** @param {Groups} groups @param {string} group @param {string} id */
    async #optionsNow(groups, group, id) {
        return this.#isDry ? {} : optionsNow(groups, group, id);
    }

    /** Takes the schedule out of the group, and returns whether it was there.
     * @param {Groups} groups @param {Change} change @param {string} group
     * @param {string} to the part to which it moves, or '' */
    async #retire(groups, change, group, to) {
        await groups.refresh(group);
        const part = groups.route(group, change.id);
        const [, verdict] = await groups.caller.call('retire_schedule', part,
            [change.id, this.#owner, this.#token, to, this.#isDry ? '1' : '0']);
        if (verdict === 'SUPERSEDED')
            throw new Superseded();
        if (verdict === 'LEAVING')
            change.after_run = true;
        else
            this.#gone.push(`${change.id}/${group}`);
        if (to !== '' && !this.#isDry)
            await deliver(groups.caller, part).catch(() => {}); // the reaper does it then
        return verdict !== 'ABSENT';
    }
}

/** Asks what a declaration would do. The usual way of queueing would register its group.
 * @param {Groups} groups @param {any} task @param {any} keys */
async function declarationTry(groups, task, keys) {
    const {caller} = groups;
    if (keys !== null)
        taskSeal(task, keys);
    await meaningCompare(caller, groups, task);
    if (task.cronline !== null) {
        const [nowUs] = await caller.call('fleet_list', null, ['none']);
        cronStart(task, Math.floor(Number(nowUs) / 1000));
    }
    const [, , word, note, text] = await caller.call(
        'queue_task', groups.route(task.group, task.id),
        [`0 ${groups.partsOf(task.group)}`, task.id, task.function, task.start, task.stop,
         `${task.rules} dry=1`, task.text]);
    if (word !== undefined && !['KEPT', 'REPLACED'].includes(word))
        throw new Refused(word, {[note]: text}, 0, task.id);
    task.duplicate = word === undefined ? null : {word, note, id: text};
}

/** See Client.syncSchedules in index.d.cts. `queue` sends a declaration to Redis.
 * @param {Groups} groups @param {string} owner
 * @param {Iterable<Record<string, any>>} schedules @param {Record<string, any>} options
 * @param {(groups: Groups, task: Task, keys: any) => Promise<unknown>} queue */
async function schedulesSync(groups, owner, schedules, options, queue) {
    if (typeof owner !== 'string')
        throw new TypeError('syncSchedules: the name of an owner is wanted');
    const {release = process.env.STINT_RELEASE ?? '', rollback, allow_empty: allowEmpty,
           dry_run: dryRun} = options;
    const keys = keysLoad(), tasks = tasksMake(schedules, keys);
    const flags = [rollback && 'rollback', allowEmpty && 'empty', dryRun && 'dry'];
    const sync = new Sync(groups, owner, Boolean(dryRun), queue);
    if (keys !== null)
        await sealReady();
    try {
        await sync.run(tasks, keys, release, flags.filter(Boolean).join(' '));
    } catch (err) {
        if (!(err instanceof Superseded))
            throw err;
        process.emitWarning(`later schedules of ${owner} have replaced these. If workers have ` +
            'declared them, they stay until the last of those has gone. To go back at once, ' +
            `first run: stint schedules forget --owner ${owner}`, 'StintWarning');
        return {superseded: true, changes: sync.changes};
    }
    const refused = sync.changes.filter((c) => c.error).map((c) => `${c.id}: ${c.error}`);
    if (refused.length > 0)
        throw new StintError('STATE', `${refused.length} of the changes were refused: ${
            refused.slice(0, 5).join('; ')}`);
    return {superseded: false, changes: sync.changes};
}

module.exports = {ownWorker, schedulesSync};
