// SPDX-License-Identifier: MIT
// A run in the hands of testing(). It gets the frame that a worker would send,
// and its frames become commands of testing/lua/worker.lua.
'use strict';
const {CAUSE_BYTES_MAX, OUTPUT_BYTES_MAX, TEN_YEARS_S} = require('../base/generated.js');
const {idTime, limitStored} = require('../base/ids.js');
const {jsonRead, jsonWrite} = require('../base/json.js');
const {timeWrite} = require('../base/time.js');
const {warnOnce} = require('../base/warn.js');
const {isLarge} = require('../control/large_values.js');
const {objectRead, stateRead, stepRead} = require('../control/status.js');
const {registry} = require('../functions/registry.js');
const {keysLoad, seal} = require('../queueing/encryption.js');
const {answerFrame} = require('../worker/invoke.js');
const {Run} = require('../worker/run.js');
const {siblingsWatch} = require('../worker/sibling_promises.js');
const {allsWatch} = require('../workflows/branches/failed_alls.js');
const {racesWatch} = require('../workflows/branches/racing_waits.js');
const {warn} = require('../workflows/warn.js');
const {Pieces} = require('./fake_pieces.js');

const TIMEOUT_ADVICE = ': to allow more, give the function or the task a timeout';
const STATUSES = {done: 'COMPLETED', failed: 'FAILED', again: 'CONTINUED',
                  timeout: 'TIMEOUT', stopped: 'STOPPED'};
const REPLAYED_STEPS_MAX = 100; // Each replay reads all steps before it.

class Held {
    #call;
    #name;
    #pieces;
    #output = '';
    #isOver = false;
    #replays;
    #mustLeave = false; // for a replay
    #hasDefaultTimeout;
    #hasRetry = false; // A step waits for one.
    #payload; // as it was queued
    #deadline;
    #timeout; // of what is due last, in seconds
    hasLeft = false; // It has ended only to be replayed.
    farMs = 0; // the latest time that its sleeps and waits have named

