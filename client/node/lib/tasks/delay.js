// SPDX-License-Identifier: MIT
// What task() returns: the handler with delay(), delayIn(), options(), schedule() and direct().
'use strict';
const {setImmediate} = require('node:timers/promises');

const {checkMode} = require('../base/check_mode.js');
const {Refused} = require('../base/errors.js');
const {CALLEE, MODULE, QUEUE_AWAITED, QUEUES, UNIQUE_ARGS} = require('../base/option_names.js');
const {notOfOneRun, withoutUniqueness} = require('../client/declared_schedules.js');
const {Job, RowJob, YOUNG_MS} = require('../client/job.js');
const {memory} = require('../connection/testing_switch.js');
const {moduleName} = require('../functions/origin.js');
const {argsRead, argsShortening, argsTrim, argsWrite, argsWriting, atOnce, awaited,
       Mismatch} = require('../functions/typed_values.js');
const {adapterOf, afterCommit, isSynchronous, nameOf} = require('../outbox/adapters.js');
const {rowNote} = require('../outbox/notices.js');
const {wakeAll} = require('../outbox/outbox.js');
const {rowMake, rowWrite, withDefaults} = require('../outbox/rows.js');
const {INSERT} = require('../outbox/statements.js');
const {over} = require('../queueing/inheritance.js');
const {taskTrace} = require('../queueing/record.js');
const {DELAY_NOTE, currentRun} = require('../runs/current.js');
const {markFinal} = require('../runs/outcome.js');
const {traceQueue} = require('../runs/tracing.js');
const {plainCall} = require('../workflows/start_over.js');
const {plainCallCheck} = require('../workflows/steps/retries.js');
const {directRun} = require('./direct_call.js');
const {optionsJoin} = require('./settings.js');

/** @typedef {import('./settings.js').Definition} Definition */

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

/** @param {Definition} definition @param {Record<string, any>} declared
 * @param {() => any} clientGet @param {object} chosen what was passed to options() */
