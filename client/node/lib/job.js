// SPDX-License-Identifier: MIT
// What task() returns, and the job that its delay() returns.
'use strict';
const {setImmediate} = require('node:timers/promises');

const {currentRun} = require('./current.js');
const {optionsJoin} = require('./definition.js');
const {DirectSteps} = require('./direct_steps.js');
const {Refused, StintError, TaskFailed} = require('./errors.js');
const {AWAIT_YOUNG, CALLEE, idText, namesCheck, QUEUE_AWAITED, UNIQUE_ARGS} = require('./names.js');
const {argsRead, argsShorten, argsWrite, Mismatch, valueRead} = require('./schema.js');
const {copiesSchedule, singleRun} = require('./single_run.js');

/** @typedef {import('./definition.js').Definition} Definition */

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

// The run of a call without a worker.
function directRun(name, args, {group = 'main', vars = {}}) {
    let steps;
    const stepsGet = () => steps ??= new DirectSteps(run);
    const run = {
        ...Object.fromEntries(['step', 'sleep', 'waitFor', 'waitAny', 'call', 'map', 'startOver']
            .map((method) => [method, async (...given) => stepsGet()[method](...given)])),
        id: '', runId: '', fence: 0, attempt: 1, isLastAttempt: true,
        function: name, groupName: group,
        args, vars, context: {}, parents: {}, runs: [], timeout: Infinity, deadline: Infinity,
        task: {function: name, args, vars}, state: null, signalData: null, scheduledTime: null,
        signal: new AbortController().signal, isCancelled: false,
        progress() {}, log() {}, answer() {}, save: async () => true,
        again() {
            throw new Error('again: a direct call has no next step');
        }};
    return run;
}

// As null, a last argument that is undefined would hide its parameter's default.
function argsTrim(args) {
    return args.at(-1) !== undefined ? args
        : args.slice(0, args.findLastIndex((arg) => arg !== undefined) + 1);
}

/** Throws Refused for arguments that do not fit their schemas.
 * @param {unknown} err @returns {never} */
function refuse(err) {
    throw err instanceof Mismatch ? new Refused('INVALID', {args: err.message}) : err;
}

/** @type {Promise<unknown> | undefined} settles when the latest delay() has its arguments */
let checking;

/** Returns the arguments of a delay() after those of the earlier calls, although schemas take
 * different times. A schema that waits for an event holds up nobody: it may call delay() itself.
 * @template T @param {T | Promise<T>} args @returns {Promise<T>} */
function inOrder(args) {
    const ready = Promise.allSettled([checking, args]).then(() => args);
    const mine = checking = Promise.race([Promise.allSettled([ready]), setImmediate()]).then(() => {
        if (checking === mine)
            checking = undefined;
    });
    return ready;
}

/** @param {Definition} definition @param {Record<string, any>} options
 * @param {() => any} clientGet @param {object} chosen what was passed to options() */
function methodsMake(definition, options, clientGet, chosen = {}) {
    const isScheduled = copiesSchedule(definition, chosen);
    const {name, handler, collect, schemas, result} = definition;
    const checked = (args) => argsWrite(schemas, argsTrim(args)).catch(refuse);
    const habit = {isAwaited: false};
    const callHere = (args) => handler(directRun(name, args, options), ...args);
    const direct = collect ? undefined : (...args) => schemas
        ? checked(args).then((json) => argsRead(schemas, json)).then(callHere) : callHere(args);
    const isShortened = schemas && (options.unique || options.unique_for);
    const withKey = async (args) =>
        ({...options, [UNIQUE_ARGS]: argsTrim(await argsShorten(schemas, args))});
    const prepared = async (given) => {
        const args = schemas ? await checked(given) : argsTrim(given);
        return [args, isShortened ? await withKey(args) : options];
    };
    return {
        [CALLEE]: {options, result, direct, async task(given) {
            const [args, keyed] = await prepared(given);
            return {...keyed, function: name, args};
        }},
        options: (more) =>
            methodsMake(definition, optionsJoin(options, more), clientGet,
                        optionsJoin(chosen, more)),
        job: (id) => new Job(clientGet(), id, options.group, result),
        async delay(...given) {
            const client = clientGet();
            const [args, keyed] = schemas || checking ? await inOrder(prepared(given))
                                                      : [argsTrim(given), options];
            const all = isScheduled ? await singleRun(client, definition, keyed, chosen) : keyed;
            // A program that has waited for the last job will wait for this one.
            const isAwaited = habit.isAwaited && QUEUE_AWAITED in client;
            habit.isAwaited = false;
            const {id, ended} = isAwaited
                ? await client[QUEUE_AWAITED](name, args, all, YOUNG_MS)
                : {id: await client.queueTask(name, args, all), ended: undefined};
            // A wake-up for an earlier task with a given id may still be on its way.
            return new Job(client, id, options.group ?? 'main', result,
                           all.id ? undefined : {atMs: performance.now(), habit, ended});
        },
        async schedule(id, cronline, ...given) {
            if (typeof cronline !== 'string')
                throw new TypeError('schedule: pass an id and a cronline');
            const args = schemas ? await checked(given) : argsTrim(given);
            return clientGet().schedule(id, name, {...options, cronline, args});
        },
        ...direct && {direct}};
}

/** Returns the handler with delay() and the others. It is a copy, since a
 * handler may serve several names.
 * @param {Definition} definition
 * @param {() => object} clientGet */
function callableMake(definition, clientGet) {
    /** @this {unknown} */
    function callable(...args) {
        return definition.handler.apply(this, args);
    }
    Object.defineProperty(callable, 'name', {value: definition.name});
    return Object.assign(callable,
                         methodsMake(definition, definition.defaults, clientGet));
}

module.exports = {callableMake};
