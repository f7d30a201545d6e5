// SPDX-License-Identifier: MIT
// Does the steps of one run of a workflow (docs/guides/workflows.md). Redis decides what
// becomes of a step. This file replays what is stored, and pause.js ends the run when a step has
// to wait. A run gets its Workflow at its first step.
'use strict';
const {AsyncResource, executionAsyncResource} = require('node:async_hooks');

const {checkMode} = require('../base/check_mode.js');
const {StepFailed, StintError} = require('../base/errors.js');
const {STEP_NAME_BYTES_MAX} = require('../base/generated.js');
const {HALVES, jsonRead, jsonWrite} = require('../base/json.js');
const {nextTick, setTimeout} = require('../base/real_timers.js');
const {causeBuilt, causeOfTask, causeStored, firstMiss} = require('../base/stored_error.js');
const {warnOnce} = require('../base/warn.js');
const {registry} = require('../functions/registry.js');
const {failureFrame, givesUp, isFinal, markFinal, whyNoTry} = require('../runs/outcome.js');
const {traceStep} = require('../runs/tracing.js');
const {causeResume} = require('./branches/causes.js');
const {followed} = require('./branches/cut_off_steps.js');
const {nMembers, restEnd} = require('./branches/failed_alls.js');
const {LOOK_MS, isOneAwaited, isOneDue, isOutside, isWatched, longestFired, outcomeNote,
       timersOf} = require('./branches/outside_awaits.js');
const {Overlaps} = require('./branches/racing_waits.js');
const {LEAVES, NoRoom, Trouble, WAITS} = require('./journal/journal.js');
const {Turns} = require('./journal/turns.js');
const {Pause} = require('./pause.js');
const {plainCall, startOverFrame} = require('./start_over.js');
const {inside} = require('./steps/current.js');
const {stepKey} = require('./steps/keys.js');
const {StepNames} = require('./steps/names.js');
const {OldWay, isToBegin} = require('./steps/patches.js');
const {StepPromise} = require('./steps/promise.js');
const {detailOf, raisedOption} = require('./steps/retries.js');
const {StepRounds} = require('./steps/rounds.js');
const {Undos} = require('./undo.js');
const {withSlots} = require('./steps/slots.js');
const {decoded, plainText, responseNote, typedText} = require('./values/step_values.js');
const {Wait} = require('./waits/signals.js');
const {Waits} = require('./waits/waits.js');
const {refusal, warn} = require('./warn.js');

/** @typedef {import('../functions/typed_values.js').Schema} Schema */
/** @typedef {{error?: unknown, value?: unknown, again?: string, isStill?: boolean}} Outcome of a
 *     handler, or the frame with which its run ends at a step. isStill: the handler could go on from there */
/** @typedef {import('./steps/retries.js').Rules} Rules */
/** @typedef {(name: string, timers: any[]) => Promise<unknown>} Work does a step. It gets the name
 *     with its count, and the timers that the handler starts together with the step */

const METHODS = {step: 'run.step', sleep: 'run.sleep', signal: 'run.waitFor',
                 call: 'run.call or run.map'};
const BLOCKED_MS = 500; // as for the worker's event=stall
const MINIFIED = /^[\w$]{1,2}$/;
const LEFT = '{"type":"again","workflow":true,"left":true}';

/** Returns the error about a name that no step may have.
 * @param {unknown} name */
