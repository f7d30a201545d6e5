// SPDX-License-Identifier: MIT
// Does run.call and run.map: queues the children of a workflow with the ordinary client,
// and stores how they have ended.
//
// A child's id follows from the key of its step, so a run that repeats the queueing queues
// nothing twice. Lists that are too long for one step are stored in its parts: NAME#ids0,
// NAME#ids1, ... and NAME#results0, ...
//
// If Redis refuses some children, the step waits for the others. Then it tries the rest again,
// and fails if that is refused while no child is under way. It also waits for the owner of a
// unique key that is being stopped.
'use strict';
const {createHash} = require('node:crypto');
const {setTimeout: sleep} = require('node:timers/promises');

const {checkMode} = require('../../base/check_mode.js');
const {ChildFailed, Refused, StepFailed, StintError} = require('../../base/errors.js');
const {CHUNK_TASKS_MAX, ERROR_BYTES_MAX, RESULT_BYTES_MAX, TAGS_MAX} = require('../../base/generated.js');
const {idJoin} = require('../../base/ids.js');
const {jsonWrite, lostRead} = require('../../base/json.js');
const {CALLEE, groupOf, GROUPS, idText, inSnakeCase} = require('../../base/option_names.js');
const {causeBuilt, causeOfTask, cut, firstMiss} = require('../../base/stored_error.js');
const {warnOnce} = require('../../base/warn.js');
const {RETRIED} = require('../../connection/scripts.js');
const {act} = require('../../control/change_matching.js');
const {isLarge, largeLoad} = require('../../control/large_values.js');
const {hasEnded} = require('../../control/status.js');
const {keysLoad} = require('../../queueing/encryption.js');
const {valuesRead} = require('../../queueing/options.js');
const {taskMake} = require('../../queueing/record.js');
const {current} = require('../../runs/current.js');
const {masksGuarded} = require('../../runs/held_objects.js');
const {markFinal} = require('../../runs/outcome.js');
const {longestFired} = require('../branches/outside_awaits.js');
const {NoRoom, Trouble, WAITS} = require('../journal/journal.js');
const {stepKey} = require('../steps/keys.js');
const {decoded} = require('../values/step_values.js');
const {warn} = require('../warn.js');
const {causeRead, detachedOf, failureMake, outcomesOf, refsPlaced, REOPENED, rowsRead, statusesAfterStops,
       statusesOf, tasksFind, tasksQueue} = require('./child_tasks.js');
const {digestsOf, placesOf} = require('./item_order.js');
const {calleeOfMock, isMock} = require('./mocked_tasks.js');

/** @typedef {import('./child_tasks.js').Outcome} Outcome */
/** @typedef {import('../../client/client.js').Client} Client */
/** @typedef {import('../journal/journal.js').Step} Step */

const FULL = ['OOM', 'MISCONF'], FULL_MS = 1000;
const PAGE_BYTES = 16 << 20; // of results; a page of over 256 KiB is stored in pieces
const LEAVING = /^task (\S+): it is being stopped$/;

/** What run.call is given.
 * @typedef {object} Callee
 * @property {Record<string, any>} options of its tasks
 * @property {(args: unknown[]) => Promise<Record<string, any>>} task makes one of them
 * @property {import('../../functions/typed_values.js').Schema[]} [schemas]
 * @property {import('../../functions/typed_values.js').Schema} [result]
 * @property {(...args: unknown[]) => unknown} [direct] */

/** @param {any} given @returns {Callee} */
function calleeRead(given) {
    if (isMock(given))
        return calleeOfMock(given);
    const options = typeof given === 'string' ? {function: given} : inSnakeCase(given);
    if (given?.[CALLEE] === undefined && typeof options?.function !== 'string')
        throw new TypeError('a child is what task() returns, or the name of a function. ' +
                            'For other functions, use run.step. A mock takes no options()');
    const callee = given[CALLEE] ?? {options, task: async (args) => ({...options, args})};
    const {f, errors} = valuesRead(callee.options);
    if (Object.keys(errors).length > 0)
        throw new Refused('INVALID', errors);
    if (f.id !== undefined)
        throw new TypeError('a child gets its id from its workflow: use the option unique instead');
    if ((f.repeats ?? (f.cronline ? 0 : 1)) === 0)
        throw new TypeError('a child that repeats without end has no result');
    return callee;
}

