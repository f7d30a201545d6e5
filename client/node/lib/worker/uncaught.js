// SPDX-License-Identifier: MIT
// Decides whose an error is that nobody has caught. It is the error of the run in whose
// context it comes, unless it comes from a callback that may serve any run. A run that has its
// process to itself also answers for its intervals, and for the connections used during it.
// An error that no run explains disturbs the process. A step answers only for its exceptions while
// it is at work. Its other errors fail the run once the step is stored, so that no retry repeats it.
// If the step fails, the workflow gets that failure instead. A rejection that would end the task
// becomes the last failure of its step, so that the workflow can undo its work.
'use strict';
const {StepFailed} = require('../base/errors.js');
const {registry} = require('../functions/registry.js');
const {current} = require('../runs/current.js');
const {failureFrame, isFinal} = require('../runs/outcome.js');
const {sharedCaller} = require('../runs/shared_callbacks.js');
const {inside} = require('../workflows/steps/current.js');
const {rejectionNote} = require('../workflows/branches/cut_off_steps.js');
const {warn} = require('../workflows/warn.js');
const {uncaughtLog} = require('./protocol.js');

/** @typedef {import('./protocol.js').Child} Child */

/** Returns the run that explains the error, if there is one. It may have ended.
 * @param {Child[]} children */
function ownerFind(children) {
    const run = current.storage.getStore(), shared = sharedCaller();
    if (shared === undefined)
        return run;
    const busy = children.filter((child) => !child.isIdle);
    const only = busy.length === 1 ? busy[0].onlyRun : undefined;
    return shared.isUsedLately || only === run ? only : undefined;
}

/** A step that completes gives the task all its retries again.
 * @param {import('./run.js').Run} run @param {unknown} err */
function wouldEndTask(run, err) {
    const {retry} = failureFrame(err);
    return !run.task.retry_failed || retry === 'never' ||
        (retry === undefined && isFinal(err, registry.tasks.get(run.function)?.retryOn));
}

/** Fails the run whose error it is, and else logs the error. Returns whether a run fails. The
 * caller must still be in the context of the error.
 * @param {Child[]} children all of this process
 * @param {unknown} err @param {boolean} isRejection */
function uncaughtJudge(children, err, isRejection) {
    const run = ownerFind(children), isShared = sharedCaller() !== undefined;
    const step = isShared ? undefined : inside.getStore();
    const isStray = step?.rules !== undefined && step.flow.run === run &&
        (step.hasEnded || isRejection);
    const judge = () => {
        const hasFailed = isStray && !step.hasCompleted;
        if (isStray && !hasFailed)
            warn(run, `step ${step.name} has completed, but something that it has started has ` +
                'failed. No retry repeats that, and no catch gets it. Is an await missing?');
        const isBlamed = !hasFailed &&
            children.some((child) => child.blame(run, err, isStray || (isRejection && !isShared)));
        if (!isBlamed)
            uncaughtLog(err, hasFailed ? `it comes from step ${step.name} of task ${run.id}, which has failed`
                : run !== undefined
                    ? `no task fails for this error: it comes from task ${run.id}, which has ended`
                : isShared ? 'it may come from any run, so it disturbs this process'
                           : 'it comes from outside all runs, and disturbs this process');
        return isBlamed;
    };
    if (isRejection && run !== undefined && err instanceof StepFailed)
        warn(run, `step ${err.step} has failed within a promise that nothing awaits yet, so no later ` +
            'catch gets it. Await your async functions at once, or together with Promise.allSettled.');
    children.forEach((child) => child.errorNote(err, run !== undefined, isStray ? run : undefined));
    if (!isStray || step.hasEnded)
        return judge();
    step.onEnd ??= judge;
    if (wouldEndTask(run, err))
        step.stray ??= {error: err};
    // A step that never ends keeps what it has taken, such as the slot of a limiter.
    rejectionNote(step, err, () => children.forEach((child) =>
        child.send({type: 'retire', reason: 'a rejection has cut off a step'})));
    uncaughtLog(err, `it comes from step ${step.name} of task ${run.id}, which ends first`);
    return false;
}

/** A listener for unhandledRejection, such as Sentry's, keeps a rejection from failing a run.
 * But the rejection may have cut off a callback that runs wait for.
 * @param {Iterable<Child>} children all of this process, now and later */
function handledWatch(children) {
    process.emit = new Proxy(process.emit, {apply(emit, self, args) {
        const isHandled = Reflect.apply(emit, self, args);
        if (isHandled && args[0] === 'unhandledRejection')
            for (const child of children)
                child.errorNote(args[1], sharedCaller() === undefined);
        return isHandled;
    }});
}

module.exports = {handledWatch, uncaughtJudge};
