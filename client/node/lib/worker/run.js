// SPDX-License-Identifier: MIT
// The run that a handler gets.
'use strict';
const {setMaxListeners} = require('node:events');

const {Cancelled} = require('../base/errors.js');
const {COST_MAX} = require('../base/generated.js');
const {isLimit} = require('../base/ids.js');
const {textClean} = require('../base/json.js');
const {inSeconds} = require('../base/time.js');
const {stateFrame, valueFrame} = require('../control/state_and_signals.js');
const {argsRead} = require('../functions/typed_values.js');
const {current, DELAY_NOTE} = require('../runs/current.js');
const {CARRIED} = require('../queueing/record.js');
const {parentsGuarded} = require('../runs/held_objects.js');
const {givesUp, markFinal} = require('../runs/outcome.js');
const {endNote, restartNote, timersWatch, workflowNote} = require('../workflows/branches/outside_awaits.js');
const {withHandles} = require('../workflows/steps/blobs.js');
const {inside} = require('../workflows/steps/current.js');
const {spendInStep} = require('../workflows/steps/slots.js');
const {Journal, Trouble} = require('../workflows/journal/journal.js');
const {OVERLAPS} = require('../workflows/branches/racing_waits.js');
const {Replay} = require('../workflows/journal/replay.js');
const {Steps} = require('../workflows/methods.js');
const {undoAll} = require('../workflows/undo.js');
const {ARGUMENTS, Defaults} = require('../workflows/values/stored_defaults.js');
const {Workflow} = require('../workflows/workflow.js');
const {warn} = require('../workflows/warn.js');
const {FIRST_N, RunSessions, SESSIONS} = require('./sessions.js');

const PROGRESS_MS = 100; // people do not read faster
const TEXT_CHARS = 256 * 1024; // of a frame: all escaped, 1.5 MiB

/** Like a result, a state that cannot be stored is not worth another try.
 * @param {object} frame @param {unknown} state */
function stateText(frame, state) {
    try {
        return stateFrame(frame, state);
    } catch (err) {
        throw markFinal(err);
    }
}

/** Never throws, because a report of progress must not fail its task.
 * @param {unknown} percent @param {unknown} text */
function progressFrame(percent, text) {
    const frame = {type: 'progress'};
    const number = typeof percent === 'bigint' ? Number(percent) : percent;
    if (Number.isFinite(number))
        frame.percent = number;
    try {
        if (text != null)
            frame.text = textClean(String(text).slice(0, TEXT_CHARS));
    } catch {
        // An object without a prototype has no string.
    }
    return frame;
}

// send(run, frame) sends a frame about a run, or its text; answer(run, value) its
// end. Nothing is sent once the run is over. clientGet returns the client for the children
// of a workflow, unless that is the default one.
class Run {
    #send;
    #answer;
    /** @type {{value: unknown, isOld: boolean, step?: string} | undefined} once `state` is watched */
    #state;
    /** @type {AbortController | undefined} it is dear, and few handlers ask for it */
    #abort;
    #hasSharedSignal = false; // Code outside the steps has taken it, so any step may use it.
    #progress = null; // to be sent when the timer fires
    #timer = null;
    #isOver = false;
    #attempt;
    #isLast;
    /** @type {number | undefined} when isLastAttempt was last read as true */
    #readLastMs;
    #hasSteps;
    #hasSessions;
    /** @type {RunSessions | undefined} from its first load or store on */
    #sessions;
    #mayEmit;
    #again = null; // the text of that frame
    #saves = []; // of each that waits: its number, and what answers it
    #nSaves = 0;
    /** @type {number | undefined} Redis's clock less ours, if the worker moves the timeout */
    #clockOffsetMs;
    #mustLeave;
    #isStrict;
    /** @type {Replay | undefined} if earlier runs have stored steps */
    #replay;
    /** @type {(() => boolean) | undefined} */
    #isInHook;
    #clientGet;
    /** @type {Steps | undefined} from its first step on */
    #steps;
    /** @type {Defaults | undefined} if its task has schemas */
    #defaults;
    #resolve; // and #reject take the outcome of its handler
    #reject;
    /** @type {import('./output.js').Tap | undefined} while what it prints is diverted */
    #tap;
    /** @type {import('../workflows/warm.js').WarmCopy | undefined} with keep_warm */
    #copy;