    /** @param {import('./fake_redis.js').Call} call @param {string[]} taken
     * @param {boolean} steps @param {boolean} replays */
    constructor(call, taken, steps, replays) {
        const [name, group, id, record, fn, text, state, signal] = taken;
        siblingsWatch();
        racesWatch();
        allsWatch();
        this.#call = call;
        this.#name = name;
        this.#pieces = new Pieces(call, name, id);
        this.#replays = replays;
        const {fence, next, start, rules} = stateRead(record);
        const {failed = 0, past = 0, retry = 0, run = 0, begin = next} = rules;
        const timeout = objectRead(text, fn).timeout ?? registry.tasks.get(fn)?.settings.timeout;
        this.#hasDefaultTimeout = timeout === undefined;
        const task = {
            args: [], vars: {}, task_name: fn, timeout: timeout ?? 60, ...objectRead(text, fn),
            function: fn, id, group_name: group, fence: Number(fence),
            attempt: failed - past + 1, is_last_attempt: retry !== -1 && failed - past >= retry,
            run_id: `${id}@${fence}`, times_run: run,
            times_failed: failed, start_time: timeWrite(begin)};
        if ('retry' in rules)
            task.retry_failed = retry;
        if (Math.floor(rules.level ?? 0) !== 0)
            task.priority = Math.floor(rules.level);
        if (rules.planned || rules.cron || 'repeats' in rules)
            task.scheduled_time = timeWrite(rules.planned ?? next);
        if (idTime(id) === 0)
            task.queued_time = timeWrite(rules.queued ?? begin);
        if (rules.gen || rules.steps || rules.unsched)
            task.workflow = {generation: rules.gen ?? 0, steps: rules.steps ?? 0};
        if (rules.unsched)
            task.workflow.unscheduled = true;
        if ('ending' in rules)
            task.workflow.undoing = true;
        if (task.depends_on)
            task.parents = this.#parents(task.depends_on);
        if (state || signal)
            task.step = {...objectRead(state), ...objectRead(signal)};
        this.#payload = objectRead(text, fn);
        [this.#timeout, this.#deadline] = [task.timeout, start + task.timeout * 1000];
        this.run = new Run(
            {run: task.run_id, task, steps, workflows: steps, step_clock: steps, emits: steps, sessions: steps,
             check: replays, timeout: task.timeout, deadline: this.#deadline},
            (_, frame) => this.#hear(typeof frame === 'string' ? jsonRead(frame) : frame),
            (run, value) => this.end(jsonRead(answerFrame(run, value))));
        // The run would move its deadline by the real clock.
        Object.defineProperty(this.run, 'deadline', {get: () => this.#deadline, set() {}});
    }

    /** @param {string[]} names */
    #parents(names) {
        const parents = [];
        for (const name of names) {
            const [status, payload] = this.#call('PARENT', this.#name, name);
            if (payload === null)
                return `there is no result of ${name}: it is ${status}`;
            const {result = null, large_result: large} = objectRead(payload);
            parents.push([name, {status, result: large ? this.#pieces.get('', '', name) : result}]);
        }
        return Object.fromEntries(parents);
    }

    /** Writes each member by itself, since it may have the greatest depth.
     * @param {object} members */
    #encode(members) {
        const text = `{${Object.entries(members).map(([name, value]) =>
            `"${name}":${jsonWrite(value ?? null)}`).join(',')}}`;
        const keys = keysLoad();
        return keys ? `{"sealed":"${seal(keys, '', this.run.id, text)}"}` : text;
    }

    /** Stores the result in pieces, and returns its reference.
     * @param {string} place @param {Record<string, any>} members */
    #encodeLarge(place, {result, ...rest}) {
        const text = Array.isArray(result) ? `[${result.map((one) => jsonWrite(one)).join(',')}]` : jsonWrite(result);
        return this.#pieces.put(place, text, (large) => this.#encode({...rest, large_result: large}));
    }

    /** @param {string} text */
    #log(text) {
        const all = this.#output + text;
        this.#output = Buffer.from(this.#payload.sync_output ? all.split('!clear!').at(-1) : all)
            .subarray(-OUTPUT_BYTES_MAX).toString();
    }

    /** Moves the timeout of the run.
     * @param {Record<string, any>} asked */
    #tick({op, name = '', detail = '', timeout_ms: own = Math.ceil(this.run.timeout * 1000)}) {
        if (op === 'complete' && parseInt(detail, 10) > this.#timeout * 1000)
            warn(this.run, `step ${name} has taken longer than its timeout, but real time does not ` +
                'count in a test. To test a timeout, let the step call t.skip().');
        const [deadline, ms] = this.#call('TICK', this.#name, op, name, detail, own);
        [this.#timeout, this.#deadline] = [ms / 1000, deadline];
    }

    /** Returns the JSON of the task with other arguments.
     * @param {{args: unknown[], vars: object}} given */
    #payloadWith(given) {
        const {run} = this, keys = keysLoad();
        const rest = Object.entries(this.#payload)
            .filter(([key]) => !['args', 'vars', 'context', 'sealed'].includes(key));
        const own = Object.fromEntries(Object.entries({...given, context: run.context})
            .filter(([, value]) => Object.keys(value).length > 0));
        return jsonWrite({...keys ? {sealed: seal(keys, run.function, run.id, jsonWrite(own))} : own,
                          ...Object.fromEntries(rest)});
    }

    /** Returns the members of the frame "stepped".
     * @param {Record<string, any>} asked */
    #step({op, name = '', detail, value, large, children = []}) {
        const endMs = (op === 'sleep' || op === 'signal') && /^\d/.test(detail)
            ? parseInt(detail, 10) : 0;
        this.farMs = Math.max(this.farMs, endMs);
        if (endMs > 0 && endMs > this.#call('CLOCK') + TEN_YEARS_S * 1000)
            warnOnce("a workflow waits for a time that is more than ten years after the test's " +
                     'clock. If it reads the real clock, use testing({now: new Date()})');
        let reply;
        try {
            if (op === 'value')
                return {result: this.#pieces.get(name, detail)};
            if (op === 'session')
                return objectRead(this.#call('SESSION', this.#name, name));
            const text = large ? this.#encodeLarge(name, value) : value ? this.#encode(value) : '';
            reply = this.#call('STEP', this.#name, op, name, detail, text, ...children);
            if (large)
                reply[3] ||= text;
        } catch (err) {
            return {code: err.message.split(' ', 1)[0], error: err.message.replace(/^\S+ /, '')};
        }
        if (op !== 'load' && reply[6] === 'LEAVE')
            Run.leave(this.run);
        const read = (at) => stepRead(reply.slice(at, at + 3));
        return op !== 'load' ? {step: read(2), caller: reply[5]}
            : {steps: Array.from({length: reply.length / 3 - 1}, (_, i) => read(3 + 3 * i)),
               next: reply[2] || undefined};
    }

    /** Acts as a shutdown does, if the handler is about to get the outcome of a new step.
     * @param {Record<string, any>} step */
    #leaveAfter({status, index, kind}) {
        this.#hasRetry ||= status === 'RETRYING';
        if (['COMPLETED', 'FAILED'].includes(status) && index < REPLAYED_STEPS_MAX && kind !== 'part') {
            this.#mustLeave = true;
            Run.leave(this.run);
        }
    }

    /** Tells whether the run would end the workflow or its round, although no replay has followed its
     * last step.
     * @param {Record<string, any>} frame */
    #isDueForReplay(frame) {
        return this.#mustLeave && !this.#hasRetry && (frame.type !== 'again' || 'start_over' in frame);
    }

    /** Does what worker/run/step_rules.c does, and answers a frame "take".
     * @param {Record<string, any>} frame */
    #slots({op, n, name, limits = [], costs: cost, spent, hold}) {
        const rules = [...limits.map((one) => `limit=${limitStored(one)}`),
                       ...Object.entries({cost, spent, hold}).flatMap(([kind, all]) => Object.entries(all ?? {})
                           .map(([limit, number]) => `${kind}=${limitStored(limit)}:${number}`))];
        let answer;
        try {
            answer = {verdict: this.#call('SLOTS', this.#name, op, name, rules.join(' '))};
        } catch (err) {
            const [, code, error] = /^(\S*) ?(.*)$/s.exec(err.message);
            answer = {code, error};
        }
        if (op === 'take')
            Run.stepped(this.run, {n, ...answer});
    }

    /** @param {Record<string, any>} frame */
    #hear(frame) {
        const {type, text = '', percent = null, state} = frame;
        if (type === 'step') {
            this.#tick(frame);
            if (frame.op === 'take' || frame.op === 'give') {
                this.#slots(frame);
            } else if (!['begin', 'begin_call', 'abandon'].includes(frame.op)) {
                const answer = this.#step(frame);
                if (this.#replays && answer.step !== undefined)
                    this.#leaveAfter(answer.step);
                Run.stepped(this.run, {n: frame.n, ...answer});
            }
            if (this.#call('CLOCK') >= this.#deadline) // Only late steps are left.
                this.check();
        } else if (type === 'output') {
            this.#log(text);
        } else if (type === 'store') {
            this.#call('STORE', this.#name, frame.name, frame.value === null ? '' : this.#encode({result: frame.value}));
        } else if (type === 'spend') {
            if (this.#call('SPEND', this.#name, limitStored(frame.limit), frame.cost))
                warn(this.run, `spend names ${frame.limit}, which is no limit of the run, and so counts nothing.`);
        } else if (type === 'emit') {
            this.#call('EMIT', this.#name, this.#encode({value: frame.value}), frame.step ?? '',
                       Number(frame.new ?? 0));
        } else if (type === 'progress') {
            this.#call('PROGRESS', this.#name, this.#encode({progress: {percent, text}}));
        } else {
            this.#call('SAVE', this.#name, this.#encode({state, saver: frame.step}));
            Promise.resolve().then(() => Run.saved(this.run, Infinity, true));
        }
    }

    // Cancels the run if its time is up, or somebody has stopped it.
    check() {
        if (this.#isOver || this.run.isCancelled)
            return;
        if (this.#call('STOPPING', this.#name))
            Run.stopEarly(this.run);
        else if (this.#call('CLOCK') >= this.run.deadline)
            Run.cancel(this.run, 'timeout');
    }

    /** Reports the last frame of the run, once.
     * @param {Record<string, any>} frame */
    end(frame) {
        if (this.#isOver)
            return;
        frame = Run.sessions(this.run)?.end(frame) ?? frame;
        this.#isOver = true;
        Run.close(this.run);
        this.#log(frame.traceback ?? '');
        if (this.#isDueForReplay(frame))
            frame = {type: 'again', left: true};
        this.hasLeft = this.#mustLeave && 'left' in frame;
        const reason = this.run.signal.reason?.reason;
        if (frame.gives_up)
            frame = {...frame, retry: 'final'};
        if (reason !== undefined)
            frame = {type: reason, error: reason === 'stopped' ? reason
                : `timeout after ${this.#timeout} s`};
        else if (frame.timeout)
            frame = {type: 'timeout', error: frame.error, retry: frame.retry ?? 'never'};
        else if ('after' in frame && !(typeof frame.after === 'number' && frame.after >= 0))
            frame = {type: 'failed', error: 'again: after must be a number of seconds'};
        let payload;
        try {
            if (frame.type === 'done' && isLarge(jsonWrite(frame.result ?? null))) {
                payload = this.#encodeLarge('', {result: frame.result, output: this.#output || null});
                frame = {type: 'done', after: 'large'};
            }
        } catch (err) {
            frame = {type: 'failed', retry: 'never', error: err.message.replace(/^\S+ /, '')};
        }
        const {type, result, retry, after, signal, state, patch, start_over: given} = frame;
        const error = reason === 'timeout' && this.#hasDefaultTimeout && !Run.isWorkflow(this.run)
            ? frame.error + TIMEOUT_ADVICE : frame.error;
        const cause = Buffer.byteLength(frame.cause ?? '') <= CAUSE_BYTES_MAX ? frame.cause : undefined;
        this.#call('END', this.#name, STATUSES[type],
                   payload ?? this.#encode({result, cause, error, output: this.#output || null,
                                            ...frame.error_class && {error_class: frame.error_class}}),
                   error ?? '', patch ?? retry ?? after ?? '',
                   given ? 'over' : patch !== undefined ? 'patch'
                   : frame.left ? 'next' : frame.workflow ? 'flow' : signal ? 'signal' : '',
                   type === 'timeout' ? this.#encode({error: frame.error, timeout: true})
                   : given ? this.#payloadWith(given)
                   : state === undefined ? '' : this.#encode({state}),
                   frame.limit ? limitStored(frame.limit) : '');
    }
}

module.exports = {Held};
