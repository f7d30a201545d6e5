// SPDX-License-Identifier: MIT
// What task() returns, and the job that its delay() returns. It is CommonJS,
// since require('stint').task() must return before the ES modules are loaded.
'use strict';
const {StintError, TaskFailed} = require('./errors.cjs');
const {groupOf, namesCheck} = require('./names.cjs');

class Job {
    #client;

    constructor(client, id, group) {
        this.#client = client;
        this.id = id;
        this.group = group;
    }

    status(options = {}) {
        return this.#client.taskStatus(this.id, {...options, group: this.group});
    }

    stop() {
        return this.#client.stopTask(this.id, {group: this.group});
    }

    async result(options = {}) {
        namesCheck(options, ['timeout', 'signal']);
        let ended;
        do { // again, if somebody requeued it
            await this.#client.wait(this.id, {...options, group: this.group});
            ended = await this.status({output: true});
        } while (['QUEUED', 'ASSIGNED', 'RUNNING'].includes(ended.status));
        if (ended.status !== 'COMPLETED')
            throw new TaskFailed(ended);
        if (ended.locked && ended.result === null) // the arguments may have an older key
            throw new StintError('INVALID', `task ${this.id}: ${ended.locked}`);
        return ended.result;
    }
}

// The run of a call without a worker.
function directRun(name, args, {group = 'main', vars = {}}) {
    return {
        id: '', runId: '', fence: 0, attempt: 1, function: name, groupName: group,
        vars, parents: {}, timeout: Infinity, deadline: Infinity,
        task: {function: name, args, vars}, state: null, signalData: null,
        signal: new AbortController().signal, isCancelled: false,
        progress() {}, log() {}, answer() {}, save: async () => true,
        again() {
            throw new Error('again: a direct call has no next step');
        }};
}

// An option that is undefined leaves the default as it is.
function optionsJoin(defaults, options) {
    if (options === null || typeof options !== 'object')
        throw new TypeError('an object of options is wanted');
    const given = {...options, group: groupOf(options), group_name: undefined};
    return {...defaults, ...Object.fromEntries(
        Object.entries(given).filter(([, value]) => value !== undefined))};
}

// As null, a last argument that is undefined would hide its parameter's default.
function argsTrim(args) {
    return args.slice(0, args.findLastIndex((arg) => arg !== undefined) + 1);
}

function methodsMake(definition, options, clientGet) {
    const {name, handler, collect} = definition;
    return {
        options: (more) =>
            methodsMake(definition, optionsJoin(options, more), clientGet),
        job: (id) => new Job(clientGet(), id, options.group),
        async delay(...args) {
            const client = clientGet();
            return new Job(client, await client.queueTask(name, argsTrim(args), options),
                           options.group ?? 'main');
        },
        async schedule(id, cronline, ...args) {
            if (typeof cronline !== 'string')
                throw new TypeError('schedule: an id and a cronline are wanted');
            return clientGet().schedule(id, name,
                                        {...options, cronline, args: argsTrim(args)});
        },
        ...!collect && {
            direct: (...args) => handler(directRun(name, args, options), ...args)}};
}

/** Reads the arguments of task(): the options come before or after the handler.
 * @param {string} name */
function definitionRead(name, second, third) {
    const [handler, options] = typeof second === 'function' ? [second, third]
                                                            : [third, second];
    if (typeof handler !== 'function')
        throw new TypeError(`task ${name}: a function is wanted`);
    const {collect = false, ...defaults} = optionsJoin({}, options ?? {});
    return {name, handler, collect, defaults};
}

/** Returns the handler with delay() and the others. It is a copy, since a
 * handler may serve several names.
 * @param {ReturnType<typeof definitionRead>} definition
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

module.exports = {callableMake, definitionRead};
