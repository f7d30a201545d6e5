// SPDX-License-Identifier: MIT
// The client: queues tasks, looks at them and changes them through Redis.
'use strict';
const {randomBytes} = require('node:crypto');

const {checkMode} = require('../base/check_mode.js');
const {abortable} = require('../base/abort.js');
const {FIRST_OPEN, StintError, TaskFailed} = require('../base/errors.js');
const {CHUNK_TASKS_MAX} = require('../base/generated.js');
const {isGroup, partName} = require('../base/ids.js');
const {jsonRead, lostRead} = require('../base/json.js');
const {AWAIT_YOUNG, GROUPS, namesCheck, QUEUE_AWAITED, QUEUE_MADE,
       SENT_IDS} = require('../base/option_names.js');
const {inSeconds, timeWrite} = require('../base/time.js');
const {Connection} = require('../connection/driver.js');
const {fleetPages, Groups} = require('../connection/routing.js');
const {Caller, replyMs} = require('../connection/scripts.js');
const {memory} = require('../connection/testing_switch.js');
const {STATS_REPLY: AT} = require('../connection/verbs.js');
const {ACTIONS} = require('../control/actions.js');
const {record} = require('../control/audit.js');
const {Batch} = require('../control/batches.js');
const {act} = require('../control/change_matching.js');
const {declaration, declare, synchronize} = require('../control/declaring.js');
const {eventsRead} = require('../control/events.js');
const {backlogRead, commandSend, countsRead, settingsChange} = require('../control/fleet.js');
const {graphRead} = require('../control/graph.js');
const {withResult} = require('../control/large_values.js');
const {breakersRead, limitSet, limitsList, limitWords} = require('../control/limits.js');
const {regroup} = require('../control/regroup.js');
const {schedulesRead} = require('../control/schedules.js');
const {search} = require('../control/search.js');
const {signalEncode} = require('../control/state_and_signals.js');
const {completedRead, isThere, outcomeRead, partIds, partRun, releaseOf, stateRead,
       statusFull, stepsRead} = require('../control/status.js');
const {entriesRead} = require('../control/streams.js');
const {Watches} = require('../control/wait.js');
const {bareId, notFound, several, waitAll} = require('../control/wait_all.js');
const {whyRead} = require('../control/why.js');
const {cycleCheck} = require('../queueing/batch_join.js');
const {durabilityCheck, durabilityMost, durabilityWait} = require('../queueing/durability.js');
const {keysLoad} = require('../queueing/encryption.js');
const {valuesRead} = require('../queueing/options.js');
const {deliver, parentsAreFar, parentsOrder} = require('../queueing/parents.js');
const {cronStart, taskMake, taskSeal, taskTrace} = require('../queueing/record.js');
const {flightQueue} = require('../queueing/send.js');
const {Gatherer, resume} = require('../queueing/send_together.js');
const {masksGuarded} = require('../runs/held_objects.js');
const {hooksQueue} = require('../runs/hooks.js');
const {traceQueue} = require('../runs/tracing.js');
const {checksAdd} = require('./arguments.js');
const {Job} = require('./job.js');
const {mute} = require('./muted.js');

const IS_LAZY = Symbol('a client leaves its errors to its calls');
// The counts of a group, in the order of the reply of stats.lua.
const WORKER_COUNTS = ['reconnects', 'leases_lost', 'outbox', 'calls',
    'calls_us', 'reaped', 'reaper_calls', 'rss_kb'];
const COUNTS = {
    queued: AT.QUEUED, unknown: AT.PARKED, disabled: AT.DISABLED, assigned: AT.ASSIGNED,
    running: AT.RUNNING, due: AT.DUE, completed: AT.COMPLETED, failed: AT.FAILED,
    timeout: AT.TIMEOUT, stopped: AT.STOPPED, expired: AT.EXPIRED, retained: AT.RETAINED};

// Makes a worker's row of its record. end: of its lease.
function workerRow(name, end, o, nowMs) {
    const isDead = end < nowMs;
    const left = (o.standing ?? []).filter((one) => one.stands_back)
        .map((one) => one.function);
    return {
        name, host: o.host ?? '', pid: o.pid ?? 0,
        groups: (o.groups ?? []).join(','),
        status: isDead ? 'DEAD' : o.status ?? '',
        concurrency: o.concurrency ?? 0, running: isDead ? 0 : o.running ?? 0,
        busy: isDead ? 0 : o.busy ?? o.running ?? 0,
        version: o.version ?? '', release: releaseOf(name),
        started: o.started_ms ? timeWrite(o.started_ms) : null,
        heartbeat_age_ms: Math.max(0, nowMs - end + (o.lease_ms ?? 0)),
        shown: o.name ?? '', functions: (o.functions ?? []).join(','),
        load: typeof o.load === 'number' && o.load >= 0
            ? Math.round(o.load * 100) / 100 : null,
        skew_ms: o.skew_ms ?? 0,
        ...Object.fromEntries(WORKER_COUNTS.map((key) => [key, o[key] ?? 0])),
        ...(o.loading && !isDead ? {loading: true} : {}),
        ...(left.length > 0 ? {stands_back_from: left} : {}),
        runs: o.runs ?? [], troubles: o.troubles ?? []};
}