function methodsMake(definition, declared, clientGet, chosen = {}) {
    const dropped = notOfOneRun(definition, chosen);
    const options = dropped.length > 0 ? {...declared} : declared;
    for (const option of dropped)
        delete options[option];
    const {name, handler, collect, schemas, result} = definition;
    const checked = (args) => argsWrite(schemas, argsTrim(args)).catch(refuse);
    const habit = {isAwaited: false};
    const callHere = (args) => handler(directRun(name, args, options), ...args);
    const direct = collect || !handler ? undefined : (...args) => schemas
        ? checked(args).then((json) => argsRead(schemas, json)).then(callHere) : callHere(args);
    const isShortened = schemas && (options.unique || options.unique_for);
    const withKey = async (args) =>
        ({...options, [UNIQUE_ARGS]: argsTrim(await awaited(argsShortening(schemas, args)))});
    const withModule = (all) => handler ? {...all, [MODULE]: moduleName(definition.file)} : all;
    const prepared = async (given) => {
        const args = schemas ? await checked(given) : argsTrim(given);
        return [args, isShortened ? await withKey(args) : options];
    };
    const checkedAtOnce = (check) => {
        try {
            return atOnce(check, `${name} has an asynchronous schema, so delayIn could insert it ` +
                'after the transaction has ended. Use a synchronous schema, and check the rest in the handler');
        } catch (err) {
            return refuse(err);
        }
    };
    // Nothing may be awaited before the INSERT: the transaction could end meanwhile.
    const insert = (db, given) => {
        const args = schemas ? checkedAtOnce(argsWriting(schemas, argsTrim(given))) : argsTrim(given);
        const key = isShortened ? argsTrim(checkedAtOnce(argsShortening(schemas, args))) : undefined;
        const execute = adapterOf(db);
        if (!(options.id || options.unique || options.unique_for))
            currentRun()?.[DELAY_NOTE]?.(name);
        const all = {function: name, args, ...withDefaults(definition, chosen)};
        const {task, token} = rowMake({...all, [UNIQUE_ARGS]: key});
        if (checkMode.isOn)
            return Promise.resolve(new RowJob(clientGet, task.id, task.group, result, token));
        let failure;
        const inserted = traceQueue([task], async (headers) => {
            try {
                if (headers !== undefined)
                    taskTrace(task, headers);
                await execute(INSERT, [token, rowWrite(task, all, token)]);
                return [task.id];
            } catch (err) {
                throw failure = err;
            }
        });
        if (failure) {
            inserted.catch(() => {});
            throw failure;
        }
        return inserted.then(() => {
            if (memory.active)
                memory.active.rowNote(token);
            else
                rowNote(nameOf(db));
            afterCommit(db, wakeAll);
            return new RowJob(clientGet, task.id, task.group, result, token);
        });
    };
    const insertOrReject = async (db, given) => insert(db, given);
    const methods = {
        [CALLEE]: {options, schemas, result, direct, async task(given) {
            const [args, keyed] = await prepared(given);
            return withModule({...keyed, function: name, args});
        }},
        options(given) {
            const more = over(declared, optionsJoin({}, given));
            return methodsMake(definition, {...declared, ...more}, clientGet, {...chosen, ...more});
        },
        job: (id) => new Job(clientGet(), id, options.group, result),
        async delay(...given) {
            const client = clientGet();
            if (!(options.id || options.unique || options.unique_for))
                currentRun()?.[DELAY_NOTE]?.(name);
            const [args, all] = schemas || checking ? await inOrder(prepared(given))
                                                    : [argsTrim(given), options];
            // A program that has waited for the last job will wait for this one.
            const isAwaited = habit.isAwaited && QUEUE_AWAITED in client;
            habit.isAwaited = false;
            const {id, ended} = isAwaited
                ? await client[QUEUE_AWAITED](name, args, withModule(all), YOUNG_MS)
                : {id: await client.queueTask(name, args, withModule(all)), ended: undefined};
            // A wake-up for an earlier task with a given id may still be on its way.
            return new Job(client, id, options.group ?? 'main', result,
                           all.id ? undefined : {atMs: performance.now(), habit, ended});
        },
        delayIn(db, ...given) {
            // In a synchronous transaction, only an error that is thrown at once rolls back.
            return isSynchronous(db) ? insert(db, given) : insertOrReject(db, given);
        },
        async schedule(id, cronline, ...given) {
            if (typeof cronline !== 'string')
                throw new TypeError('schedule: pass an id and a cronline');
            const args = schemas ? await checked(given) : argsTrim(given);
            return clientGet().schedule(id, name, {...withoutUniqueness(declared, chosen), cronline, args});
        },
        ...direct && {direct}};
    methods.delay[QUEUES] = true;
    return methods;
}

/** Is told that a task calls another with too few arguments, and so may have left out the run.
 * An object only warns, because a program may pass one of its own as the run.
 * @param {string} name @param {any} run */
function runCheck(name, run) {
    if (run === undefined || run === null || run.runId !== undefined)
        return;
    const text = `${name} takes the run as its first argument. Write ${name}.direct(…) to call ` +
        `it here, ${name}(run, …) to make its steps those of this workflow, or use run.call`;
    if (typeof run !== 'object')
        throw markFinal(new TypeError(text));
    currentRun().log(`stint: warning: ${text}.\n`);
}

/** Returns the handler with delay() and the others. It is a copy, since a
 * handler may serve several names.
 * @param {Definition} definition
 * @param {() => object} clientGet */
function callableMake(definition, clientGet) {
    /** @this {unknown} */
    function callable(...args) {
        if (args.length < definition.handler.length && currentRun() !== undefined)
            runCheck(definition.name, args[0]);
        if (args[0] === undefined || args[0] !== currentRun() || args[0].function === definition.name)
            return definition.handler.apply(this, args);
        plainCallCheck(definition.name, definition.defaults);
        return plainCall.run({run: args[0], name: definition.name},
                             () => definition.handler.apply(this, args));
    }
    Object.defineProperty(callable, 'name', {value: definition.name});
    return Object.assign(callable,
                         methodsMake(definition, definition.defaults, clientGet));
}

module.exports = {callableMake, methodsMake};
