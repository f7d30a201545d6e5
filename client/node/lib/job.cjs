// SPDX-License-Identifier: MIT
// What task() returns, and the job that its delay() returns. It is CommonJS,
// since require('stint').task() must return before the ES modules are loaded.
'use strict';
const {optionsJoin} = require('./definition.cjs');
const {Refused, StintError, TaskFailed} = require('./errors.cjs');
const {namesCheck, UNIQUE_ARGS} = require('./names.cjs');
const {argsRead, argsShorten, argsWrite, Mismatch, valueRead} = require('./schema.cjs');

/** @typedef {import('./definition.cjs').Definition} Definition */

class Job {
    #client;
    #schema; // of the result, or undefined

    constructor(client, id, group, schema) {
        this.#client = client;
        this.#schema = schema;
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
        if (this.#schema === undefined)
            return ended.result;
        return valueRead(this.#schema, 'the result', ended.result).catch((err) => {
            throw new StintError('INVALID', `task ${this.id}: ${err.message}`, {cause: err});
        });
    }
}

// The run of a call without a worker.
function directRun(name, args, {group = 'main', vars = {}}) {
    return {
        id: '', runId: '', fence: 0, attempt: 1, function: name, groupName: group,
        args, vars, context: {}, parents: {}, runs: [], timeout: Infinity, deadline: Infinity,
        task: {function: name, args, vars}, state: null, signalData: null,
        signal: new AbortController().signal, isCancelled: false,
        progress() {}, log() {}, answer() {}, save: async () => true,
        again() {
            throw new Error('again: a direct call has no next step');
        }};
}

// As null, a last argument that is undefined would hide its parameter's default.
function argsTrim(args) {
    return args.slice(0, args.findLastIndex((arg) => arg !== undefined) + 1);
}

/** Throws Refused for arguments that do not fit their schemas.
 * @param {unknown} err @returns {never} */
function refuse(err) {
    throw err instanceof Mismatch ? new Refused('INVALID', {args: err.message}) : err;
}

/** @param {Definition} definition @param {Record<string, any>} options
 * @param {() => any} clientGet */
function methodsMake(definition, options, clientGet) {
    const {name, handler, collect, schemas, result} = definition;
    const checked = (args) => argsWrite(schemas, argsTrim(args)).catch(refuse);
    const direct = (args) => handler(directRun(name, args, options), ...args);
    return {
        options: (more) =>
            methodsMake(definition, optionsJoin(options, more), clientGet),
        job: (id) => new Job(clientGet(), id, options.group, result),
        async delay(...given) {
            const client = clientGet();
            const args = schemas ? await checked(given) : argsTrim(given);
            const all = schemas && (options.unique || options.unique_for)
                ? {...options, [UNIQUE_ARGS]: argsTrim(await argsShorten(schemas, args))}
                : options;
            return new Job(client, await client.queueTask(name, args, all),
                           options.group ?? 'main', result);
        },
        async schedule(id, cronline, ...given) {
            if (typeof cronline !== 'string')
                throw new TypeError('schedule: pass an id and a cronline');
            const args = schemas ? await checked(given) : argsTrim(given);
            return clientGet().schedule(id, name, {...options, cronline, args});
        },
        ...!collect && {direct: (...args) => schemas
            ? checked(args).then((json) => argsRead(schemas, json)).then(direct)
            : direct(args)}};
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
