// SPDX-License-Identifier: MIT
// Calls the handler of a run within its span and the hooks, and makes the run's
// last frame. Workers and testing() share this.
'use strict';
const {AsyncLocalStorage} = require('node:async_hooks');

const {checkMode} = require('../base/check_mode.js');
const {Cancelled} = require('../base/errors.js');
const {lostWrite} = require('../base/json.js');
const {isError} = require('../base/stored_error.js');
const {registry} = require('../functions/registry.js');
const {argsRead, Mismatch, travelled} = require('../functions/typed_values.js');
const {declaredWrite, refusedLoss, resultStored} = require('../runs/held_objects.js');
const {hooksAround} = require('../runs/hooks.js');
const {childCause, failureFrame, isFinal, markFinal, whyNoTry,
       resultText} = require('../runs/outcome.js');
const {isTracing, traceRun} = require('../runs/tracing.js');
const {handlerNote} = require('../workflows/branches/outside_awaits.js');
const {CHECKS_AGAIN, changeWarn} = require('../workflows/values/step_values.js');
const {Run} = require('./run.js');

/** @typedef {import('../tasks/settings.js').Definition} Definition */

/** The run whose handler the calling code belongs to, if the run has hooks around it.
 * @type {AsyncLocalStorage<Run>} */
const handled = new AsyncLocalStorage();

/** Returns `body` as the hooks get it. Only the code within it may begin steps.
 * @param {Run} run @param {() => Promise<unknown>} body */
function forHooks(run, body) {
    let isInside = false;
    Run.guardSteps(run, () => !isInside && handled.getStore() !== run);
    return () => {
        isInside = true;
        return handled.run(run, body).catch((err) => {
            Run.failureNote(run, failureOf(run, err).retry === 'never');
            throw err;
        }).finally(() => { isInside = false; });
    };
}

/** Another try would do the same again, and then fail in the same way.
 * @param {unknown} err @returns {never} */
function mismatchThrow(err, advice = '') {
    throw err instanceof Mismatch ? markFinal(new TypeError(err.message + advice)) : err;
}

/** Returns the text of the frame "done", without its run.
 * @param {Run} run @param {unknown} value */
function doneFrame(run, value) {
    let whole, loss;
    try {
        whole = resultText(resultStored(value), (found) => { loss = found; });
    } catch (err) { // A workflow may return the value of a step by accident, too.
        loss = refusedLoss(err);
        if (loss === undefined)
            throw err;
    }
    const text = loss === undefined ? whole : lostWrite(loss);
    if (loss === undefined && run.task.caller)
        changeWarn(run, value, `the child ${run.function} has returned`, 'result');
    return text === undefined ? '{"type":"done"}' : `{"type":"done","result":${text}}`;
}

/** @param {Definition} definition @param {Run} run @param {unknown} value
 * @returns {string | Promise<string>} */
function resultFrame({result}, run, value) {
    return result === undefined ? doneFrame(run, value)
        : declaredWrite(result, 'the result', value).then((json) => doneFrame(run, json), mismatchThrow);
}

/** @param {Run} run @param {unknown} thrown */
function failureOf(run, thrown) {
    const frame = failureFrame(thrown, whyNoTry(
        run.task.attempt, !Run.isWorkflow(run) && run.task.is_last_attempt, 'retry_failed' in run.task));
    if (frame.retry === undefined && !(run.isCancelled && run.signal.reason instanceof Cancelled) &&
        isFinal(thrown, registry.tasks.get(run.function)?.retryOn))
        frame.retry = 'never';
    if (Run.givesUp(run, thrown))
        Object.assign(frame, {retry: 'never', gives_up: true});
    return frame;
}

/** Returns the text of the frame "failed", without its run.
 * @param {Run} run @param {unknown} thrown */
function failedFrame(run, thrown) {
    const frame = failureOf(run, thrown);
    if (run.task.caller !== undefined)
        frame.cause = JSON.stringify({node: childCause(thrown)});
    return JSON.stringify(frame);
}

/** Returns the text of the frame for a result or an Error, without its run.
 * @param {Run} run @param {any} value */
function answerFrame(run, value) {
    try {
        if (typeof value?.then === 'function')
            throw new TypeError('the answer is a promise: await it');
        if (isError(value))
            throw value;
        const hasSchema = registry.tasks.get(run.function)?.result;
        return doneFrame(run, hasSchema ? travelled(value) : value);
    } catch (err) {
        run.error ??= err;
        return failedFrame(run, err);
    }
}

/** Returns the runs whose arguments fit the schemas, and fails the others.
 * @param {Definition} definition @param {Run[]} runs */
async function runsFitting({schemas}, runs) {
    const fitting = [];
    for (const run of runs) {
        try {
            run.args = await argsRead(schemas, run.args).catch(mismatchThrow);
            fitting.push(run);
        } catch (err) {
            run.answer(err);
        }
    }
    return fitting;
}

/** @param {Definition} definition @param {Run[]} all */
async function answerEach(definition, all) {
    const runs = definition.schemas ? await runsFitting(definition, all) : all;
    const answers = runs.length > 0 ? await definition.handler.call(undefined, [...runs])
                                    : undefined;
    if (answers === undefined)
        return;
    if (!Array.isArray(answers) || answers.length !== runs.length)
        throw new TypeError(`the handler must return nothing or an array of ${
            runs.length} answers`);
    await Promise.all(runs.map((run, i) => Promise.resolve(answers[i]).then(
        (value) => run.answer(value),
        (err) => run.answer(isError(err) ? err : new Error(String(err))))));
}