function nameError(name) {
    if (typeof name === 'string' && /^[ -"$-~\x80-\uffff]+$/.test(name) &&
        name.search(HALVES) < 0 && Buffer.byteLength(name) <= STEP_NAME_BYTES_MAX)
        return undefined;
    return new TypeError(`the name of a step must be 1 to ${
        STEP_NAME_BYTES_MAX} bytes of text without # and control characters, not ${
        String(name).slice(0, 120)}`);
}

/** @param {import('../worker/run.js').Run} run @param {string} name
 * @param {import('./journal/journal.js').Step} step a FAILED one */
function failureOf(run, name, {error, error_class: errorClass, timeout, cause}) {
    const onMiss = firstMiss((field) => warn(run, `the cause of step ${name} lacks the field ${
        field}, which is not stored. To use it, catch the error inside the step.`));
    return new StepFailed(name, error, errorClass, {
        status: timeout ? 'TIMEOUT' : 'FAILED', errorClasses: cause?.classes,
        ...cause && {cause: causeBuilt(cause, onMiss)},
        // The first release with workflows has stored only the class and the text of an error.
        ...cause === undefined && errorClass && {cause: causeOfTask(errorClass, error, onMiss)}});
}

/** Tells whether the first release with workflows has stored this failure. The handler got it at once.
 * @param {import('./journal/journal.js').Step | undefined} step */
function isOfFirstRelease(step) {
    return step?.kind === 'step' && step.status === 'FAILED' && step.cause === undefined &&
        Boolean(step.error_class);
}

// The function of a step gets this. Few functions ask for the key, but a spread must copy it.
class StepArgument {
    static #key = {...Object.getOwnPropertyDescriptor(this.prototype, 'key'), enumerable: true};
    #run;
    #name;

    /** @param {{task: Record<string, any>, signal: AbortSignal}} run @param {string} name */
    constructor(run, name) {
        this.#run = run;
        this.#name = name;
        Object.defineProperty(this, 'key', StepArgument.#key);
    }

    get key() {
        return stepKey(this.#run.task, this.#name);
    }

    // It is not enumerable, so the argument stays plain data.
    get signal() {
        return this.#run.signal;
    }
}

class Workflow {
    #nBusy = 0; // steps under way
    #hadBranches = false; // a step has begun beside another
    #hasBlocked = false;
    #nActing = 0; // above 0 if the handler has just called a step, or got an outcome
    /** @type {Promise<void> | undefined} */
    #loading;
    /** @type {import('./values/stored_defaults.js').Defaults | undefined} once a schema has read a value */
    defaults;
    /** @type {Undos | undefined} once the handler has given one */
    #undos;
    #hasNotedPass = false;
    #hasNotedOldState = false;
    /** @type {string | undefined} the step that has saved the state last */
    #saver;
    #pause;
    #overlaps;
    /** @type {Map<string, any[]>} each run.step whose turn has not come, with its timers */
    #working = new Map();
    /** @type {(() => void)[]} what gives each failure that waits for those, in order */
    #held = [];
    /** @type {(() => void)[]} what starts each step that has to follow those failures */
    #following = [];
    #withholds = false; // a failure, until a later run
    /** The steps that wait for their retries or their limits, each with its error if it has failed in this run.
     * @type {Map<string, Outcome | undefined> | undefined} */
    #retrying;
    #isReleasing = false; // the first of them waits for a turn
    /** @type {Trouble | undefined} */
    #trouble;
    /** @type {Outcome | undefined} the run leaves, or starts over */
    #ending;
    /** @type {OldWay | undefined} once steps are loaded */
    #oldWay;
    /** @type {import('./journal/replay.js').Replay | undefined} if earlier runs have stored steps */
    replay;
    /** @type {import('./warm.js').WarmCopy | undefined} with keep_warm */
    copy;
    isSaving = () => false; // a run.save waits for Redis
    /** @type {Map<StepFailed, unknown>} what the functions of FAILED steps have thrown */
    #thrown = new Map();
    /** @type {Outcome | undefined} how the handler has ended */
    #outcome;
    #end;
    #isOver = false;
    /** @type {Map<StepPromise, StepFailed>} the steps that have failed */
    #failures = new Map();
    /** @type {Map<string, StepPromise> | undefined} the retries and calls that ended after their race */
    #losers;
    /** @type {Map<string, StepPromise> | undefined} the sleeps, the waits and the steps with a value
     * that nothing had awaited at their end */
    #unawaited;
    /** @type {[string, StepPromise][] | undefined} the sleeps and the waits */
    #pauses;
    #turns = new Turns();
    /** @type {Waits | undefined} */
    #waits;
    /** @type {StepRounds | undefined} once a replay has had an outcome */
    #rounds;
    /** @type {Set<string> | undefined} under `stint check`, the stored steps to which it has yet to come */
    #unchecked;
    #seen = 0; // see Journal.seen
    /** @type {string | undefined} a call whose children go on */
    #openCall;

    /** @param {import('../worker/run.js').Run} run @param {import('./journal/journal.js').Journal} journal
     * @param {(outcome: Outcome) => void} end ends the run */
    constructor(run, journal, end) {
        this.run = run;
        this.journal = journal;
        journal.place = () => this.#turns.place();
        this.#end = end;
        this.names = new StepNames(run);
        this.#overlaps = new Overlaps(run, (steps) => this.#isWinVoid(steps));
        this.#pause = new Pause(this, {
            isIdle: () => this.#nBusy === 0 && !this.#isOver,
            hasOutcome: () => (this.#stop ?? this.#outcome) !== undefined || journal.isRetryDue(),
            loserTake: () => this.#waits?.losers.shift(),
            end: () => this.#endNow()});
    }

    // ---- What all kinds of steps share --------------------------------------

    /** Checks a name, and returns it with its count.
     * @param {string} name @param {number} [count] if the order does not decide it */
    counted(name, count) {
        const wrong = !this.names.counts.has(name) && nameError(name);
        if (wrong)
            throw refusal(this.run, wrong);
        this.#outsideCheck(name);
        return count ? this.names.choose(name, count) : this.names.count(name, this.#working, this.#hasBranches);
    }

    get hasRetries() {
        return this.#retrying !== undefined;
    }

    // The first error of this run after which a step is tried again.
    get retryFailure() {
        return [...this.#retrying?.values() ?? []].find(Boolean);
    }

    get overlaps() {
        return this.#overlaps;
    }

    get #hasBranches() {
        return this.#nBusy > 0 || this.#pause.wait !== undefined;
    }

    /** @param {string} name */
    #outsideCheck(name) {
        const outer = inside.getStore();
        if (outer?.flow === this)
            throw markFinal(new Error(`step ${name} is inside step ${outer.name}: a replay ` +
                'would skip it. Move it out, or make the outer one a task for run.call'));
    }

    /** @param {string} name @param {import('./children/children.js').Callee} callee @param {unknown[]} args */
    undoAdd(name, callee, args) {
        const wrong = nameError(name);
        if (wrong)
            throw wrong;
        this.#outsideCheck(name);
        const late = (this.#undos ??= new Undos(this)).add(name, callee, args);
        if (late !== undefined && !this.#isOver) // Its step has done work, and the run may end by a pause or a bug.
            this.#undosEnd(late);
    }

    /** What ends the run, so that no more steps begin.
     * @returns {Outcome | undefined} */
    get #stop() {
        return this.#trouble ?? this.#ending;
    }

    get #startsOver() {
        return this.#ending !== undefined && this.#ending.again !== LEFT;
    }

    // A tick that a microtask asks for comes after all microtasks, and before the next event. The
    // turn of the next branch may come before that tick, so each outcome is counted.
    #actingNote() {
        this.#nActing++;
        Promise.resolve().then(() => nextTick(() => this.#nActing--));
    }

    /** Returns the steps that a value of the calling code may belong to. While steps run, only the
     * handler's own branches emit outside of them. A callback works for a step, wherever it was made.
     * Code behind an await is a branch, unless each member of a Promise.all is at a running step.
     * @returns {string[]} */
    emittingSteps() {
        const within = inside.getStore();
        if (within?.flow === this && (this.#working.has(within.name) || this.#working.size === 0))
            return [within.name];
        const isBranch = within?.flow !== this && (this.#nActing > 0 ||
            (nMembers.get(this.run) > this.#working.size && executionAsyncResource() instanceof Promise));
        return isBranch ? [] : [...this.#working.keys()];
    }

    /** Tells whether a race must not end, because something other than a step has won it while one of its
     * steps waits for its limits or its retry. That step would win in the replay in which it runs.
     * @param {StepPromise[]} steps */
    #isWinVoid(steps) {
        const isVoid = this.#nActing === 0 && steps.some((one) => one.isDeferred);
        if (isVoid && this.copy !== undefined)
            this.copy.maySuspend = false;
        return isVoid;
    }

    /** Does a step.
     * @param {string} kind @param {string} given its name
     * @param {Work} work @param {Wait} [wait] if it waits for a signal
     * @param {{count: number}} [note] of an agent, which has chosen the count @returns {Promise<unknown>} */
    begin(kind, given, work, wait, note) {
        let name, key; // They differ if a wait keeps an old name.
        const promise = new StepPromise((resolve, reject) => {
            name = key = this.counted(given, note?.count);
            if (this.#nActing === 0)
                this.#actingNote();
            if (this.#startsOver && !this.#isOver)
                warn(this.run, `step ${name} comes after startOver, and does not run, not even in ` +
                    'a finally. Call startOver after that block.');
            if (this.#isOver && this.#stop === undefined && 'value' in (this.#outcome ?? {}))
                warnOnce(`${this.run.function} has returned before step ${given}, which does not ` +
                         'run. Is an await missing?');
            if (this.#stop !== undefined || this.#isOver)
                return this.#pause.lateNote();
            this.#overlaps.actionNote(name);
            const passed = this.names.turn?.wait;
            const place = passed || !this.#hasBranches ? this.#rounds?.position : undefined;
            const give = (how, what) => {
                this.#nBusy--;
                this.journal.seen.delete(name);
                this.journal.heard.delete(name);
                if (how !== undefined) {
                    this.#outcomeNote(name);
                    causeResume(this.run, key);
                    this.copy?.endNote(key);
                }
                if (this.#stop === undefined) {
                    this.replay?.stepNote(name, this.journal.steps, true);
                    const stored = this.journal.steps.get(name);
                    if (stored !== undefined)
                        this.journal.replayedNote(name);
                    if (how === resolve && promise.hasLost &&
                        (kind === 'call' || stored?.status === 'RETRYING' || stored?.attempts > 1))
                        (this.#losers ??= new Map()).set(name, promise);
                    if (how === resolve && !promise.isAwaited && (what !== null || kind === 'signal'))
                        (this.#unawaited ??= new Map()).set(name, promise);
                    if (stored !== undefined && stored.status !== 'RETRYING')
                        this.names.storedNote(stored, passed);
                    else
                        this.names.turn = undefined;
                    if (this.replay !== undefined)
                        (this.#rounds ??= new StepRounds(this.journal.steps)).pass(stored, place);
                    outcomeNote(this.run);
                    this.names.turnNote(this.#hasBranches);
                    this.#overlaps.report();
                    if (how !== undefined && kind !== 'step') {
                        if (this.#working.size > 0 && this.#overlaps.isRacing)
                            this.waits.overtakingCheck(name, [...this.#working.keys()][0]);
                        this.#overlaps.end(kind, key, what);
                    } else if (how !== undefined && this.#overlaps.isRacing)
                        this.#waits?.overdueCheck(name);
                    if (how !== undefined)
                        this.#overlaps.branches.end(key, what);
                    this.#actingNote();
                    how?.(what);
                }
                this.#endSoon();
            };
            const leave = (how, what) => {
                const go = () => {
                    this.#working.delete(name);
                    if (what instanceof StepFailed && !isOfFirstRelease(this.journal.steps.get(name)))
                        this.#hold(name, timers, () => give(this.#withholds ? undefined : how, what));
                    else
                        give(how, what);
                    this.#releaseSoon();
                };
                if (this.#nBusy === 1 && this.replay === undefined && !this.isSaving()) // no rival
                    go();
                else
                    this.#turns.take(this.journal.steps.get(name), go, delay, this.journal.heard.get(name));
            };
            const timers = timersOf(this.run);
            const isOvertaking = () => kind === 'step' ? this.#stepOvertakes(name, timers)
                : promise.nMixedRaces > 0 && this.#working.size === 0 && this.#waitOvertakes(name, timers);
            const delay = () => isOvertaking() && !this.run.isCancelled
                ? new Promise((go) => inside.run({flow: this, name}, setTimeout, go, LOOK_MS)) : undefined;
            /** @type {Work} An open wait asks only after the timers, so that a loser takes no signal. */
            const workLate = (...given) => this.journal.steps.get(name)?.status === 'WAITING' &&
                promise.nMixedRaces > 0 && this.#waitOvertakes(name, timers)
                ? this.#turns.beforeOpen(delay).then(() => work(...given)) : work(...given);
            this.#hadBranches ||= this.#hasBranches;
            const seen = this.#seen;
            const fail = (err) => {
                if (err === LEAVES && this.#unchecked?.size > 0) { // The other branches go on.
                    this.#pause.wait ??= key;
                    return leave(undefined, WAITS);
                }
                promise.isDeferred = err === WAITS && kind === 'step' && !this.journal.steps.get(name)?.outlasted;
                if (err === WAITS && kind === 'call')
                    this.#openCall = name;
                if (err === WAITS && kind !== 'step')
                    this.#pause.wait ??= key;
                else if (err === LEAVES)
                    this.#ending ??= {again: LEFT};
                else if (err instanceof Trouble)
                    this.#trouble ??= err;
                else if (err instanceof StepFailed) {
                    this.#failures.set(promise, err);
                    promise.putOff();
                }
                leave(err === WAITS ? undefined : reject, err);
            };
            const start = () => {
                if (this.#held.length > 0) // The handler gets those failures first.
                    return this.#following.push(AsyncResource.bind(start));
                this.#trouble ??= this.#rounds?.trouble(kind, name, place);
                if (this.#stop !== undefined || (this.#withholds && !this.journal.steps.has(name)))
                    return leave(undefined, WAITS);
                if (kind === 'step')
                    this.#working.set(name, timers);
                else if (this.#overlaps.open(name) === undefined)
                    this.#overlaps.begin(kind, name);
                if (wait !== undefined)
                    wait.key = key;
                const rename = wait && (async () => name = await this.waits.nameOf(wait));
                return this.#do(kind, name, kind === 'step' ? work : workLate, timers, rename)
                    .then((value) => leave(resolve, value), fail);
            };
            const enter = () => {
                this.journal.seen.set(name, seen);
                this.#nBusy++;
                start();
            };
            this.copy?.beginNote(key, AsyncResource.bind(() => {
                promise.isDeferred = false;
                enter();
            }), note);
            if (this.#pause.wait === undefined) // Otherwise a replay may find that wait over before the timer.
                this.copy?.timerAwaitedNote();
            enter();
        });
        if (name === undefined || this.#ending !== undefined)
            return promise;
        this.#overlaps.branches.begin(kind, name, promise);
        if (kind === 'sleep' || kind === 'signal')
            (this.#pauses ??= []).push([given, promise]);
        return promise;
    }

    /** A stored step returns at once, and would win a race that it has lost against a timer. Tells
     * whether its outcome has to wait for such a timer. It must not hold up a step that has
     * begun with the same timers, and has beaten them in a later try.
     * @param {string} name @param {any[]} timers */
    #stepOvertakes(name, timers) {
        const outlasted = (one) => this.journal.steps.get(one)?.outlasted;
        const ms = outlasted(name);
        return ms && isOneDue(timers, ms) &&
            [...this.#working].every(([other, own]) => own !== timers || outlasted(other));
    }

    /** Tells the same of a stored wait. Its pause has let the short timers fire that began with it. It must
     * not hold up a run.step, which one of those timers may guard.
     * @param {string} name @param {any[]} timers */
    #waitOvertakes(name, timers) {
        const step = this.journal.steps.get(name);
        return step !== undefined &&
            isOneAwaited(this.run, timers, step.stop ? step.outlasted ?? step.stop - step.start : Infinity);
    }

    /** Lets no other branch get an outcome while the caller waits for what takes no time in a replay.
     * @template T @param {Promise<T>} answer */
    turnKept(answer) {
        return inside.getStore()?.flow === this ? answer : this.#turns.hold(answer, () => {
            this.names.turnNote(this.#hasBranches);
            this.#actingNote();
        });
    }

    /** @param {string} name of a FAILED step @param {any[]} timers @param {() => void} give */
    #hold(name, timers, give) {
        const firedMs = this.#working.size > 0 ? longestFired(timers) : Infinity;
        this.#held.push(() => {
            if (longestFired(timers) > firedMs)
                warn(this.run, `step ${name} has failed, and a timer has fired while that failure ` +
                    'waited for the steps beside it. Give it a timeout of its own instead of a timer.');
            this.#withholds ||= this.#retrying !== undefined;
            give();
        });
    }

    // Gives the handler a failure when no run.step is under way or waits for its retry, so that it
    // cannot undo what is still being done. The turn lets the other branches act on their outcomes
    // first.
    #releaseSoon() {
        if (this.#held.length === 0 || this.#working.size > 0 || this.#isReleasing)
            return;
        this.#isReleasing = true;
        this.#turns.takeFirst(() => {
            this.#isReleasing = false;
            if (this.#working.size === 0)
                this.#held.shift()();
            if (this.#held.length === 0 && this.#following.length > 0)
                this.#turns.takeFirst(() => this.#following.splice(0).forEach((start) => start()));
            this.#releaseSoon();
        });
    }

    /** Each promise costs much, so a run that has nothing to replay only does the work.
     * @param {string} kind @param {string} name @param {Work} work @param {any[]} timers
     * @param {() => Promise<string>} [rename] for a wait that a replay does not find */
    #do(kind, name, work, timers, rename) {
        return this.replay === undefined && kind === 'step' && this.defaults?.isReady(kind) !== false &&
            this.names.racing.size === 0 && !this.#undos?.hasUnstored
            ? work(name, timers) : this.#doChecked(kind, name, work, timers, rename);
    }

    load() {
        return this.#loading ??= this.journal.load();
    }

    /** @param {string} kind @param {string} name @param {Work} work @param {any[]} timers
     * @param {() => Promise<string>} [rename] */
    async #doChecked(kind, name, work, timers, rename) {
        if (this.replay !== undefined) {
            await this.load();
            this.#oldWay ??= new OldWay(this, this.#turns, () => this.#hadBranches);
        }
        if (this.replay !== undefined && rename !== undefined && !this.journal.steps.has(name))
            name = await rename();
        const stored = this.journal.steps.get(name), hasWork = !['COMPLETED', 'FAILED'].includes(stored?.status);
        if (checkMode.isOn)
            this.#checkTell(name);
        if (this.#oldWay?.markers.length > 0 && isToBegin(stored) && !await this.#oldWay.admits(name)) {
            this.#ending ??= {again: LEFT};
            throw LEAVES;
        }
        this.names.raceCheck(name, stored !== undefined);
        if (hasWork && this.#waits?.stored?.isUnproven)
            await this.#waits.prove();
        if (hasWork && this.#undos?.hasUnstored)
            await inside.run({flow: this, name}, () => this.#undos.store());
        if (hasWork && this.defaults?.isReady(kind) === false)
            await inside.run({flow: this, name}, () => this.defaults.store(this.journal, kind));
        this.journal.check();
        if (stored !== undefined && stored.kind !== kind)
            throw new Trouble(markFinal(new StintError('INVALID', `step ${name} was stored by ${
                METHODS[stored.kind]}, and is used by ${METHODS[kind]}: give it another name, ` +
                'but only if it may run again')));
        if (stored === undefined && this.replay?.goesOn && this.run.task.times_failed > 0)
            this.#turns.beforeOpen().then(() => this.#passNote(name));
        if (stored === undefined || stored.status === 'RETRYING')
            this.replay?.stepNote(name, this.journal.steps);
        if (kind !== 'call')
            return work(name, timers);
        const call = inside.run({flow: this, name}, work, name, timers);
        return this.waits.looking(stored, call);
    }

    /** Tells `stint check` that the replay has come to a step.
     * @param {string} name */
    #checkTell(name) {
        this.#unchecked ??= new Set([...this.journal.steps.values()].flatMap(
            (step) => step.kind === 'part' || step.name.startsWith('patched:') ? [] : step.name));
        this.#unchecked.delete(name);
        this.journal.checkTell('came_to', name, this.replay?.hasReadState);
    }

    /** Warns if a try goes on without the step that ran last. Call it when the stored steps have
     * had their turns, because that step may be in another branch.
     * @param {string} name of the first new step */
    #passNote(name) {
        if (this.#hasNotedPass)
            return;
        this.#hasNotedPass = true;
        const last = this.replay?.last;
        if (last?.kind === 'step' && last.status === 'COMPLETED' &&
            !this.names.hasComeTo(last.name))
            warn(this.run, `step ${name} begins, although this run has not come to step ${
                last.name}, which ran last. If that step has undone work after an error ` +
                'outside the steps, the workflow now relies on that work. Undo work only after ' +
                'StepFailed.');
    }

    /** Is told that the handler gets the outcome of a step. After the handler has ended, a
     * branch that goes on can only be acting on that one outcome.
     * @param {string} name */
    #outcomeNote(name) {
        this.#seen = Math.max(this.#outcome === undefined ? this.#seen : 0,
                              (this.journal.failed.get(name) ?? -1) + 1);
    }

    saveNote() {
        this.#saver = inside.getStore()?.name;
    }

    /** Returns the name of the step that the caller is in. */
    stepName() {
        const within = inside.getStore();
        return within?.flow === this ? within.name : undefined;
    }

    /** Tells whether the caller is in another step than `saver`. @param {string} [saver] */
    hidesState(saver) {
        const isHidden = saver !== undefined && (this.stepName() ?? saver) !== saver;
        if (isHidden)
            this.oldStateNote(saver);
        return isHidden;
    }

    oldStateNote(saver = this.#saver) {
        const {flow, name} = inside.getStore() ?? {};
        if (this.#hasNotedOldState || (flow === this && (saver ?? name) === name))
            return;
        this.#hasNotedOldState = true;
        warn(this.run, flow === this
            ? 'a step reads run.state after another step has saved, and does not get that state. A ' +
              'task has only one, so each of these steps loses its own to the other. If both have to ' +
              'go on after a retry, make them children.'
            : 'run.state is read after run.save, but has only what an earlier run has saved. Keep ' +
              'the state in a variable.');
    }

    // ---- The end of the run -------------------------------------------------

    /** Returns a promise that never settles.
     * @param {unknown[]} args @returns {Promise<never>} */
    startOver(args) {
        this.#outsideCheck('startOver');
        const inner = plainCall.getStore();
        if (inner?.run === this.run)
            throw markFinal(new Error(`${inner.name} cannot start over, because ${
                this.run.function} calls it as a plain function. Make it a child, with run.call`));
        if (this.#outcome !== undefined) {
            warn(this.run, 'startOver comes after the function has ended, and does nothing. Its ' +
                'branch has lost a race, or an await is missing.');
        } else if (this.#stop === undefined && !this.#isOver) {
            this.#overlaps.actionNote();
            const {branches, isRacing} = this.#overlaps, refusal = branches.refusal(isRacing);
            const rest = refusal === undefined ? [] : branches.restTake();
            if (rest.length > 0)
                return Promise.allSettled(rest).then(() => this.startOver(args));
            const ending = this.#ending = {again: ''};
            this.#nBusy++;
            (async () => {
                this.journal.check();
                if (refusal !== undefined)
                    throw new Error(refusal);
                ending.again = await startOverFrame(this.run, args);
            })().catch((err) => {
                this.#trouble ??= err instanceof Trouble ? err : new Trouble(markFinal(err));
            }).then(() => {
                this.#nBusy--;
                this.#endSoon();
            });
        }
        return new Promise(() => {});
    }

    /** Is told that the handler has ended. The steps that are under way are stored first.
     * @param {Outcome} outcome */
    handlerEnded(outcome) {
        this.#outcome = outcome;
        this.#overlaps.actionNote();
        this.#pause.lateNote();
        if (this.#undos?.hasUnstored && !this.#isOver && this.#stop === undefined &&
            ('value' in outcome || givesUp(outcome.error)))
            this.#undosEnd();
        else if (this.#nBusy === 0)
            this.#endNow();
    }

    /** Stores the undos that no step has followed.
     * @param {string} [last] the name of the last one to store */
    async #undosEnd(last) {
        this.#nBusy++;
        try {
            if (this.replay !== undefined)
                await this.load();
            await inside.run({flow: this, name: last ?? ''}, () => this.#undos.store(last));
        } catch (trouble) {
            this.#trouble ??= trouble;
        }
        this.#nBusy--;
        this.#endSoon();
    }

    #endSoon() {
        if (this.#nBusy === 0 &&
            (this.#pause.wait ?? this.#retrying ?? this.#stop ?? this.#outcome ??
                this.#waits?.losers[0]) !== undefined)
            this.#pause.soon();
    }

    /** A workflow neither ends nor starts over while a step waits for its retry. The run fails
     * with the error of such a step, or else pauses. */
    #retriesPutFirst() {
        if (this.#ending?.again === LEFT && !this.journal.isRetryDue())
            return;
        const [name] = this.#retrying.keys();
        if (this.#ending === undefined && 'value' in (this.#outcome ?? {}))
            warn(this.run, `the function has returned while step ${name} waits for its retry or its limits. The ` +
                'step still runs, even if it has lost a race, and the workflow ends ' +
                'after it.');
        const failure = this.retryFailure;
        this.#trouble ??= failure && new Trouble(failure.error);
        this.#ending = this.#outcome = undefined;
        this.#pause.wait ??= name;
    }

    /** Returns what counts for a handler that has ended or starts over. A failure that it has not
     * awaited fails the run, unless it has caught another one and left that step behind on purpose.
     * @param {Outcome | undefined} outcome */
    #withFailures(outcome) {
        if (this.#failures.size === 0 || outcome === undefined || 'error' in outcome)
            return outcome;
        const missed = [...this.#failures].flatMap(([step, err]) => step.isAwaited ? [] : [err]);
        if (missed.length === this.#failures.size)
            return {error: missed[0]};
        for (const err of missed)
            this.run.log(`stint: nobody has awaited this: ${err.message}\n`);
        return outcome;
    }

    /** @param {string} name of a step @param {unknown} err */
    #show(name, err) {
        const {traceback} = failureFrame(err);
        if (traceback)
            this.run.log(`in task ${this.run.id}, step ${name} has failed:\n${traceback.trimEnd()}\n`);
    }

    // A round may leave a deadline unused. But one that awaits none of its waits would spin.
    #pausesCheck() {
        const [name] = this.#pauses?.find(([, one]) => !one.isAwaited) ?? [];
        if (name === undefined)
            return;
        const text = `nothing has awaited step ${name}, so startOver would repeat the workflow ` +
            'without it. Add the await, or begin that step only where you await it';
        if (this.#pauses.some(([, one]) => one.isAwaited))
            warn(this.run, `nothing has awaited step ${name} before startOver. Is an await missing?`);
        else
            this.#trouble ??= new Trouble(markFinal(new Error(text)));
    }

    #endNow() {
        if (this.#isOver)
            return;
        this.#isOver = true;
        const isStill = this.copy?.maySuspend && this.#isStill;
        if (this.#retrying !== undefined)
            this.#retriesPutFirst();
        const ahead = this.#startsOver && !this.replay?.hasReadState && this.names.workAhead(this.journal.steps);
        if (ahead)
            this.#trouble ??= new Trouble(markFinal(new StintError('INVALID', 'startOver would forget step ' +
                `${ahead}, to which this run has not come, so a loop would repeat past rounds. Start over ` +
                'only after the stored rounds, and requeue. Or requeue with --from-step and its name, ' +
                'but only if that step and all later ones are gone or may run a second time')));
        if (this.#startsOver)
            this.#pausesCheck();
        if (this.#ending?.again !== LEFT && !('error' in (this.#outcome ?? {})))
            this.#trouble ??= this.#waits?.stored?.disproof();
        if (this.journal.steps.size > 0 && !this.#trouble && this.#ending?.again !== LEFT)
            this.names.endNote(this.journal.steps, this.replay,
                               this.#ending !== undefined || 'value' in (this.#outcome ?? {}));
        this.#overlaps.report();
        if (!this.#trouble && this.#startsOver) {
            this.#overlaps.startOverNote();
            if (this.#openCall)
                this.run.log(`startOver stops the children of step ${this.#openCall} and of any ` +
                    'other open call, unless they are detached.\n');
        }
        for (const [failure, cause] of this.#outcome ? this.#thrown : []) // for the stack
            Object.defineProperty(failure, 'cause', {value: cause});
        const outcome = this.#trouble ?? (this.#ending?.again === LEFT
            ? {again: this.#oldWay?.ending ?? LEFT} : this.#withFailures(this.#ending ?? this.#outcome));
        for (const [failure, cause] of this.#thrown)
            if (failure !== outcome?.error) // which is in the run's stack
                this.#show(failure.step, cause);
        for (const [name, failure] of this.#retrying ?? [])
            if (failure && failure.error !== outcome?.error)
                this.#show(name, failure.error);
        for (const [name, promise] of this.#outcome && this.#losers || [])
            if (promise.hasLost)
                warn(this.run, `step ${name} has lost a race, and has done its work afterwards, ` +
                    'perhaps after its compensation. Await it before you undo its work.');
        const [missed] = [...this.#unawaited ?? []].find(([, one]) => !one.isAwaited) ?? [];
        if (missed !== undefined && this.#seen === 0 && 'value' in (outcome ?? {}))
            warn(this.run, `nothing has awaited step ${missed}. Is an await missing?`);
        if (this.#openCall && this.#outcome && !this.#stop && !this.run.isCancelled &&
            ('value' in outcome || givesUp(outcome.error)))
            warn(this.run, `the function has ended while step ${this.#openCall} is open. Its children ` +
                'are stopped, and so are those of any other open call, unless they are detached.');
        if (!this.#trouble && 'error' in (outcome ?? {}) && !(outcome.error instanceof StepFailed) &&
            this.#seen === 0 && this.replay?.last && !this.journal.isChanged &&
            this.run.task.times_failed > 0 && !this.run.isCancelled)
            warn(this.run, 'this run has only replayed its steps, and fails. A retry gets the ' +
                'stored values, so check a value within its step. ' +
                (givesUp(outcome.error) ? '' : 'To fail on purpose, throw NoRetry. ') +
                '--from-step runs a step and all later ones again, also those that undo work.');
        if (outcome !== undefined && this.#pause.wait !== undefined && 'value' in outcome &&
            !this.#openCall && !this.#overlaps.isOutrun(this.#pause.wait))
            warn(this.run, `${this.run.function} has returned while step ${
                this.#pause.wait} waits, and ends without it. Is an await missing, or has that ` +
                'step lost a race? A wait never wins against a run.step that is under way.');
        this.#end(outcome ?? {...this.#pause.begin(), isStill});
    }

    // Tells whether the handler only waits for steps, which have their own names.
    get #isStill() {
        return (this.#stop ?? this.#outcome) === undefined && !this.#withholds && !this.isSaving() &&
            !this.#waits?.stored?.hasKept && !this.run.isCancelled && isWatched(this.run) && !isOutside(this.run);
    }

    /** Forgets what belongs to the run that has paused, because a warm copy goes on in another.
     * @param {boolean} isBehind the journal has more than the handler has come to
     * @param {Set<string>} passed the steps whose outcomes the handler has got */
    renew(isBehind, passed) {
        const {steps} = this.journal;
        this.#isOver = false;
        this.#retrying = this.#oldWay = this.#waits = this.#openCall = undefined;
        this.#loading = Promise.resolve();
        this.#rounds = new StepRounds(steps);
        this.#thrown.clear();
        this.#pause.forget();
        this.replay.renew(steps, passed);
        if (!isBehind)
            this.replay.end();
    }

    // ---- run.step, and the waits --------------------------------------------

    /** @param {string} name @param {Rules} rules */
    #tryOf(name, rules) {
        if (this.journal.restartClock === undefined) // A direct call counts nothing.
            return undefined;
        const nFailed = this.journal.steps.get(name)?.attempts ?? 0;
        const retries = rules.retries ?? this.run.task.retry_failed ?? 0;
        return {number: nFailed + 1, isLast: retries >= 0 && retries <= nFailed};
    }

    /** Returns which try of its step the calling code is. Outside a step it returns undefined,
     * unless the handler has got a failure, which no retry changes.
     * @returns {{number?: number, isLast: boolean} | undefined} */
    currentTry() {
        const {flow, name, rules} = inside.getStore() ?? {};
        return flow === this && rules !== undefined ? this.#tryOf(name, rules)
            : this.#seen > 0 && !this.#isOver ? {isLast: true} : undefined;
    }

    /** With isBlob, it returns the step in place of its value.
     * @param {string} name @param {(step: {key: string}) => unknown} fn
     * @param {Schema | undefined} schema @param {Rules} rules @param {any[]} timers */
    async step(name, fn, schema, rules, timers, isBlob = false) {
        let step = this.journal.steps.get(name), cause;
        if (step?.status === 'RETRYING' && step.until) {
            await this.journal.ask('sleep', name, 'retry');
            throw this.#retryOf(name, step);
        }
        if (step === undefined || step.status === 'RETRYING') {
            if (rules.limits !== undefined && rules.spent === undefined)
                return withSlots(this, name, rules,
                                 (taken) => this.step(name, fn, schema, taken, timers, isBlob),
                                 () => this.#retrying ??= new Map());
            this.journal.begin(name, 'begin', rules.detail, rules.timeoutMs);
            const startMs = performance.now(), {run} = this, {nCancelLooks} = this.journal;
            const within = {flow: this, name, rules, hasEnded: false, hasCompleted: false, onEnd: null};
            const tookMs = () => Math.floor(performance.now() - startMs);
            /** @type {any} */
            let completing;
            let text, beside;
            const complete = (written) => {
                if (within.stray !== undefined) { // see uncaught.js
                    rules = {...rules, retryOn: []}; // It has done its work.
                    throw within.stray.error;
                }
                if (this.journal.mayHaveCut(nCancelLooks)) {
                    warn(run, `step ${name} has returned only after its cancel. Its value is not ` +
                        'stored, although it may have done its work.');
                    this.journal.check();
                }
                [text, beside] = isBlob ? [written[0], {...written[1], blob: true}] : written;
                const outlasted = longestFired(timers), filled = this.defaults?.take();
                completing = this.journal.complete(name, tookMs(), text, outlasted || filled || rules.notes
                    ? {...beside, ...rules.notes, outlasted: outlasted || undefined, filled} : beside);
            };
            const take = (value) => schema === undefined ? complete(plainText(run, name, value))
                : typedText(run, schema, name, value).then(complete);
            const traced = traceStep(run.id, name, fn);
            try {
                const value = this.#call(within, traced?.call ?? fn, take);
                if (this.journal.open.size > 1 && tookMs() >= BLOCKED_MS)
                    this.#blockNote(name);
                const taking = typeof value?.then === 'function' ? value : take(value);
                if (taking !== undefined)
                    await taking;
            } catch (err) {
                cause = {cause: err};
            }
            traced?.end(cause);
            const rest = cause && restEnd(within);
            if (rest !== undefined)
                await rest;
            within.hasEnded = true;
            within.hasCompleted = !cause;
            try {
                step = cause ? undefined : (await completing).step;
            } catch (err) {
                if (!(err instanceof NoRoom))
                    throw err;
                cause = {cause: err.error};
            }
            if (cause)
                step = await this.#fail(name, String(tookMs()), cause.cause, rules, longestFired(timers));
            within.onEnd?.(); // see uncaught.js
            if (isBlob && step === undefined) // A direct call stores nothing.
                return {...Object(beside), name, text};
            if (step === undefined || (step.status === 'COMPLETED' && !isBlob &&
                                       !('result' in step || 'large_result' in step)))
                return decoded(this, schema, name, jsonRead(text ?? 'null'), beside);
        }
        if (step.status !== 'FAILED') {
            if (isBlob)
                return step;
            if ('large_result' in step && !('result' in step))
                await this.journal.valueLoad(step);
            if (step.lost !== undefined)
                responseNote(this.run, step.result);
            return decoded(this, schema, name, step.result ?? null, step);
        }
        const failure = failureOf(this.run, name, step);
        const option = this.#failures.size === 0 && raisedOption(this.run, rules, step.timeout);
        if (option)
            warn(this.run, `this task keeps the ${option} that it was queued with, although its ` +
                'task() gives more. Options of a step also reach the workflows that are under way.');
        if (MINIFIED.test(step.cause?.classes?.[0] ?? ''))
            warn(this.run, `the error of step ${name} has the class ${step.cause.classes[0]}. A ` +
                'replay knows a class by its name, so let a minifier keep the names of classes.');
        if (cause)
            this.#thrown.set(failure, cause.cause);
        throw failure;
    }

    /** No variable of the awaiting code may keep the function's promise: see cut_off_steps.js.
     * @param {import('./steps/current.js').Within} step @param {(step: {key: string}) => unknown} fn
     * @param {(value: unknown) => unknown} take */
    #call(step, fn, take) {
        return followed(step, inside.run(step, fn, new StepArgument(this.run, step.name)), take);
    }

    /** @param {string} name */
    #blockNote(name) {
        if (!this.#hasBlocked)
            warn(this.run, `step ${name} has blocked the event loop. The steps beside it stood ` +
                'still, and their timeouts went on. Await an asynchronous call instead.');
        this.#hasBlocked = true;
    }

    /** @param {string} name @param {import('./journal/journal.js').Step} step @param {Outcome} [failure] */
    #retryOf(name, step, failure) {
        (this.#retrying ??= new Map()).set(name, failure);
        this.journal.retryNote(step.until ?? 0);
        return WAITS;
    }

    /** @param {string} name @param {string} took @param {unknown} err @param {Rules} rules
     * @param {number} outlasted the ms of the longest timer that has begun with the step and has
     *     fired meanwhile, or 0 */
    async #fail(name, took, err, rules, outlasted) {
        this.journal.check(); // the cancel may have caused the error
        const its = this.#tryOf(name, rules) ?? {number: 0, isLast: this.run.isLastAttempt};
        const {error, error_class, retry, limit} = failureFrame(err, whyNoTry(
            its.number, its.isLast, rules.retries !== undefined || 'retry_failed' in this.run.task));
        const value = {error, error_class, cause: causeStored(err), ...rules.notes, ...outlasted && {outlasted}};
        const retryOn = rules.retryOn ?? registry.tasks.get(this.run.function)?.retryOn;
        const isLast = retry === undefined ? isFinal(err, retryOn) : retry === 'never';
        const detail = isLast ? ' never'
            : this.journal.restartClock ? (limit ? ' holds' : '') + detailOf(this.run.task, rules, retry, err) : '';
        const step = await this.journal.ask('fail', name, took + detail, jsonWrite(value));
        if (step.status === 'RETRYING')
            throw this.#retryOf(name, step, {error: err});
        return 'error' in step ? step : {...value, ...step};
    }

    get waits() {
        return this.#waits ??= new Waits(this, this.#turns, this.#overlaps, {
            hasEnded: () => this.#outcome !== undefined || this.#startsOver,
            isWorking: () => this.#working.size > 0,
            rest: (name, onWake) => this.#rest(name, onWake)});
    }

    /** Lets a wait that has lost a race not count as under way until it is woken.
     * @param {string} name @param {(wake: () => void) => void} onWake gets the function for that
     * @returns {Promise<void>} */
    #rest(name, onWake) {
        if (this.#stop === undefined && this.journal.steps.has(name))
            this.replay?.stepNote(name, this.journal.steps, true);
        const waits = this.#waits;
        return new Promise((go) => {
            onWake(() => {
                if (waits !== this.#waits) // A later run does the wait again.
                    return;
                if (this.#stop !== undefined || this.#isOver)
                    return this.#pause.lateNote();
                this.#nBusy++;
                go();
            });
            this.#nBusy--;
            this.#endSoon();
        });
    }

    /** @param {ConstructorParameters<typeof Wait>} given */
    wait(...given) {
        const wait = new Wait(...given);
        const wrong = (wait.isAny || wait.own !== undefined) && nameError(wait.listed);
        if (wrong)
            throw wrong;
        return wait.promise = /** @type {StepPromise} */ (
            this.begin('signal', wait.given, (name) => this.waits.signal(wait, name), wait));
    }
}

module.exports = {Workflow, nameError};
