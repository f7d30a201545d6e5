// SPDX-License-Identifier: MIT
// Errors of handlers and of the client.
'use strict';
const {memory} = require('./active_test.js');
const {dateRead, inSeconds, instantMs} = require('./time.js');

// When to try again. Unlike a class, all copies of the package share this key.
const ADVICE = Symbol.for('stint.retry');

/** Returns the seconds for either form of the header Retry-After, or NaN.
 * @param {string} text */
function retryAfterRead(text) {
    if (/^\d+(\.\d+)?$/.test(text))
        return Number(text);
    // Date.parse takes almost any text. A date of HTTP is in GMT, also in the form that names no zone.
    const isDate = /^[A-Z][a-z]+,? .* \d\d:\d\d:\d\d /.test(text);
    return isDate ? Math.max(0, Date.parse(text.replace(/:\d\d \d{4}$/, '$& GMT')) - Date.now()) / 1000 : NaN;
}

/** Returns the seconds for a span, a time or the header Retry-After.
 * @param {any} given */
function afterRead(given) {
    const after = inSeconds(typeof given === 'string' ? given.trim() : given);
    const atMs = typeof after === 'string' ? dateRead(after, true) : instantMs(after);
    if (atMs === null)
        return typeof after === 'string' ? retryAfterRead(after) : typeof after === 'number' ? after : NaN;
    return Math.max(0, atMs - (memory.active?.nowMs() ?? Date.now())) / 1000;
}

// Fails the run and sets when the next try starts: `after` a span, at a time, or
// at once. It adds no tries.
class Retry extends Error {
    name = 'Retry';

    constructor(first = {}, second = {}) {
        const options = typeof first === 'string' ? second : first;
        const {after: given, limit, reason = typeof first === 'string' ? first : undefined, cause, ...rest} = options;
        if (typeof options !== 'object' || options instanceof Date || Object.keys(rest).length > 0
            || options === first && Object.keys(second).length > 0)
            throw new TypeError('Retry: pass the options after, limit, reason and cause as an object');
        const after = afterRead(given ?? 0);
        super(reason ?? (after > 0 ? `to be tried again in ${after} s`
                                   : 'to be tried again'), {cause});
        if (!(after >= 0) || after === Infinity)
            throw new RangeError('Retry: after must be a number of seconds >= 0, ' +
                                 'a span such as 5h, a time, or the header Retry-After');
        if (limit !== undefined && !(typeof limit === 'string' && /^[\w.-]+(\/.+)?$/s.test(limit)))
            throw new RangeError('Retry: limit must be NAME or NAME/KEY');
        this.after = after;
        if (limit !== undefined)
            this.limit = limit;
    }

    get [ADVICE]() {
        return this.after > 0 ? this.after : 'now';
    }
}

// Fails the run without another try.
class NoRetry extends Error {
    name = 'NoRetry';

    constructor(reason = 'not to be tried again', options) {
        super(reason, options);
    }

    get [ADVICE]() {
        return 'never';
    }
}

// The reason of a run's signal: timeout, stopped, shutdown; others may come.
class Cancelled extends Error {
    name = 'Cancelled';

    constructor(reason) {
        super(`the run is cancelled: ${reason}`);
        this.reason = reason;
    }
}

// A call of the client failed. `code` is one word, such as INVALID, EXISTS,
// NOTFOUND, STATE, UNREACHABLE, UNKNOWN or TIMEOUT.
class StintError extends Error {
    name = 'StintError';

    constructor(code, text, options) {
        super(text, options);
        this.code = code;
    }
}

// A task is wrong and was not queued. `errors` has a text for each wrong
// option, `index` is the task's place in the list.
class Refused extends StintError {
    name = 'Refused';

    constructor(code, errors, index = 0, id = null) {
        const all = Object.entries(errors);
        const first = all.length > 0 ? `${all[0][0]}: ${all[0][1]}` : code;
        super(code, all.length > 1
            ? `${all.length} options are wrong; ${first}` : first);
        this.errors = errors;
        this.index = index;
        this.id = id;
    }
}

// A task ended without completing. A run's output ends with its stack.
class TaskFailed extends StintError {
    name = 'TaskFailed';

    constructor(task) {
        const error = task.error || task.reason;
        super('FAILED', `task ${task.id} (${task.function}) is ${task.status}${
            error ? `: ${error}` : ''}`);
        this.id = task.id;
        this.status = task.status;
        this.error = error;
        this.traceback = task.output ?? '';
    }
}

// A step of a workflow has thrown, timed out or crashed, and has no retry left.
class StepFailed extends StintError {
    name = 'StepFailed';

    constructor(step, error, errorClass, options) {
        super('FAILED', `step ${step} failed: ${error}`, options);
        this.step = step;
        this.error = error;
        this.errorClass = errorClass ?? null;
        this.errorClasses = options?.errorClasses ?? (errorClass ? [errorClass] : []);
        this.status = options?.status ?? 'FAILED';
    }
}

// A task of run.call or run.map has not completed.
class ChildFailed extends StepFailed {
    name = 'ChildFailed';

    constructor(step, failures, results, options) {
        super(step, ChildFailed.summary(failures, results.length), failures[0].error_class, options);
        this.id = failures[0].id;
        this.status = failures[0].status;
        this.error = failures[0].error;
        // They may be long, and stay out of a traceback.
        Object.defineProperties(this, {failures: {value: failures}, results: {value: results}});
    }

    static summary(failures, n) {
        const [{id, status, error}] = failures;
        return `${n > 1 ? `${failures.length} of ${n} tasks did not complete; ` : ''}task ${
            id} is ${status}: ${error}`;
    }
}

// When a wait times out, this member of its error names the first task that has not ended.
const FIRST_OPEN = Symbol('first open');

/** @param {string} id @param {string} text */
const waitTimeout = (id, text) => Object.defineProperty(new StintError('TIMEOUT', text), FIRST_OPEN, {value: id});

module.exports = {Cancelled, ChildFailed, FIRST_OPEN, NoRetry, Refused, Retry, StepFailed, StintError,
                  TaskFailed, waitTimeout};

// One copy of the package may run the tasks of another, whose `instanceof` must still hold. So all
// copies use the classes of the first.
Object.assign(module.exports, globalThis[Symbol.for('stint.errors.1')] ??= module.exports);