/** @param {Definition} definition @param {Run} run */
function answerOne({handler, schemas}, run) {
    handlerNote(run);
    if (run.task.workflow?.undoing)
        return Run.undo(run);
    if (schemas)
        return Run.withArgs(
            run, schemas, (args) => handler(run, ...(run.args = args)),
            (err) => mismatchThrow(err, run.task.workflow?.steps > 0 ? `. ${CHECKS_AGAIN}` : ''));
    try {
        return Promise.resolve(handler(run, ...run.args));
    } catch (err) {
        return Promise.reject(err);
    }
}

/** Returns the answer to the frame "check", without its run.
 * @param {{function: string, args: unknown[]}} task */
async function argsCheck(task) {
    const {schemas} = registry.tasks.get(task.function);
    try {
        if (schemas)
            await argsRead(schemas, task.args).catch(mismatchThrow);
        return {type: 'done'};
    } catch (err) {
        return failureFrame(err);
    }
}

/** Returns why this process cannot run it, or undefined.
 * @param {Run} run */
function lackOf(run) {
    const definition = registry.tasks.get(run.function);
    if (definition === undefined)
        return `there is no task ${run.function} here`;
    return run.runs.length > 0 && !definition.collect
        ? `the worker collects tasks of ${run.function}: it needs {collect: true}`
        : undefined;
}

/** Calls the handler of a run that needs nothing around it, and returns its outcome.
 * For other runs it returns undefined, and invoke() has to do them.
 * @param {Run} run @returns {Promise<unknown> | undefined} */
function invokeBare(run) {
    const definition = registry.tasks.get(run.function);
    return definition === undefined || definition.collect || definition.result !== undefined ||
        run.runs.length > 0 || registry.hooks.around.length > 0 || isTracing()
        ? undefined : answerOne(definition, run);
}

/** Returns the text of the last frame of such a run, without the run.
 * @param {Run} run @param {unknown} value that its handler has returned */
function bareFrame(run, value) {
    try {
        return Run.againFrame(run) ?? doneFrame(run, value);
    } catch (err) {
        return failedFrame(run, err);
    }
}

/** Returns the text of the last frame of a run, without the run. It never throws.
 * @param {Run} run
 * @param {(working: Promise<unknown>) => Promise<unknown>} watch may end the
 *     handler's work in another way */
async function invoke(run, watch = (working) => new Promise((resolve, reject) =>
    Run.follow(run, working, resolve, reject))) {
    const lack = lackOf(run);
    if (lack !== undefined)
        return JSON.stringify({type: 'failed', error: lack, unrun: true});
    const definition = registry.tasks.get(run.function);
    const runs = run.runs.length > 0 ? run.runs : [run];
    const frameOf = (value) => Run.againFrame(run) ?? resultFrame(definition, run, value);
    let result, frame;
    const body = async () => {
        result = await watch(definition.collect ? answerEach(definition, runs)
                                                : answerOne(definition, run));
        const made = frameOf(result); // here, so that hooks see what is wrong with it
        frame = typeof made === 'string' ? made : await made;
        return result;
    };
    try {
        const hasHooks = registry.hooks.around.length > 0 && !checkMode.isOn; // Its replays are no runs.
        const inner = hasHooks ? forHooks(run, body) : body;
        const value = await (checkMode.isOn ? body() : traceRun(runs, () => hooksAround(run, inner)));
        if (frame === undefined && run.task.workflow?.undoing) // It must not count as undone.
            throw new Error('a hook has kept the workflow from undoing its work');
        return frame !== undefined && value === result ? frame : await frameOf(value);
    } catch (err) {
        return failedFrame(run, err);
    }
}

// ---- Late rejections --------------------------------------------------------
// Holds the outcome of a handler until Node.js has reported the rejections that the
// handler left unhandled. It does that when no tick or microtask is left. The outcome should
// leave before the next callback of the event loop, which may block. If the process ends
// before the outcome has left, the worker uses its draft (protocol.js).

const HOLD_MS = 10;
// Runs ticks and microtasks, and reports rejections. Node.js has no public way to come
// after these and before the next callback. Without this function, outcomes wait until the
// next handler begins or the loop has turned.
const drain = /** @type {any} */ (process)._tickCallback;

class Outcomes {
    /** @type {(() => void)[]} */
    #held = [];
    #sinceMs = 0;

    /** @param {() => void} release */
    hold(release) {
        const nowMs = performance.now();
        if (nowMs - this.#sinceMs > HOLD_MS)
            this.release();
        if (this.#held.push(release) > 1)
            return;
        this.#sinceMs = nowMs;
        if (drain === undefined)
            setImmediate(() => this.release());
        else
            process.nextTick(() => this.#drain());
    }

    #drain() {
        let hasThrown = true; // a catch would change where the error seems to come from
        try {
            drain();
            hasThrown = false;
        } finally {
            if (hasThrown)
                setImmediate(() => this.release());
        }
        this.release();
    }

    // Call it only when no rejection waits to be reported, or when outcomes have waited long.
    release() {
        if (this.#held.length === 0)
            return;
        for (const release of this.#held.splice(0))
            release();
    }
}

module.exports = {Outcomes, answerFrame, argsCheck, bareFrame, failedFrame, invoke, invokeBare};