// Object.assign is faster here than a spread with more members behind it.
function optionsOf(fn, args, options) {
    const all = Object.assign({}, options);
    all.function = fn;
    if (args !== undefined)
        all.args = args;
    return all;
}

function namespaceCheck(namespace) {
    if (!isGroup(namespace))
        throw new StintError('INVALID', 'the namespace must be 1 to 128 ' +
                             'of A-Za-z0-9_.-');
}

// The error of a client without a Redis.
function nowhere() {
    if (process.env.STINT_WORKER)
        return new StintError('NOAUTH', 'this run has no access to Redis: ' +
            `"may_queue": true for ${process.env.STINT_FUNCTION ??
            'its function'} in the worker's configuration gives it`);
    if (process.env.STINT_URL === '')
        return new StintError('INVALID', 'STINT_URL is empty: set it, or unset it to use the embedded Redis');
    return new StintError('INVALID', 'Client: pass a connected client of redis or ' +
                                     'ioredis, or a URL, or set STINT_URL (`stint ' +
                                     'embedded url` prints that of the embedded Redis)');
}

/** Was a repeated call refused only because its first attempt had succeeded?
 * @param {string[]} done */
function changeIsDone(err, done) {
    return err.code === 'NOTFOUND' ? done.includes('GONE')
        : err.code === 'STATE' && done.includes(err.message.split(' ').at(-1));
}

class Client {
    #gatherer = new Gatherer();
    #given;
    #options;
    /** @type {{connection: Connection, caller: Caller, groups: Groups, watches: Watches}} */
    #opened;

    // given: a connected client of redis or ioredis, or a URL; by default
    // $STINT_URL, which a worker sets for its runs. namespace: the start of all
    // keys; by default that of the URL, or "stint". timeout: seconds for a call
    // with its repetitions. unref: the program may end without close().
    constructor(given = undefined, options = {}) {
        this.#given = given;
        this.#options = options;
        try {
            this.#open();
        } catch (err) {
            if (!new.target[IS_LAZY])
                throw err;
        }
    }

