// SPDX-License-Identifier: MIT
// Makes the frame "failed" of what a handler threw, and the JSON of what it returned.
'use strict';
const {inspect, types} = require('node:util');

const {ChildFailed, StepFailed} = require('../base/errors.js');
const {OWN_FOLDER} = require('../base/files.js');
const {ASKED_RETRIES_MAX, ERROR_BYTES_MAX, LARGE_BYTES_MAX,
       OUTPUT_BYTES_MAX} = require('../base/generated.js');
const {TooLarge, isCircular, jsonWrite} = require('../base/json.js');
const {CAUSES_MAX, cut, isError, SECRET, storedOf} = require('../base/stored_error.js');

const ADVICE = Symbol.for('stint.retry'); // see base/errors.js

const ERRORS_MAX = 5; // of an AggregateError
const CHAIN_MAX = 20; // Causes may form a cycle.

const finals = new WeakSet(), unruns = new WeakSet();

/** Returns why no try follows a Retry, or '' if one does.
 * @param {number} attempt @param {boolean} isLast no try follows any other error
 * @param {boolean} hasRetries retry_failed is given */
function whyNoTry(attempt, isLast, hasRetries) {
    if (isLast && hasRetries)
        return 'retry_failed leaves no try for this Retry';
    return isLast && attempt > ASKED_RETRIES_MAX
        ? `without retry_failed, Retry retries at most ${ASKED_RETRIES_MAX} times` : '';
}

/** Says that another try would end in the same error.
 * @template {Error} E @param {E} err @returns {E} */
function markFinal(err) {
    finals.add(err);
    return err;
}

/** Says that an error is the worker's, so that the task goes back.
 * @param {Error} err */
function markUnrun(err) {
    unruns.add(err);
    return err;
}

/** Is the error marked, or none of those that the function wants to retry?
 * @param {any} thrown @param {Function[]} [retryOn] classes and predicates */
function isFinal(thrown, retryOn) {
    const fits = (one) => {
        try {
            return one === Error || one.prototype instanceof Error ? thrown instanceof one
                                                                   : one(thrown);
        } catch { // when in doubt, the task keeps its tries
            return true;
        }
    };
    return finals.has(thrown) || thrown instanceof StepFailed || // each replay throws it
        (retryOn !== undefined && !retryOn.some(fits));
}

/** Tells whether a workflow that ends so has its undos run: the error or a cause is a StepFailed or a
 * NoRetry. Any other error may be a bug, also one that Stint throws in a replay.
 * @param {any} thrown @param {unknown} [retried] the error of a step that will be tried again */
function givesUp(thrown, retried) {
    const isOne = (err) => err instanceof StepFailed || err?.[ADVICE] === 'never';
    const areAll = (err, test) => err instanceof AggregateError && err.errors.length > 0 &&
        err.errors.every((one) => test(one) || areAll(one, test));
    const does = (err) => {
        for (let n = 0; n < CHAIN_MAX && err && err !== retried; n++, err = err.cause) {
            if (isOne(err) || areAll(err, isOne))
                return true;
            if (err[ADVICE] !== undefined) // a Retry
                break;
        }
        return false;
    };
    try {
        return does(thrown) || (thrown !== retried && areAll(thrown, does));
    } catch { // a getter of the error threw
        return false;
    }
}

// To capture and format a stack takes longer than all else that a failed run does.
function errorWithoutStack() {
    const {stackTraceLimit} = Error;
    Reflect.set(Error, 'stackTraceLimit', undefined); // Error may be frozen.
    const err = new Error();
    Reflect.set(Error, 'stackTraceLimit', stackTraceLimit);
    return err;
}

/** Returns a copy to print. That of an error lacks nested objects, because those of a client for
 * HTTP or a database hold credentials.
 * @param {any} thrown @param {number} nCauses @returns {unknown} */
function shown(thrown, nCauses = CAUSES_MAX) {
    const isFlat = (v) => Object(v) !== v || types.isDate(v);
    const isPlain = (v) => isFlat(v) || (Array.isArray(v) && v.every(isFlat));
    if (isPlain(thrown) || typeof thrown === 'function')
        return thrown;
    const copy = isError(thrown) ? errorWithoutStack() : {};
    const put = (name, value, enumerable = false) =>
        Object.defineProperty(copy, name, {value, enumerable, configurable: true});
    for (const name of Object.keys(thrown).filter((one) => !SECRET.test(one))) {
        const {value} = Object.getOwnPropertyDescriptor(thrown, name);
        if (isPlain(value) || (!isError(thrown) && nCauses > 0)) // it may wrap the message
            put(name, shown(value, 0), true);
    }
    for (const name of ['stack', 'name', 'message'].filter((one) => one in thrown))
        put(name, isFlat(thrown[name]) ? thrown[name] : '', !isError(thrown));
    if (!isError(thrown))
        return copy;
    if (nCauses > 0 && thrown.cause !== undefined)
        put('cause', shown(thrown.cause, nCauses - 1));
    if (nCauses > 0 && Array.isArray(thrown.errors) && thrown.errors.every(isError))
        put('errors', thrown.errors.slice(0, ERRORS_MAX).map((one) => shown(one, nCauses - 1)));
    return Object.setPrototypeOf(copy, Object.getPrototypeOf(thrown));
}