/** Gives a child the workflow's priority, unless it has its own, and as many of the workflow's tags
 * as fit. @param {Record<string, any>} workflow its task @param {Record<string, any>} task */
function asChildOf({priority, tags}, task) {
    return {...task, ...(priority && {priority: task.priority ?? priority}),
            ...(tags && {tags: [...new Set([...task.tags ?? [], ...tags])].slice(0, TAGS_MAX)})};
}

/** @param {string} name of the step @param {string} field */
function missWarn(name, field) {
    const run = current.storage.getStore(); // A direct call has none.
    const text = `the cause of step ${name} lacks the field ${field}, which is not stored. ` +
        'Catch the error inside the child, and return what the workflow needs.';
    if (run === undefined)
        warnOnce(text);
    else
        warn(run, text);
}

/** Returns what the step returns, or throws ChildFailed.
 * @param {import('../workflow.js').Workflow} flow @param {string} name @param {Callee} callee
 * @param {Outcome[]} outcomes @param {boolean} isMap
 * @param {any} [cause] the stored error of the first child that has failed
 * @param {number[]} [places] of the outcomes among the items */
async function returned(flow, name, callee, outcomes, isMap, cause, places) {
    const values = await Promise.all(outcomes.map((one, i) => Array.isArray(one)
        ? decoded(flow, callee.result, name, callee.result ? one[0] : masksGuarded(one[0], `the value of step ${name}`),
                  {lost: lostRead(one[0])}, `${name}##${i}`)
        : null));
    const results = [...values];
    places?.forEach((place, i) => results[place] = values[i]);
    const failures = outcomes.flatMap((one, i) => Array.isArray(one) ? [] : [{index: places?.[i] ?? i, ...one}]);
    if (failures.length === 0)
        return isMap ? results : results[0];
    const [{status, error, error_class: errorClass}] = failures;
    const onMiss = firstMiss((field) => missWarn(name, field));
    throw new ChildFailed(name, failures, results, status !== 'FAILED' ? undefined
        : cause ? {cause: causeBuilt(cause, onMiss), errorClasses: cause.classes}
        : errorClass && {cause: causeOfTask(errorClass, error, onMiss)});
}

/** Writes each value by itself, since it may have the greatest depth.
 * @param {Outcome} one */
const outcomeWrite = (one) => Array.isArray(one) ? `[${jsonWrite(one[0])}]` : JSON.stringify(one);

/** @param {string[]} chunk has GROUP/ID of each child that is queued */
const isWhole = (chunk) => chunk.length > 0 && chunk.every(Boolean);

// One run.call or run.map in one run.
class Children {
    #flow;
    #run;
    #journal;
    #name;
    #callee;
    #calls;
    #isMap;
    #end;
    /** @type {string | undefined} the digests of the items of a map, in their first order */
    #items;
    /** @type {number[] | undefined} for each child, the place of its item if that has changed */
    #places;
    /** @type {Step | undefined} */
    #stored;
    #key;
    #count;
    /** @type {any[]} */
    #timers = [];
    /** @type {Refused | undefined} then no more children are queued */
    #refusal;
    /** @type {import('./child_tasks.js').Rows | undefined} of all children, with their outcomes */
    #rows;
    /** @type {Set<string>} GROUP/ID of the open children that the end of the map does not stop */
    #detached = new Set();