    #open() {
        const given = this.#given === undefined ? process.env.STINT_URL || undefined : this.#given;
        const options = this.#options;
        namesCheck(options, ['namespace', 'timeout', 'unref']);
        const asked = options.namespace ?? undefined, timeout = inSeconds(options.timeout ?? 10);
        if (given === undefined && !memory.active)
            throw nowhere();
        if (asked !== undefined)
            namespaceCheck(asked);
        keysLoad(); // a wrong file is told now, not at the first task
        const connection = new Connection(given, options.unref);
        const namespace = asked ?? connection.namespace ?? 'stint';
        namespaceCheck(namespace);
        const caller = new Caller(connection, namespace, timeout * 1000);
        return this.#opened =
            {connection, caller, groups: new Groups(caller), watches: new Watches(caller)};
    }

    get #caller() {
        return (this.#opened ?? this.#open()).caller;
    }

    get #groups() {
        return (this.#opened ?? this.#open()).groups;
    }

    get #watches() {
        return (this.#opened ?? this.#open()).watches;
    }

    // Closes the connection, unless it was passed in.
    async close() {
        this.#opened?.watches.close();
        await this.#opened?.connection.close();
    }

    [GROUPS]() {
        return this.#groups;
    }

    // ---- Queueing -----------------------------------------------------------

    // Queues a task and returns its id. options: section "queue_task" of the
    // README. Throws Refused.
    async queueTask(fn, args, options = {}, hooks = {}) {
        const keys = keysLoad();
        const task = taskMake(optionsOf(fn, args, options), 0, keys, hooksQueue);
        return (await this.#sendTraced(this.#groups.timed(), [task], keys, hooks))[0];
    }

    // Queues many tasks and returns their ids in the same order. Each is an
    // object of options, with `function` and `args`. All are checked before the
    // first is queued. Calls onProgress(queued, all). If another task has the
    // unique key of one, calls onDuplicate('kept' or 'replaced', id, index) and
    // returns that id.
    async queueTasks(list, hooks = {}) {
        const keys = keysLoad();
        // Read at once: the caller may change its objects while this waits.
        const given = Array.from(list, (options, i) =>
            taskMake(options, i, keys, hooksQueue));
        return this.#sendTraced(this.#groups.timed(), given, keys, hooks);
    }

    [QUEUE_MADE](given, keys) {
        return this.#send(this.#groups.timed(), given, keys, {});
    }

    #sendTraced(groups, given, keys, hooks) {
        return traceQueue(given, (headers) => {
            if (headers !== undefined)
                given.forEach((task) => taskTrace(task, headers));
            return this.#send(groups, given, keys, hooks);
        });
    }

    async #send(groups, given, keys, hooks) {
        if (checkMode.isOn)
            return given.map((task) => task.id);
        if (keys !== null)
            given.forEach((task) => taskSeal(task, keys));
        if (given.length === 1 && given[0].isSimple && !memory.active) {
            const why = await this.#gatherer.send(groups, given[0]);
            if (why === undefined) {
                hooks.on_progress?.(1, 1);
                return [given[0].id];
            }
            await resume(groups, given[0], why);
        }
        const place = this.#gatherer.placeTake(given);
        try {
            return await this.#sendAny(groups, given, hooks, place);
        } finally {
            place.leave();
        }
    }

    async #sendAny(groups, given, hooks, place) {
        const durability = durabilityMost(given);
        if (given.length === 0)
            return [];
        await durabilityCheck(groups.caller, durability);
        const tasks = await parentsOrder(groups, given).catch(async (err) => {
            if (err.code !== 'NOTFOUND' || !place.isBehind)
                throw err;
            await place.turn(groups.caller.deadline); // an earlier call may bring the parent
            return parentsOrder(groups, given);
        });
        await cycleCheck(groups.caller, tasks);
        await this.#cronStart(groups, tasks);
        let queued = 0;
        try {
            await flightQueue(groups.caller, groups, tasks, (n, all) => {
                queued = n;
                hooks.on_progress?.(n, all);
            }, place);
        } catch (err) {
            if (err.errors !== undefined)
                Object.defineProperty(err, SENT_IDS, {value: given.map(({id}) => id)});
            throw err;
        } finally {
            if (queued > 0)
                await this.#nudge(groups, tasks);
        }
        await durabilityWait(groups.caller, durability, given[0].group);
        await memory.active?.queued();
        for (const {duplicate, index} of given.filter((task) => task.duplicate))
            hooks.on_duplicate?.(duplicate.word.toLowerCase(), duplicate.id, index);
        return given.map((task) => task.duplicate?.id ?? task.id);
    }

    // Creates the task of that id, or changes it if it differs, and says which.
    // It keeps its history. options: those of a task, with args.
    async schedule(id, fn, options = {}) {
        if (Array.isArray(options))
            throw new TypeError('pass the arguments of a schedule as {args: […]}');
        const task = declaration({...options, function: fn, id});
        const groups = this.#groups.timed(), place = this.#gatherer.placeTake([task]);
        try {
            await place.turn(groups.caller.deadline);
            const declared = await declare(groups, task);
            place.isLong = true; // The calls behind it have waited for a working Redis.
            return declared;
        } finally {
            place.leave();
        }
    }

    // See index.d.cts.
    async syncSchedules(owner, schedules, options = {}) {
        return synchronize(this.#groups, owner, schedules, options);
    }

    async forgetOwner(owner) {
        await this.#groups.timed().caller.call('fleet_owner', null, ['forget', owner]);
        await record(this.#caller, 'forget', `/owners/${owner}`);
    }

    async schedules(options = {}) {
        return schedulesRead(this.#groups, options);
    }

    async #cronStart(groups, tasks) {
        const crons = tasks.filter((task) => task.cronline !== null);
        if (crons.length === 0)
            return;
        const nowMs = replyMs(await groups.caller.call('fleet_list', null,
                                                      ['none']));
        for (const task of crons)
            cronStart(task, nowMs);
    }

    // Starts broadcasts and tells other groups of children at once. If that
    // fails, a reaper does it a little later.
    async #nudge(groups, tasks) {
        const fired = new Set(), told = new Set();
        for (const task of tasks) {
            const part = groups.route(task.group, task.id);
            if (task.isBroadcast)
                fired.add(part);
            if (task.options.after_batch ||
                (task.depends.length > 0 && parentsAreFar(groups, task)))
                told.add(part);
        }
        try {
            for (const part of fired)
                await groups.caller.call('fire', part, ['10']);
            for (const part of told)
                await deliver(groups.caller, part);
        } catch (err) {
            if (!(err instanceof StintError))
                throw err;
        }
    }

    // ---- Looking ------------------------------------------------------------

    // Returns the part that has, or would have, the task. group undefined:
    // searches all.
    async #locate(groups, group, id) {
        if (typeof id !== 'string' || id === '')
            throw new TypeError('pass the id of a task');
        if (group !== undefined) {
            if (!isGroup(group))
                throw notFound(id);
            return groups.route(group, id);
        }
        const names = await groups.all();
        const looks = await Promise.all(names.map((name) =>
            groups.look(name, [id])));
        const found = names.filter((_, i) => isThere(
            looks[i].get(id)?.[1] ?? ''));
        if (found.length === 0)
            throw notFound(id);
        if (found.length > 1)
            throw several(found[0], found[1], id);
        return groups.route(found[0], id);
    }

    // Returns the lines of ended runs; without `all` at least the latest. Runs
    // that end meanwhile make pages overlap.
    async #lines(groups, part, id, page, all) {
        const lines = new Set();
        for (let n = 0; page.at(-1) === 'MORE';) {
            n += page.length - 1;
            page.slice(0, -1).forEach((line) => lines.add(line));
            if (lines.size > 0 && !all)
                return [...lines];
            const reply = await groups.caller.call('task_status', part,
                                                  [`runs ${n}`, id]);
            page = reply[5];
        }
        page.forEach((line) => lines.add(line));
        return [...lines];
    }

    async #look(groups, id, options) {
        const part = await this.#locate(groups, options.group, id);
        const reply = await groups.caller.call('task_status', part,
                                              [options.output || options.runs ? 'runs 0' : 'runs 0 bare', id]);
        if (!isThere(reply[2]))
            throw notFound(id);
        const st = stateRead(reply[1], reply[3]);
        const parts = [];
        let ids = options.runs ? partIds(id, st) : [];
        while (ids.length > 0) {
            const more = await groups.caller.call('task_status', part,
                ['outcomes', ...ids.slice(0, CHUNK_TASKS_MAX)]);
            const told = Math.floor(more.length / 5); // there was room for
            ids.slice(0, told).forEach((one, i) => parts.push(
                partRun(one, more[1 + 5 * i], more[4 + 5 * i])));
            ids = ids.slice(told);
        }
        reply[5] = await this.#lines(groups, part, id, reply[5], options.runs);
        return statusFull(id, part, st, reply.slice(1),
                          parts.filter((run) => run !== null), options,
                          replyMs(reply));
    }

    // Returns what `stint task-status ID --json` prints. options.output adds
    // result, output and error, options.runs all runs that are kept, newest
    // first. Throws NOTFOUND.
    async taskStatus(id, options = {}) {
        return this.#groups.lookTwice(options.group,
                                      (groups) => this.#look(groups, id, options));
    }

    // Returns the steps of a workflow, in the order in which they began.
    async taskSteps(id, options = {}) {
        return this.#groups.lookTwice(options.group, async (groups) => {
            const part = await this.#locate(groups, options.group, id);
            if (!isThere((await groups.caller.call('task_status', part, ['there', id]))[2]))
                throw notFound(id);
            return stepsRead(groups.caller, part, id);
        });
    }

    // Waits until all tasks have ended and returns their statuses in the order
    // of the ids; GONE: it was deleted meanwhile. After `timeout` seconds it
    // throws TIMEOUT. An aborted `signal` throws its reason.
    wait(ids, options = {}) {
        return abortable(options.signal, async () => (await this.#wait(ids, options)).statuses);
    }

    // Waits as wait() does, and returns the results in the order of the ids.
    results(ids, options = {}) {
        return abortable(options.signal, () => this.#results(ids, options));
    }

    /** @param {string[]} ids @param {{timeout?: number, signal?: AbortSignal, group?: string}} options */
    async #results(ids, options) {
        if (!Array.isArray(ids))
            throw new StintError('INVALID', 'ids: must be a list');
        const {timeout = Infinity, signal} = options, until = performance.now() + timeout * 1000;
        const {where, lost} = await this.#wait(ids, options, true).catch(async (err) => {
            if (err?.[FIRST_OPEN] !== undefined) // A task before that one may have failed.
                await this.#results(ids.slice(0, ids.indexOf(err[FIRST_OPEN])), {...options, timeout: 0});
            throw err;
        });
        const found = new Map(await Promise.all([...new Set(where.values())].map(async (name) => {
            const own = [...where.keys()].filter((id) => where.get(id) === name).map(bareId);
            return /** @type {const} */ ([name, await this.#groups.look(name, own, 'outcomes')]);
        })));
        const results = [];
        for (const id of ids) {
            if (id === lost)
                throw notFound(id);
            const [state = '', text, , outcome = ''] = found.get(where.get(id)).get(bareId(id)) ?? [];
            const {result, locked, evidence} = outcomeRead(outcome);
            // A job knows the errors, and waits again for a task that somebody has requeued.
            results.push(state.startsWith('COMPLETED ') && isThere(text) && !locked && !evidence?.result_bytes &&
                         lostRead(result) === undefined ? masksGuarded(result, `the result of task ${id}`)
                : await new Job(this, bareId(id), where.get(id)).result(
                    {timeout: Math.max(0, until - performance.now()) / 1000, signal}));
        }
        return results;
    }

    // Yields the entries of a task's stream until the task has ended.
    async* follow(id, options = {}) {
        const {after = 0, timeout = Infinity, signal, group} = options;
        if (Number.isNaN(Number(timeout)))
            throw new StintError('INVALID', 'timeout: must be a number of seconds');
        const until = memory.active ? 0 : performance.now() + timeout * 1000;
        const part = await abortable(signal, () => this.#groups.lookTwice(group, async (groups) => {
            const found = await this.#locate(groups, group, id);
            if (!isThere((await groups.caller.call('task_status', found, ['there', id]))[2]))
                throw notFound(id);
            return found;
        }));
        await memory.active?.wait(this, [id], {group, timeout, signal}).catch((err) => {
            if (err.code !== 'TIMEOUT') // That comes after the entries.
                throw err;
        });
        const status = yield* entriesRead(this.#caller, this.#watches, {part, id, after, until, signal});
        if (status !== 'COMPLETED')
            throw new TaskFailed({...await this.taskStatus(id, {group, output: true}), status});
    }

    #wait(ids, options, stopsAtLost = false) {
        return waitAll({client: this, groups: this.#groups, watches: this.#watches}, ids, options, stopsAtLost);
    }

    /** Queues a task for which the caller will probably wait, and listens for so many ms.
     * `ended` brings what completedRead makes of the wake-up, or undefined.
     * @param {string} fn @param {unknown[]} args @param {object} options @param {number} ms */
    async [QUEUE_AWAITED](fn, args, options, ms) {
        const keys = keysLoad();
        const task = taskMake(optionsOf(fn, args, options), 0, keys, hooksQueue);
        const listener = task.isSimple
            ? this.#watches.listener(this.#groups.route(task.group, task.id)) : undefined;
        task.watch = listener?.name ?? '';
        const sent = this.#sendTraced(this.#groups.timed(), [task], keys, {});
        const isNoted = () => sent.then(() => task.watch !== '', () => false);
        const ended = listener?.sleep([task.id], ms, isNoted)
            .then((woken) => completedRead(woken?.record ?? '', woken?.outcome));
        ended?.catch(() => {}); // perhaps nobody waits
        return {id: (await sent)[0], ended};
    }

    /** Sleeps without a look at a task that has just been queued. Returns undefined if it
     * cannot sleep. Otherwise `ended` is what completedRead makes of the wake-up.
     * @param {string} id @param {string} group @param {number} ms
     * @param {AbortSignal} [signal] */
    [AWAIT_YOUNG](id, group, ms, signal) {
        return abortable(signal, async () => {
            const part = this.#groups.route(group, id), listener = this.#watches.listener(part);
            if (listener === undefined)
                return undefined;
            const call = () => this.#watches.call(listener, part, [id]);
            const woken = await listener.sleep([id], ms, call, signal);
            if (woken?.wakesOthers)
                await call();
            return {ended: completedRead(woken?.record ?? '', woken?.outcome)};
        });
    }

    // Queues a plain task, and sleeps until it is woken. Returns the status if
    // the wake-up has it.
    async #sendWatched(task, ms, send) {
        const route = () => this.#groups.route(task.group, task.id);
        const part = route(), listener = this.#watches.listener(part);
        if (listener === undefined) {
            await send();
            return undefined;
        }
        task.rules = `watch=${listener.name}`;
        task.isSimple = false; // that rule needs a call of its own
        const woken = await listener.sleep([task.id], ms, async () => {
            await send().catch((err) => {
                if (err.errors?.rules === undefined)
                    throw err;
                this.#watches.close(); // older functions
                task.rules = '';
                return send();
            });
            return route() === part;
        });
        if (woken?.wakesOthers)
            await this.#watches.call(listener, part, [task.id]);
        return woken?.record && statusFull(task.id, part, stateRead(woken.record),
            [woken.record, task.text, '', woken.outcome, []], [], {output: true}, 0);
    }

    // Queues a task, and returns its status with the result once it has ended
    // in any way. After waiting.timeout seconds it throws TIMEOUT with the
    // task's `id`, and the task goes on.
    async queueAndWait(fn, args, options = {}, waiting = {}) {
        const ms = (waiting.timeout ?? Infinity) * 1000;
        const until = performance.now() + ms, keys = keysLoad();
        const task = taskMake(optionsOf(fn, args, options), 0, keys, hooksQueue);
        const send = async () => {
            await this.#sendTraced(this.#groups.timed(), [task], keys, {});
        };
        // The inbox may have the result of an earlier task with a given id.
        const isPlain = !options.id && keys === null && task.rules === '' &&
            task.depends.length === 0;
        const status = await (isPlain ? this.#sendWatched(task, ms, send) : send());
        if (status)
            return status;
        const id = task.duplicate?.id ?? task.id, where = {group: task.group};
        const leftMs = memory.active ? ms : until - performance.now();
        await this.wait(id, {...where, timeout: leftMs / 1000})
            .catch((err) => { throw Object.assign(err, {id}); });
        return withResult(this.#groups, await this.taskStatus(id, {...where, output: true}));
    }

    // Returns tasks, as taskStatus has them without options. limit 0: all.
    async list(options = {}) {
        const found = [];
        for await (const task of this.search(options))
            found.push(task);
        return found;
    }

    // Returns the counts of each group, or of one, as `stint stats --json`.
    async stats(options = {}) {
        const rows = [];
        for (const name of await this.#groups.wanted(options.group)) {
            const row = {
                group: name, ...Object.fromEntries(Object.keys(COUNTS).map((key) => [key, 0])),
                workers: 0, waiting: 0, broadcasts: 0, oldest_due_ms: 0,
                paused: false, breakers_open: 0, failed_runs: 0, due_held: 0};
            // A group that had more parts keeps their counts there.
            for (let k = 0, parts = this.#groups.partsOf(name); k < parts;
                 k++) {
                const reply = await this.#caller.call('stats',
                                                      partName(name, k), ['breakers']);
                const n = reply.map(Number);
                parts = Math.max(parts, n[AT.PARTS] ?? 0);
                for (const [key, at] of Object.entries(COUNTS))
                    row[key] += n[at];
                if (n[AT.OLDEST_DUE] !== 0)
                    row.oldest_due_ms = Math.max(row.oldest_due_ms,
                                                 replyMs(reply) - n[AT.OLDEST_DUE]);
                row.workers = Math.max(row.workers, n[AT.WORKERS]);
                row.waiting += n[AT.WAITING];
                row.broadcasts += n[AT.BROADCASTS];
                row.paused ||= n[AT.PAUSED] > 0;
                row.breakers_open = Math.max(row.breakers_open, n[AT.BREAKERS] ?? 0);
                row.failed_runs += n[AT.FAILED_RUNS] ?? 0;
                row.due_held += n[AT.DUE_HELD] ?? 0;
            }
            rows.push(row);
        }
        return rows;
    }

    // Counts the tasks that are there now, as `stint stats --kept --json`.
    async taskCounts(options = {}) {
        const rows = [];
        for (const name of (await this.#groups.wanted(options.group)).sort())
            rows.push(await countsRead(this.#caller, this.#groups, name));
        return rows;
    }

    // Returns the late tasks by what they wait for, as `stint backlog --json`.
    async backlog(options = {}) {
        const rows = [];
        for (const name of (await this.#groups.wanted(options.group)).sort())
            rows.push(...await backlogRead(this.#caller, this.#groups, name));
        return rows;
    }

    // Returns the fleet, as `stint workers --json`.
    async workers() {
        const rows = new Map();
        for await (const reply of fleetPages(this.#caller, 'workers'))
            for (let i = 4; i + 3 < reply.length; i += 3)
                if (!rows.has(reply[i]))
                    rows.set(reply[i], workerRow(reply[i], Number(reply[i + 1]),
                                                 jsonRead(reply[i + 2]),
                                                 replyMs(reply)));
        return [...rows.values()];
    }

    // Yields all tasks that fit, as `stint list --json`.
    search(options = {}) {
        const filter = Object.fromEntries(Object.entries(options).filter(([name]) => name !== 'limit'));
        return search(this.#groups, filter);
    }

    // Yields what `stint events --json` prints.
    events(options = {}) {
        return eventsRead(this.#caller, this.#groups, options);
    }

    // Returns what `stint why ID --json` prints.
    async why(id, options = {}) {
        const {group} = options;
        return this.#groups.lookTwice(group, async (groups) =>
            whyRead(groups.caller, await this.#locate(groups, group, id), id));
    }

    // Returns what `stint graph ID --json` prints.
    async graph(id, options = {}) {
        const {group} = options;
        return this.#groups.lookTwice(group, async (groups) => graphRead(
            groups.caller, groups, `${await this.#locate(groups, group, id)}/${id}`,
            (options.limit ?? 10000) || 1e6));
    }

    // ---- Workers and groups -------------------------------------------------

    // Returns the last 200 releases of workers, the newest first.
    async releases() {
        const reply = await this.#caller.call('fleet_list', null, ['releases']), rows = [];
        const live = (await this.workers()).filter((w) => w.status !== 'DEAD');
        for (let i = 4; i + 1 < reply.length; i += 2)
            rows.push({release: reply[i], first_seen: timeWrite(Number(reply[i + 1])),
                       workers: live.filter((w) => w.release === reply[i]).length});
        return rows;
    }

    async command(verb, options = {}) {
        const told = await commandSend(this.#caller, await this.workers(), verb, options);
        await record(this.#caller, verb, options.worker ? `/workers/${options.worker}` : '/workers',
                     {group: options.group, limit: options.limit});
        return told;
    }

    async pauseGroup(group, options = {}) {
        await settingsChange(this.#caller, this.#groups, group, 'pause_group', [options.new ? '1' : '0']);
        await record(this.#caller, 'pause', `/groups/${group}`);
    }

    async resumeGroup(group) {
        await settingsChange(this.#caller, this.#groups, group, 'resume_group');
        await record(this.#caller, 'resume', `/groups/${group}`);
    }

    async keepEvents(keep, options = {}) {
        const group = options.group ?? 'main', args = [String(keep)];
        await settingsChange(this.#caller, this.#groups, group, 'keep_events', args);
        for (const part of this.#groups.partsNamed(group).slice(1))
            await this.#caller.call('keep_events', part, args); // trims at once
        await record(this.#caller, 'events', `/groups/${group}`, {keep});
    }

    async setParts(parts, options = {}) {
        const group = options.group ?? 'main';
        await regroup(this.#caller, this.#groups, group, parts);
        await record(this.#caller, 'parts', `/groups/${group}`, {parts});
    }

    // Returns what `stint group GROUP --json` prints.
    async parts(group = 'main') {
        const rows = (await this.#callParts('stats', {group}, []))
            .map((reply) => reply.map(Number));
        const breaker = await this.breakers({group});
        return {group, parts: rows.length, paused: rows[0][AT.PAUSED] > 0,
                each: rows.map((n, part) => ({
                    part, queued: n[AT.QUEUED], assigned: n[AT.ASSIGNED],
                    running: n[AT.RUNNING], retained: n[AT.RETAINED]})),
                ...breaker.failures > 0 && {breaker}};
    }

    // ---- Limits -------------------------------------------------------------

    async #limitSet(action, limit, words, group = 'main', values = {}) {
        if (typeof limit !== 'string')
            throw new TypeError('pass the name of a limit');
        await limitSet(this.#groups.timed(), group, limit, words);
        await record(this.#caller, action, `/limits/${limit}`, {...values, part: group});
    }

    // Sets values of the limit NAME or NAME/KEY, as `stint limit` does.
    async setLimit(limit, options = {}) {
        const {group, ...values} = options;
        await this.#limitSet('change', limit, limitWords(values), group, values);
    }

    async deleteLimit(limit, options = {}) {
        await this.#limitSet('delete', limit, [], options.group);
    }

    async pauseLimit(limit, options = {}) {
        await this.#limitSet('pause', limit, ['paused', '1'], options.group);
    }

    async resumeLimit(limit, options = {}) {
        await this.#limitSet('resume', limit, ['paused', '0'], options.group);
    }

    // Returns all limits that are set, or options.limit, as `stint limits --json`.
    async limits(options = {}) {
        const [group] = await this.#groups.wanted(options.group ?? 'main');
        return limitsList(this.#groups, group, options.limit);
    }

    // ---- Circuit breakers ---------------------------------------------------

    async #callParts(verb, options, args) {
        const [group] = await this.#groups.wanted(options.group ?? 'main');
        const replies = [];
        for (const part of this.#groups.partsNamed(group))
            replies.push(await this.#caller.call(verb, part, args));
        return replies;
    }

    async setBreaker(failures, window = 60, options = {}) {
        await this.#callParts('set_breaker', options,
                              [String(failures), String(Math.round(window * 1000))]);
        await this.#groups.register(options.group ?? 'main');
        await record(this.#caller, 'breaker', `/groups/${options.group ?? 'main'}`, {failures, window});
    }

    async closeBreaker(name, options = {}) {
        await this.#callParts('close_breaker', options, [String(name)]);
        await record(this.#caller, 'close-breaker', `/groups/${options.group ?? 'main'}`, {function: name});
    }

    async breakers(options = {}) {
        return breakersRead(await this.#callParts('breakers', options, []));
    }

    // ---- Batches ------------------------------------------------------------

    // Returns what `stint batch NAME --json` prints. Throws NOTFOUND.
    batch(name) {
        return new Batch(this.#caller, name).status();
    }

    // Lets only running tasks add more. It ends with its last task.
    closeBatch(name) {
        return new Batch(this.#caller, name).change('close');
    }

    // Lets nobody add more, and stops its tasks.
    async stopBatch(name) {
        await new Batch(this.#caller, name).stop(this.#groups);
        await record(this.#caller, 'stop', `/batches/${name}`);
    }

    // Queues its FAILED and TIMEOUT tasks again.
    async requeueBatch(name) {
        await new Batch(this.#caller, name).requeue(this.#groups);
        await record(this.#caller, 'requeue', `/batches/${name}`);
    }

    // Stops it, and removes it with its tasks.
    async deleteBatch(name) {
        await new Batch(this.#caller, name).delete(this.#groups);
        await record(this.#caller, 'delete', `/batches/${name}`);
    }

    // ---- Changing -----------------------------------------------------------

    // Returns the script's word. A repeated call that finds the task in a state
    // of `done` has succeeded before.
    async #changeOnce(groups, verb, id, group, args, done) {
        const part = await this.#locate(groups, group, id);
        const seen = {};
        const action = Object.keys(ACTIONS).find((name) => ACTIONS[name].verb === verb);
        try {
            const reply = await groups.caller.call(verb, part, [id, ...args], seen).catch((err) =>
                seen.isRepeated && changeIsDone(err, done) ? ['', 'AGAIN'] : Promise.reject(err));
            if (verb === 'signal_task' && reply[2])
                process.emitWarning(`task ${id} keeps this signal for later, and waits for ` +
                                    `one with the name ${reply[2]}`);
            if (action || verb === 'signal_task' && reply[1] !== 'AGAIN')
                await record(groups.caller, action ?? 'signal', `/tasks/${id}`, {part, tasks: 1});
            return reply[1];
        } catch (err) {
            if (err instanceof StintError && err.code === 'NOTFOUND')
                throw notFound(id);
            throw err;
        }
    }

    #change(verb, id, options, args, done) {
        return this.#groups.lookTwice(options.group, (groups) =>
            this.#changeOnce(groups, verb, id, options.group, args, done));
    }

    // Returns false if the task has yet to end.
    async stopTask(id, options = {}) {
        return await this.#change('stop_task', id, options, options.now ? ['now'] : [],
                                  ACTIONS.stop.doneIn) !== 'STOPPING';
    }

    // Queues an ended task again; options.reset sets its counters to 0. Returns
    // true if its stop_time has passed: then it runs once and does not repeat.
    // options.dependents: also the tasks that failed because of it.
    async requeueTask(id, options = {}) {
        const {group, reset, dependents, from_step: step} = options;
        let word, refusal;
        await act(this.#groups, 'requeue', {},
                  {reset: Boolean(reset), dependents: Boolean(dependents), from_step: step, tell: true}, {
                refs: await this.#refs(group, [id]),
                onTask(role, err, its) {
                    word = role === 'other' ? word : its;
                    refusal ??= role !== 'other' || err?.code === 'EXISTS' ? err : undefined;
                }});
        if (word === undefined || refusal)
            throw refusal ?? notFound(id);
        return word === 'ONCE';
    }

    // Returns PART/ID of those tasks that may exist.
    async #refs(group, ids) {
        const refs = [], known = new Set();
        for (const ref of ids) {
            const [, name = group, id = ref] = /^(.+)\/(.*)$/.exec(ref) ?? []; // GROUP/ID, or ID
            if (isGroup(name) && !known.has(name))
                await this.#groups.refresh(name);
            known.add(name);
            await this.#locate(this.#groups, name, id).then((part) => refs.push(`${part}/${id}`),
                (err) => err.code === 'NOTFOUND' || Promise.reject(err));
        }
        return refs;
    }

    // Sends a signal. Returns WOKEN; KEPT for the task's next wait; or AGAIN: it
    // has had a signal with options.key.
    async signalTask(id, data, options = {}) {
        const key = String(options.key ?? randomBytes(8).toString('hex'));
        if (options.name === '')
            throw new StintError('INVALID', 'name: must not be empty');
        const name = options.name === undefined ? [] : [String(options.name)];
        return this.#change('signal_task', id, options,
                            [key, signalEncode(id, data), ...name], []);
    }

    async setPriority(id, priority, options = {}) {
        const {errors} = valuesRead({priority: priority ?? null});
        if (errors['priority'])
            throw new StintError('INVALID', `priority: ${errors['priority']}`);
        await this.#change('set_priority', id, options, [String(priority)], []);
    }

    // Changes all tasks that fit the filter, and counts them.
    async act(action, given, more = {}) {
        const filter = given ?? {}, {priority, ...flags} = more;
        const options = {...Object.fromEntries(Object.entries(flags).map(([name, v]) => [name, Boolean(v)])),
                         priority: JSON.stringify(priority)};
        if (!('ids' in filter))
            return act(this.#groups, action, filter, options);
        const {ids, ...rest} = filter, {group, ...others} = rest;
        if (!Array.isArray(ids))
            throw new StintError('INVALID', 'ids: must be an array of ids');
        const unique = new Set(ids), refs = await this.#refs(group || undefined, unique);
        const counts = await act(this.#groups, action, group ? others : rest, options, {refs});
        const missing = unique.size - refs.length;
        return {...counts, matched: counts.matched + missing, failed: counts.failed + missing,
                scanned: unique.size};
    }

    // begin generated: actions (schema/actions.toml)
    // Stops the current run of a schedule, but not the schedule.
    async stopRun(id, options = {}) {
        await this.#change('stop_run', id, options, [String(randomBytes(6).readUIntBE(0, 6))],
                           ACTIONS['stop-run'].doneIn);
    }

    // Lets a stopped schedule go on, without an extra run.
    async resumeTask(id, options = {}) {
        await this.#change('resume_task', id, options, [String(randomBytes(6).readUIntBE(0, 6))],
                           ACTIONS['resume'].doneIn);
    }

    // Deletes a task that is QUEUED or has ended.
    async deleteTask(id, options = {}) {
        await this.#change('delete_task', id, options, [],
                           ACTIONS['delete'].doneIn);
    }

    // Lets a disabled task run.
    async enableTask(id, options = {}) {
        await this.#change('enable_task', id, options, [String(randomBytes(6).readUIntBE(0, 6))],
                           ACTIONS['enable'].doneIn);
    }

    // Keeps a task from starting until it is enabled.
    async disableTask(id, options = {}) {
        await this.#change('disable_task', id, options, [],
                           ACTIONS['disable'].doneIn);
    }

    // Makes a QUEUED task due now.
    async runNow(id, options = {}) {
        await this.#change('run_now', id, options, [String(randomBytes(6).readUIntBE(0, 6))],
                           ACTIONS['run-now'].doneIn);
    }
    // end generated: actions
}

checksAdd(Client);

// The class as require('stint') has it: if a client cannot be opened, each call tries again and
// fails with the reason. Modules rely on that when they make a client before .env is loaded.
const LazyClient = new Proxy(Client, {
    get: (target, key, self) => key === IS_LAZY || Reflect.get(target, key, self)});

if (checkMode.isOn)
    mute(Client);

module.exports = {Client, LazyClient};