    constructor(frame, send, answer, clientGet = undefined) {
        const task = frame.task;
        this.#send = (more, mayWait) => send(this, more, mayWait);
        this.#answer = answer;
        this.id = task.id;
        this.runId = frame.run;
        this.fence = task.fence;
        this.#attempt = task.attempt;
        this.#isLast = task.is_last_attempt ?? false;
        this.scheduledTime = task.scheduled_time ? new Date(task.scheduled_time) : null;
        this.function = task.function;
        this.groupName = task.group_name;
        this.args = task.caller === undefined ? task.args ?? [] : withHandles(task.args ?? [], clientGet);
        this.vars = task.vars ?? {};
        this.context = task.context ?? {};
        if (CARRIED in this.context)
            delete (this.context = {...this.context})[CARRIED];
        this.error = undefined; // what its answer() has failed it with
        this.undoneStatus = this.undoneValue = undefined; // within an undo, those of its step
        this.#hasSteps = frame.steps === true;
        this.#hasSessions = frame.sessions === true;
        this.#mayEmit = frame.emits === true;
        if (frame.step_clock === true)
            this.#clockOffsetMs = frame.deadline - frame.timeout * 1000 - performance.now();
        this.#mustLeave = frame.leave === true;
        this.#isStrict = frame.check === true;
        this.#clientGet = clientGet;
        this.state = task.step?.state ?? null;
        if (task.workflow?.steps > 0)
            this.#replay = new Replay(this);
        if (this.#replay !== undefined || task.step?.saver !== undefined)
            this.#stateWatch(task.step?.saver);
        this.signalData = task.step?.signal ?? null;
        this.parents = task.parents && typeof task.parents === 'object' ? parentsGuarded(task.parents) : {};
        if (typeof task.parents === 'string') // why there are no results
            Object.defineProperty(this, 'parents', {get() {
                throw new Error(task.parents);
            }});
        this.timeout = frame.timeout;
        this.deadline = frame.deadline;
        this.task = task;
        // Of a call for many tasks: their runs.
        this.runs = (frame.runs ?? []).map((one) => new Run(one, send, answer));
    }

    // Ends one run of a handler that collects: with a result, or failed with an
    // Error. The first answer stands, whatever the handler does later.
    answer(value) {
        if (!this.#isOver)
            this.#answer(this, value);
    }

    // Aborted when the run has to end: with a Cancelled, or with an error of the
    // run that nobody caught.
    get signal() {
        if (this.#abort === undefined) {
            this.#abort = new AbortController();
            try { // Any number of steps may listen to it.
                setMaxListeners(Infinity, this.#abort.signal);
            } catch { /* That of jsdom has no such limit. */ }
        }
        const flow = this.#steps?.flow;
        if (flow !== undefined && inside.getStore() !== undefined)
            flow.journal.nCancelLooks++;
        else
            this.#hasSharedSignal = true;
        return this.#abort.signal;
    }

    get isCancelled() {
        // A step that learns of the cancel here counts as having taken the signal.
        return this.#abort?.signal.aborted === true && this.signal.aborted;
    }

    // Tells people how far the task is. Of several calls within 100 ms the last
    // one is sent. A percent that is no number is ignored.
    progress(percent, text) {
        if (this.#replay?.holds('progress', () => this.progress(percent, text)))
            return;
        this.#progress = progressFrame(percent, text);
        if (this.#timer === null)
            this.#progressSend();
    }

    emit(value) {
        if (!this.#mayEmit)
            throw markFinal(new Error('emit needs a worker of 0.4, and a handler without collect'));
        const steps = this.#steps?.flow.emittingSteps() ?? [], step = steps.length === 1 ? steps[0] : undefined;
        // A replay skips steps, and would take another path after a cancel, or from a state.
        const isNew = steps.length > 1 || this.#abort?.signal.aborted ||
            (this.#replay?.hasReadState && this.task.step?.state !== undefined);
        const counter = step === undefined && !isNew ? this.#copy : undefined;
        const text = valueFrame({type: 'emit', run: counter ? undefined : this.runId, step, new: isNew || undefined}, value);
        this.#copy?.drop();
        if (!this.#isOver)
            this.#send(counter?.emitted(this.runId, text) ?? text);
    }

    spend(limit, cost) {
        if (!isLimit(limit) || !Number.isInteger(cost) || cost < 0)
            throw new RangeError('spend takes a limit and a whole number >= 0');
        if (!this.#isOver && !spendInStep(limit, cost))
            this.#send({type: 'spend', limit, cost: Math.min(cost, COST_MAX)});
    }

    // Adds text to the run's output.
    log(text) {
        const all = textClean(String(text));
        for (let at = 0, end; at < all.length && !this.#isOver; at = end) {
            end = Math.min(at + TEXT_CHARS, all.length);
            end -= Number(/[\ud800-\udbff]/.test(all[end - 1])); // no pair is parted
            this.#send({type: 'output', text: all.slice(at, end)});
        }
    }

    // Notes from now on when the handler reads `state`.
    #stateWatch(step = undefined) {
        const known = this.#state = {value: this.state, isOld: false, step};
        Object.defineProperty(this, 'state', {
            get: () => {
                if (this.#replay !== undefined)
                    this.#replay.hasReadState = true;
                if (this.#copy !== undefined)
                    this.#copy.hasReadState = true;
                if (this.#steps?.flow.hidesState(known.step))
                    return null;
                if (known.isOld)
                    this.#steps?.flow.oldStateNote();
                return known.value;
            },
            set: (value) => {
                if (this.#copy !== undefined)
                    this.#copy.hasReadState = true;
                Object.assign(known, {value, isOld: false, step: this.#steps?.flow.stepName()});
            }});
        return known;
    }

    // Saves a state for later runs. The promise brings true when Redis has it,
    // false if the run is cancelled or over.
    save(state) {
        this.#stepsCheck();
        this.#copy?.drop();
        const step = this.#steps?.flow.stepName();
        const text = stateText({type: 'save', run: this.runId, step}, state);
        const known = this.#state ?? this.#stateWatch();
        known.isOld = state !== known.value;
        known.step = known.isOld ? known.step : step;
        this.#steps?.flow.saveNote();
        if (this.#replay?.holds('save', () => this.#saveSend(text)))
            return Promise.resolve(!this.#isOver && !this.isCancelled);
        const saved = this.#saveSend(text);
        return this.#steps?.flow.turnKept(saved) ?? saved;
    }

    /** @param {string} text of the frame */
    #saveSend(text) {
        if (!this.#isOver)
            this.#send(text);
        if (this.#isOver || this.isCancelled)
            return Promise.resolve(false);
        return new Promise((answer) =>
            this.#saves.push({n: ++this.#nSaves, answer}));
    }

    // When the handler returns, the run is CONTINUED.
    again(options = {}) {
        this.#stepsCheck();
        const {after: given, signal, state, ...rest} = Object(options), after = inSeconds(given);
        if (typeof options !== 'object' || Object.keys(rest).length > 0)
            throw new TypeError('again: takes {after, signal, state}');
        if (typeof after === 'number' && !Number.isFinite(after))
            throw new RangeError('again: after must be a number of seconds');
        const frame = {type: 'again', after, signal};
        this.#again = state === undefined ? JSON.stringify(frame)
                                          : stateText(frame, state);
    }

    // Returns undefined in a call with collect.
    [SESSIONS]() {
        if (this.#hasSteps)
            this.#sessions ??= new RunSessions(this, (text) => this.#isOver || this.#send(text),
                                               () => this.#steps?.flow, this.#hasSessions);
        return this.#sessions;
    }

    /** For this package.
     * @param {Run} run */
    static sessions(run) {
        return run.#sessions;
    }

    // ---- Workflows: see index.d.cts -----------------------------------------

    /** @param {string} name of a function @param {boolean} [isDirect] */
    [DELAY_NOTE](name, isDirect) {
        this.#replay?.delayNote(name, isDirect);
    }

    get [OVERLAPS]() {
        return this.#steps?.flow.overlaps;
    }

    step(name, fn, options) {
        return Run.#stepsOf(this).step(name, fn, options);
    }

    blob(name, fn, options) {
        return Run.#stepsOf(this).blob(name, fn, options);
    }

    undo(name, task, ...args) {
        return Run.#stepsOf(this).undo(name, task, ...args);
    }

    patched(name, options) {
        return Run.#stepsOf(this).patched(name, options);
    }

    sleep(name, until) {
        return Run.#stepsOf(this).sleep(name, until);
    }

    waitFor(name, options) {
        return Run.#stepsOf(this).waitFor(name, options);
    }

    waitAny(...given) {
        return Run.#stepsOf(this).waitAny(...given);
    }

    startOver(...args) {
        return Run.#stepsOf(this).startOver(...args);
    }

    call(name, task, ...args) {
        return Run.#stepsOf(this).call(name, task, ...args);
    }

    map(name, task, items, ...more) {
        return Run.#stepsOf(this).map(name, task, items, ...more);
    }

    /** @param {Run | undefined} run */
    static #stepsOf(run) {
        if (run === undefined)
            throw markFinal(new TypeError('call steps as methods of the run, as in ' +
                'run.step(name, fn), and do not destructure them'));
        return run.#stepsGet();
    }

    #stepsGet() {
        if (this.#isInHook?.())
            throw markFinal(new Error('a hook of around() cannot have steps'));
        this.#copy?.drop(); // The function acts, so it must not be suspended.
        if (this.#steps !== undefined)
            return this.#steps;
        this.#stepsCheck();
        if (!this.#isOver)
            workflowNote(this);
        const journal = new Journal(
            this.runId, (text, mayWait) => this.#isOver || this.#send(text, mayWait));
        const flow = new Workflow(this, journal, (outcome) => this.#end(outcome));
        flow.replay = this.#replay;
        flow.copy = this.#copy;
        flow.defaults = this.#defaults;
        flow.isSaving = () => this.#saves.length > 0 || this.#sessions?.isLoading === true;
        this.#sessions?.turnsKeep(flow);
        journal.mustLeave = this.#mustLeave;
        journal.isStrict = this.#isStrict;
        journal.clockOffsetMs = this.#clockOffsetMs ?? 0;
        if (this.#clockOffsetMs !== undefined)
            journal.restartClock = (ms = this.timeout * 1000) => {
                const nowMs = performance.now();
                this.deadline = Math.round(nowMs + this.#clockOffsetMs + ms);
                restartNote(this, nowMs);
                return nowMs + ms;
            };
        if (this.isCancelled)
            journal.hangUp(this.signal.reason);
        return this.#steps = new Steps(flow, this.#clientGet);
    }

    /** @param {import('../workflows/workflow.js').Outcome} outcome */
    #end(outcome) {
        if ('error' in outcome)
            return this.#reject?.(outcome.error);
        const journal = this.#steps?.flow.journal;
        if (outcome.isStill)
            return this.#copy.suspend(this, journal, () => this.#end({again: outcome.again}));
        if (outcome.again !== undefined)
            this.#again = outcome.again;
        else if (this.#again !== null && journal?.steps.size > 0 && !journal.isChanged)
            warn(this, `${this.function} has only replayed its steps, and calls again() ` +
                     'once more. again() keeps the steps, so they do not run again. To poll, ' +
                     'loop with run.sleep, or use run.startOver.');
        if ('value' in outcome && !this.#steps?.flow.names.counts.size && this.#again === null)
            this.#replay?.skipNote();
        if ('value' in outcome)
            this.#replay?.end();
        return this.#resolve?.(outcome.value);
    }

    /** For this package: passes on the outcome of the handler. A workflow's run may end
     * before its handler does, or after it.
     * @param {Run} run @param {Promise<unknown>} working
     * @param {(value: unknown) => void} resolve @param {(error: unknown) => void} reject */
    static follow(run, working, resolve, reject) {
        run.#resolve = resolve;
        run.#reject = reject;
        working.then(
            (value) => run.#steps ? run.#handlerEnded({value}) : run.#end({value}),
            (error) => run.#steps ? run.#handlerEnded({error}) : reject(error));
    }

    /** @param {import('../workflows/workflow.js').Outcome} outcome */
    #handlerEnded(outcome) {
        this.#copy?.drop();
        this.#steps.flow.handlerEnded(outcome);
    }

    /** For this package: lets a pause suspend the handler. Call it before that begins.
     * @param {Run} run @param {import('../workflows/warm.js').WarmCopy} copy */
    static keepWarm(run, copy) {
        run.#copy = copy;
        timersWatch(run, () => copy.timerNote());
        if (run.#state === undefined)
            run.#stateWatch();
    }

    /** For this package: lets a suspended handler go on in the place of a run that has not begun.
     * @param {Run} run @param {Run} next */
    static resume(run, next) {
        const {flow} = run.#steps, {journal} = flow, {step} = next.task;
        for (const key of ['runId', 'fence', 'timeout', 'deadline', 'task'])
            run[key] = next[key];
        [run.#attempt, run.#isLast, run.#timer, run.#isOver] = [next.#attempt, next.#isLast, null, false];
        [run.#send, run.#nSaves] = [next.#send, 0];
        journal.clockOffsetMs = run.#clockOffsetMs = next.#clockOffsetMs;
        journal.mustLeave = run.#mustLeave = next.#mustLeave;
        flow.replay = run.#replay ??= new Replay(run);
        run.#replay.hasReadState = run.#copy.hasReadState;
        if (!run.#copy.hasReadState)
            Object.assign(run.#state, {value: step?.state ?? null, isOld: false, step: step?.saver});
        run.#copy.resume(flow, run.#send);
    }

    /** For this package: returns the run's workflow, or undefined in a direct call.
     * @param {Run} run */
    static flowOf(run) {
        return #steps in run ? run.#stepsGet().flow : undefined;
    }

    /** For this package: takes the place of the handler in a run that undoes. The run ends without
     * that promise.
     * @param {Run} run @returns {Promise<never>} */
    static undo(run) {
        undoAll(run.#stepsGet().flow).then((outcome) => run.#end(outcome));
        return new Promise(() => {});
    }

    /** For this package.
     * @param {Run} run */
    static isWorkflow(run) {
        return run.#steps !== undefined;
    }

    /** For this package: tells whether it is a workflow that undoes its work if it ends with this error.
     * @param {Run} run @param {unknown} thrown */
    static givesUp(run, thrown) {
        return Boolean(run.#steps ?? run.task.workflow) && givesUp(thrown, run.#steps?.flow.retryFailure?.error);
    }

    /** For this package: returns the time until its timeout.
     * @param {Run} run */
    static leftMs(run) {
        return run.#clockOffsetMs === undefined ? Infinity
            : run.deadline - run.#clockOffsetMs - performance.now();
    }

    /** For this package: tells whether steps are at work.
     * @param {Run} run */
    static hasOpenSteps(run) {
        return run.#steps?.flow.journal.open.size > 0;
    }

    /** For this package: lets isLastAttempt tell the hooks whether an error ends the task. The next
     * run retries a step that is still at work, or gets its failure.
     * @param {Run} run @param {boolean} isFinal */
    static failureNote(run, isFinal) {
        if (run.signal.reason?.reason === 'shutdown' ||
            (run.signal.aborted && Run.hasOpenSteps(run)) || run.#steps?.flow.hasRetries)
            run.#isLast = false;
        else
            run.#isLast ||= isFinal;
    }

    /** For this package: calls a function with the arguments as the schemas read them. Each promise
     * costs much, so a first run makes only one more.
     * @param {Run} run @param {import('../functions/typed_values.js').Schema[]} schemas
     * @param {(args: unknown[]) => unknown} call @param {(err: unknown) => never} refuse */
    static withArgs(run, schemas, call, refuse) {
        const defaults = run.#defaults = new Defaults(run);
        const given = run.task.args ?? [], read = (one) => argsRead(schemas, one);
        const json = given.length < schemas.length ? schemas.map((_, i) => given[i]) : given;
        if (run.#replay === undefined)
            return read(json).then((args) => call(defaults.note(ARGUMENTS, read, json, args)), refuse);
        const {flow} = run.#stepsGet();
        return flow.load().then(() => defaults.read(flow.journal, ARGUMENTS, read, json), (err) => {
            throw err instanceof Trouble ? err.error : err;
        }).then(call, refuse);
    }

    /** For this package: refuses the steps of hooks, at which a run could not pause.
     * @param {Run} run @param {() => boolean} isInHook */
    static guardSteps(run, isInHook) {
        run.#isInHook = isInHook;
    }

    /** For this package: takes a frame "stepped".
     * @param {Run} run @param {Record<string, any>} frame */
    static stepped(run, frame) {
        if (frame.n >= FIRST_N) {
            run.#sessions?.hear(frame);
            return;
        }
        // When a step has ended, the task has all its retries again.
        if (run.task.attempt > 1 &&
            (frame.stored || ['COMPLETED', 'FAILED'].includes(frame.step?.status)))
            run.isLastAttempt = false;
        run.#steps?.flow.journal.hear(frame);
    }

    /** For this package: takes a frame "leave".
     * @param {Run} run */
    static leave(run) {
        run.#mustLeave = true;
        if (run.#steps !== undefined)
            run.#steps.flow.journal.mustLeave = true;
    }

    #stepsCheck() {
        if (!this.#hasSteps)
            throw new Error('steps need a worker, and a function without collect');
    }

    #progressSend() {
        if (this.#progress !== null && !this.#isOver) {
            this.#send(this.#progress);
            this.#progress = null;
            // This timer must not count as one that the handler has set.
            this.#timer = current.storage.run(undefined, setTimeout, () => {
                this.#timer = null;
                this.#progressSend();
            }, PROGRESS_MS).unref();
        }
    }

    /** For this package: the frame "again" without its run, or null.
     * @param {Run} run */
    static againFrame(run) {
        return run.#again;
    }

    // For this package: answers the saves up to the n-th.
    static saved(run, n, isSaved) {
        while (run.#saves[0]?.n <= n)
            run.#saves.shift().answer(isSaved);
    }

    /** For this package: asks the handler to end.
     * @param {Run} run @param {string} reason @param {boolean} [hasPrograms] that are being ended */
    static cancel(run, reason, hasPrograms = false) {
        if (reason === 'timeout' && !run.isCancelled && run.#steps?.flow.journal.seen.size === 0)
            warn(run, 'this run has timed out between its steps, so the handler gets no ' +
                'StepFailed. Put slow code into a step. If it waits for a lock or a limiter around ' +
                'a step, a pause or a retry has not given that back: take it within the step.');
        if (run.#steps !== undefined && !run.isCancelled)
            run.#steps.flow.journal.isCancelQuiet =
                reason !== 'timeout' && !hasPrograms && !run.#hasSharedSignal && run.#saves.length === 0;
        Run.abort(run, new Cancelled(reason));
    }

    /** For testing(), which hears a stop at once. A worker would hear it only after a quick step,
     * so the step under way still completes.
     * @param {Run} run */
    static stopEarly(run) {
        if (run.#steps !== undefined)
            run.#steps.flow.journal.isStopEarly = true;
        Run.cancel(run, 'stopped');
    }

    /** For this package: the same as `cancel`, for any reason.
     * @param {Run} run @param {unknown} why */
    static abort(run, why) {
        (run.#abort ??= new AbortController()).abort(why);
        for (const one of run.runs)
            Run.abort(one, why);
        Run.saved(run, Infinity, false);
        run.#sessions?.hangUp();
        run.#steps?.flow.journal.hangUp(why);
    }

    get attempt() {
        return this.#steps?.flow.currentTry()?.number ?? this.#attempt;
    }

    set attempt(number) {
        this.#attempt = number;
    }

    get isLastAttempt() {
        if (this.#isLast && this.#steps === undefined)
            this.#readLastMs = performance.now();
        return this.#steps?.flow.currentTry()?.isLast ?? this.#isLast;
    }

    set isLastAttempt(isLast) {
        this.#isLast = isLast;
    }

    /** For this package: returns when the handler last saw that no run will follow.
     * @param {Run} run */
    static readLastMs(run) {
        return run.#readLastMs;
    }

    /** For this package. The run may be one of another copy of the package.
     * @param {object | undefined} run */
    static tap(run) {
        return run !== undefined && #tap in run ? run.#tap : undefined;
    }

    /** For this package.
     * @param {Run} run @param {import('./output.js').Tap | undefined} tap */
    static tapSet(run, tap) {
        run.#tap = tap;
    }

    // For this package: sends no more frames of the run.
    static close(run) {
        run.runs.forEach(Run.close);
        run.#progressSend();
        run.#isOver = true;
        endNote(run);
        clearTimeout(run.#timer);
        Run.saved(run, Infinity, false);
    }
}

module.exports = {Run};