    /** @param {import('../workflow.js').Workflow} flow @param {string} name
     * @param {Callee} callee @param {unknown[][]} calls @param {boolean} isMap
     * @param {string} end the detail of the frame "call" */
    constructor(flow, name, callee, calls, isMap, end) {
        const {run, journal} = this.#flow = flow;
        this.#run = run;
        this.#journal = journal;
        this.#name = name;
        this.#callee = callee;
        this.#calls = calls;
        this.#isMap = isMap;
        this.#end = end;
        this.#stored = journal.steps.get(name);
        // The first run fixes both, whatever later runs are given.
        this.#key = this.#stored?.key ?? stepKey(run.task, name);
        this.#count = this.#stored?.count ?? calls.length;
    }

    /** @param {() => Client} clientGet @param {any[]} timers that the handler has started with the step */
    async do(clientGet, timers) {
        this.#timers = timers;
        if (this.#stored !== undefined && (this.#stored.map ?? false) !== this.#isMap)
            throw new Trouble(markFinal(new StintError('INVALID', `step ${this.#name} was stored ` +
                `by run.${this.#isMap ? 'call' : 'map'}, and is used by run.${
                    this.#isMap ? 'map' : 'call'}: give it another name, but only if it may run again`)));
        if (this.#isMap && (this.#stored === undefined || 'items' in this.#stored))
            this.#itemsFind();
        const hasEnded = ['COMPLETED', 'FAILED'].includes(this.#stored?.status);
        if (!hasEnded && checkMode.isOn) // A run finds out when the children end.
            this.#countCheck(this.#count);
        if (!hasEnded)
            this.#journal.begin(this.#name, 'begin_call');
        const step = hasEnded ? this.#stored
            : await this.#goOn(clientGet).catch((err) => this.#onError(err));
        if (!step.parts && step.status === 'FAILED')
            throw new StepFailed(this.#name, step.error, step.error_class);
        const outcomes = step.parts
            ? Array.from({length: step.parts}, (_, k) => this.#part('results', k).outcomes).flat()
            : (this.#isMap ? step.result : [step.result]).map((one) => [one]);
        this.#countCheck(outcomes.length);
        return returned(this.#flow, this.#name, this.#callee, outcomes, this.#isMap, step.cause, this.#places);
    }

    // Notes the items of a new map, or puts them into their first order.
    #itemsFind() {
        const now = digestsOf(this.#calls), stored = this.#items = this.#stored?.items ?? now;
        if (now === stored || now?.length !== stored.length) // The count is checked later.
            return;
        this.#places = placesOf(stored, now);
        this.#calls = this.#places?.map((place) => this.#calls[place]) ?? this.#calls;
        if (this.#places === undefined && (this.#journal.isStrict || checkMode.isOn))
            throw new Trouble(markFinal(new RangeError(`step ${this.#name} began with other items, so ` +
                'an item would get the result of another: get them from a step')));
    }

    /** With another number of items, an item would get another's result.
     * @param {number} count */
    #countCheck(count) {
        if (this.#calls.length !== count)
            throw new Trouble(markFinal(new RangeError(`step ${this.#name} began with ${
                count} items, and now has ${this.#calls.length}: get them from a step`)));
    }

    /** @param {any} err */
    async #onError(err) {
        if (err instanceof Refused)
            return this.#fail(`a child was refused: ${err.message}`, 'Refused', 0);
        if (err instanceof NoRoom)
            return this.#fail(Object(err.error).message, 'StintError', 0);
        if (err === REOPENED)
            return this.#again();
        if (FULL.includes(err?.code)) // Redis answers at once, and the task is due at once
            await sleep(FULL_MS);
        else if (!RETRIED.includes(err?.code))
            throw err === WAITS || err instanceof Trouble ? err : new Trouble(err);
        this.#run.log(`stint: step ${this.#name} will be tried again: ${err.message}\n`);
        return this.#again(); // a Redis that is away or full must not cost an attempt
    }

    /** Asks for another run, whatever other branches wait for.
     * @returns {Promise<never>} */
    async #again() {
        if (this.#stored === undefined)
            await this.#open();
        await this.#journal.ask('join', this.#name);
        throw WAITS;
    }

    #open() {
        return this.#store('call', this.#end, JSON.stringify({key: this.#key, count: this.#count}));
    }

    /** Each value of the step says whether it is a map, and which timer may have beaten it.
     * @param {string} op @param {string} detail @param {string} value the JSON of an object */
    #store(op, detail, value) {
        const items = this.#items ? `,"items":"${this.#items}"` : '';
        const outlasted = longestFired(this.#timers);
        const more = (this.#isMap ? `,"map":true${items}` : '') + (outlasted ? `,"outlasted":${outlasted}` : '');
        return this.#journal.ask(op, this.#name, detail, more ? `${value.slice(0, -1)}${more}}` : value);
    }

    /** @param {string} what @param {number} k */
    #part(what, k) {
        return this.#journal.steps.get(`${this.#name}#${what}${k}`);
    }

    /** @param {() => Client} clientGet */
    async #goOn(clientGet) {
        const client = clientGet(), groups = await client[GROUPS]();
        /** @type {string[][]} */
        const parts = Array.from({length: Math.ceil(this.#count / CHUNK_TASKS_MAX)},
                                 (_, k) => this.#part('ids', k)?.children ?? []);
        const chunks = parts.map((part, k) => // a refusal leaves a part short
            part.length < Math.min(CHUNK_TASKS_MAX, this.#count - k * CHUNK_TASKS_MAX) ? [] : part);
        const isRequeued = this.#stored?.status === 'REQUEUED';
        if (isRequeued) {
            const there = await this.#requeue(groups, await this.#allRefs(parts));
            for (const [k, chunk] of chunks.entries()) // a child that is gone is queued anew
                chunks[k] = refsPlaced(groups, chunk).map((ref, i) =>
                    there.has(ref) ? chunk[i] : '');
        }
        const tasks = chunks.every(isWhole) ? [] : await this.#tasksMake();
        if (isRequeued || this.#stored === undefined || tasks.length > 0)
            await this.#open();
        for (const [k, chunk] of chunks.entries())
            if (!isWhole(chunk))
                chunks[k] = await this.#queue(client, groups, tasks, k, chunk);
        const refs = chunks.flat().filter(Boolean);
        const owner = LEAVING.exec(this.#refusal?.errors.unique ?? '')?.[1];
        if (owner !== undefined)
            await this.#waitFor(refsPlaced(groups, [`${this.#group}/${owner}`]));
        if (this.#refusal && refs.length === 0)
            throw this.#refusal;
        const stops = [0], isLastLook = this.#stored !== undefined && this.#isLastLook(refs.length);
        const rows = this.#stored || this.#end
            ? await rowsRead(groups, refs, isLastLook ? 'outcomes' : 'there') : undefined;
        this.#rows = isLastLook ? rows : undefined;
        const left = rows === undefined // they have just been queued
            ? [...new Set(refsPlaced(groups, refs.slice(-CHUNK_TASKS_MAX)))]
            : [...statusesOf(groups, rows, stops)].flatMap(([ref, status]) => hasEnded(status) ? [] : [ref]);
        if (this.#end)
            this.#detached = detachedOf(rows);
        const detached = new Set(refsPlaced(groups, [...this.#detached]));
        await this.#waitFor(left.filter((ref) => !detached.has(ref)));
        if (detached.size > 0) {
            const {stop} = await this.#journal.ask('join', this.#name, 'parts detached', '',
                                                   [...detached].slice(-CHUNK_TASKS_MAX));
            if (!stop) // The end of the map has not come.
                throw WAITS;
            stops.push(stop);
        }
        if (this.#stored !== undefined)
            await this.#flow.waits.follow(this.#stored, stops.reduce((a, b) => Math.max(a, b)));
        return this.#collect(groups, chunks);
    }

    /** If the workflow has waited for nothing else, its children have likely ended.
     * @param {number} count of the children */
    #isLastLook(count) {
        return count === 1 || count <= CHUNK_TASKS_MAX && [...this.#journal.steps.values()].every(
            (step) => step === this.#stored || ['COMPLETED', 'FAILED', undefined].includes(step.status));
    }

    get #group() {
        return groupOf(this.#callee.options) ?? 'main';
    }

    /** Returns GROUP/ID of all children that may exist. A run may have ended after it had queued
     * a chunk, and before it had stored the ids.
     * @param {string[][]} parts */
    async #allRefs(parts) {
        const k = parts.findIndex((part) => part.length === 0);
        const unstored = k < 0 ? [] : this.#chunk(await this.#tasksMake(), k);
        return [...parts.flat(), ...unstored.map(({id}) => `${this.#group}/${id}`)];
    }

    /** A later run looks at the children before the last 250.
     * @param {string[]} left PART/ID of each */
    async #waitFor(left) {
        if (left.length === 0)
            return;
        await this.#journal.ask('join', this.#name, 'parts', '', left.slice(-CHUNK_TASKS_MAX));
        throw WAITS;
    }

    /** Requeues the children that have not completed. Some may have to end first. Returns
     * PART/ID of those that are still there.
     * @param {import('../../connection/routing.js').Groups} groups @param {string[]} refs */
    async #requeue(groups, refs) {
        const statuses = [...await statusesAfterStops(groups, this.#run, refs)];
        const failed = statuses.flatMap(([ref, status]) =>
            hasEnded(status) && status !== 'COMPLETED' ? [ref] : []);
        // The mark stays until the workflow is requeued again.
        const mark = createHash('sha256').update(
            `${this.#key} ${this.#stored.attempts} ${this.#stored.stop ?? 0}`).digest();
        if (failed.length > 0)
            await act(groups, 'requeue', {}, {
                mark: mark.readUIntBE(0, 6), children: `${this.#run.groupName}/${this.#run.id}`}, {refs: failed});
        await this.#waitFor(
            statuses.flatMap(([ref, status]) => status === 'STOPPING' ? [ref] : []));
        return new Set(statuses.map(([ref]) => ref));
    }

    // Checks the arguments of all children before the first is queued.
    async #tasksMake() {
        this.#countCheck(this.#count);
        try {
            const made = await Promise.allSettled(this.#calls.map(this.#callee.task));
            return made.map((one, i) => {
                if (one.status === 'fulfilled')
                    return one.value;
                warn(this.#run, `step ${this.#name} has wrong arguments for the child with the index ${i}. ` +
                    'No handler gets that error, so nothing is undone. Check such data in a step.');
                throw one.reason;
            });
        } catch (err) {
            throw new Trouble(markFinal(err));
        }
    }

    /** @param {number} i */
    #childId(i) {
        return `${this.#key.slice(0, 20)}-${i}`;
    }

    /** Returns the tasks of the kth chunk, with their ids.
     * @param {Record<string, any>[]} tasks @param {number} k */
    #chunk(tasks, k) {
        const first = k * CHUNK_TASKS_MAX;
        return tasks.slice(first, first + CHUNK_TASKS_MAX).map((task, i) => {
            const id = this.#childId(first + i);
            if (!idText(task.unique) && !task.unique_for)
                return {...task, id};
            const {unique} = taskMake(task, 0, keysLoad()).options;
            return {...task, unique, id: idJoin(`${id}-0000`, unique)}; // in its part
        });
    }

    /** Queues the tasks of the kth chunk for which `known` has no id. Returns GROUP/ID of all,
     * with '' for those that were refused.
     * @param {Client} client @param {import('../../connection/routing.js').Groups} groups
     * @param {Record<string, any>[]} tasks @param {number} k @param {string[]} known */
    async #queue(client, groups, tasks, k, known) {
        const chunk = this.#chunk(tasks, k), caller = this.#journal.callers.get(this.#name);
        const missing = chunk.flatMap((task, i) =>
            known[i] ? [] : [{...asChildOf(this.#run.task, task), caller}]);
        let queued;
        try {
            if (this.#refusal === undefined)
                queued = await tasksQueue(client, groups, missing, this.#stored !== undefined);
        } catch (err) {
            if (!(err instanceof Refused))
                throw err;
            if (err.message.includes('blocks that session')) // It is a bug.
                throw new Trouble(markFinal(err));
            this.#refusal = err;
        }
        queued ??= await tasksFind(groups, missing);
        const own = `${this.#run.groupName}/${this.#run.id}`;
        if (queued.includes(own))
            this.#refusal = new Refused('INVALID', {
                unique: 'the workflow itself owns this key, so it would wait for itself'});
        const refs = chunk.map((_, i) => known[i] || queued.shift())
            .map((ref) => ref === own ? '' : ref);
        if (isWhole(refs) || refs.some(Boolean) && known.length === 0)
            await this.#journal.ask('part', `${this.#name}#ids${k}`, '', '', refs.filter(Boolean));
        return refs;
    }

    /** @param {import('../../connection/routing.js').Groups} groups @param {string[]} chunk @param {number} k */
    async #outcomes(groups, chunk, k) {
        const refs = chunk.filter(Boolean);
        const read = outcomesOf(refs, this.#rows ?? await rowsRead(groups, refs, 'outcomes'), this.#detached);
        return chunk.map((ref, i) => ref ? read.shift() : failureMake(
            this.#childId(k * CHUNK_TASKS_MAX + i), this.#group, 'REFUSED',
            this.#refusal.message, 'Refused'));
    }

    /** Stores the outcomes, and ends the step.
     * @param {import('../../connection/routing.js').Groups} groups @param {string[][]} chunks */
    async #collect(groups, chunks) {
        const failures = [];
        let page = [], size = 0, parts = 0, cause;
        for (const [k, chunk] of chunks.entries())
            for (let one of await this.#outcomes(groups, chunk, k)) {
                if (typeof one === 'string') {
                    const [group, id] = one.split('/');
                    one = [(await largeLoad(groups, group, id)).value()];
                }
                if (!Array.isArray(one)) {
                    if (failures.push(one) === 1)
                        cause = causeRead(one.payload);
                    delete one.payload;
                }
                const bytes = Buffer.byteLength(outcomeWrite(one)) + 1;
                if (page.length > 0 && size + bytes > PAGE_BYTES) {
                    await this.#pageStore(parts++, page);
                    [page, size] = [[], 0];
                }
                page.push(one);
                size += bytes;
            }
        if (failures.length === 0 && parts === 0 &&
            (!this.#items || size + this.#items.length <= RESULT_BYTES_MAX)) {
            const results = page.map(([one]) => one), text = results.map((one) => jsonWrite(one)).join(',');
            return {result: this.#isMap ? results : results[0], ...await this.#store(
                'complete', '0', `{"result":${this.#isMap ? `[${text}]` : text}}`)};
        }
        await this.#pageStore(parts++, page);
        return failures.length > 0
            ? this.#fail(ChildFailed.summary(failures, this.#count), failures[0].error_class, parts, cause)
            : {parts, ...await this.#store('complete', '0', `{"parts":${parts}}`)};
    }

    /** @param {number} k @param {Outcome[]} outcomes */
    async #pageStore(k, outcomes) {
        const name = `${this.#name}#results${k}`, text = `[${outcomes.map(outcomeWrite).join(',')}]`;
        await this.#journal.ask('part', name, '', `{"${isLarge(text) ? 'result' : 'outcomes'}":${text}}`);
        this.#journal.steps.set(name, {outcomes});
    }

    /** The value keeps key and count, since a requeue opens the step again.
     * @param {string} error @param {string | null} errorClass @param {number} parts
     * @param {unknown} [cause] @returns {Promise<Step>} */
    async #fail(error, errorClass, parts, cause) {
        const value = {error: cut(error, ERROR_BYTES_MAX), error_class: errorClass, cause, parts,
                       key: this.#key, count: this.#count};
        return {...value, ...await this.#store('fail', '0 never', JSON.stringify(value))};
    }
}

module.exports = {Children, calleeRead, returned};