function errorText(thrown) {
    if (thrown?.[ADVICE] !== undefined || thrown instanceof StepFailed)
        return thrown.message;
    if (isError(thrown))
        return thrown.message ? `${thrown.name}: ${thrown.message}`
                              : String(thrown.name);
    return typeof thrown === 'string' && thrown !== '' ? thrown
        : `thrown: ${inspect(shown(thrown), {depth: 1, breakLength: Infinity})}`;
}

// Returns the stack with the causes and the plain fields of the error, without the frames of
// this package and of Node.js.
function traceback(thrown) {
    const text = inspect(shown(thrown), {depth: CAUSES_MAX + 1, maxArrayLength: 20,
                                         maxStringLength: 10000, customInspect: false});
    const isHidden = (line) => (OWN_FOLDER !== null && line.includes(OWN_FOLDER)) ||
        /node:(internal\/|async_hooks)/.test(line);
    // The brace before the members of an error stands behind its last frame.
    return text.replace(/\n +at .*?(?=( \{)?$)/gm, (line) => isHidden(line) ? '' : line);
}

// Returns the frame without its run. `whyLast` says why no try would follow a Retry, if none would.
function failureFrame(thrown, whyLast = '') {
    const frame = {type: 'failed'};
    try {
        frame.error = cut(errorText(thrown), ERROR_BYTES_MAX);
        if (thrown?.[ADVICE] !== undefined) {
            frame.retry = thrown[ADVICE];
            if (frame.retry !== 'never' && typeof thrown.limit === 'string')
                [frame.limit, whyLast] = [thrown.limit, ''];
            if (frame.retry === 'never' && thrown.constructor.name !== 'NoRetry')
                frame.error_class = cut(String(thrown.constructor.name), ERROR_BYTES_MAX);
            if (whyLast && frame.retry !== 'never')
                frame.error = cut(`${whyLast}: ${frame.error}`, ERROR_BYTES_MAX);
        } else if (isError(thrown)) {
            frame.traceback = cut(traceback(thrown), OUTPUT_BYTES_MAX);
            frame.error_class = thrown instanceof StepFailed && thrown.errorClass ||
                cut(String(thrown.constructor?.name || thrown.name), ERROR_BYTES_MAX);
            if (unruns.has(thrown))
                frame.unrun = true;
            if (thrown instanceof StepFailed && !(thrown instanceof ChildFailed) &&
                thrown.status === 'TIMEOUT')
                frame.timeout = true;
        }
    } catch (err) { // a getter of the error threw
        frame.error = `an error that cannot be shown: ${err?.name}`;
    }
    return frame;
}

/** Returns the copy of a child's error that its workflow gets, or undefined.
 * @param {unknown} thrown */
function childCause(thrown) {
    const cause = thrown instanceof StepFailed ? thrown.cause : thrown;
    return cause === undefined ? undefined : storedOf(cause);
}

// ---- Results ----------------------------------------------------------------
// Writes what a handler or a step has returned.

/** Returns the JSON, or undefined. What JSON drops fails no run: the work is done, and
 * many functions return a value by accident. Errors are final: another try would repeat the work.
 * @param {unknown} value @param {(loss: string) => void} warn gets what follows "it" */
function resultText(value, warn) {
    const remedy = '. Keep it in your own storage, and return a reference to it';
    let text, loss;
    if (isError(value))
        loss = `is an error (${value}). To fail the run, throw it`;
    try {
        text = jsonWrite(value, (found) => { loss ??= found; });
        if (text === undefined && value !== undefined)
            loss = `is a ${typeof value}`;
    } catch (err) {
        if (isFinal(err)) // The stand-in for the value of a step has a sentence of its own.
            throw err;
        if (err instanceof TooLarge)
            throw markFinal(new RangeError(`the result has more than ${LARGE_BYTES_MAX} bytes${remedy}`));
        if (!isCircular(value))
            throw markFinal(new TypeError(`the result ${err.message}`, {cause: err}));
        loss = 'refers to itself, as a timer or a connection does';
    }
    const bytes = Buffer.byteLength(text ?? '');
    if (bytes > LARGE_BYTES_MAX)
        throw markFinal(new RangeError(`the result has ${bytes} bytes, more than ${
            LARGE_BYTES_MAX}${remedy}`));
    if (loss !== undefined)
        warn(loss);
    return text;
}

module.exports = {childCause, failureFrame, givesUp, isFinal, markFinal, markUnrun, resultText,
                  whyNoTry, traceback};
