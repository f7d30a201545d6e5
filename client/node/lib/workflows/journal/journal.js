// SPDX-License-Identifier: MIT
// The stored steps of a workflow as one run sees them, and the frames that read and
// change them (worker/PROTOCOL.md, Workflows).
'use strict';
const {checkMode} = require('../../base/check_mode.js');
const {StintError} = require('../../base/errors.js');
const {jsonWrite} = require('../../base/json.js');
const {isLarge} = require('../../control/large_values.js');
const {markFinal} = require('../../runs/outcome.js');

/** A step as frames have it, with the members of its value.
 * @typedef {Record<string, any>} Step */

// A step cannot go on, for a reason that is not its function's. The run fails with `error`.
// The workflow must not catch that: it would undo work because of something that a later
// run does not see.
class Trouble {
    /** @param {unknown} error */
    constructor(error) {
        this.error = error;
    }
}

// Redis has no room for a large value. Its step then fails.
class NoRoom extends Trouble {}

// A step throws this if it must not begin, because the run has to end.
const LEAVES = Symbol('the run leaves');

// A step throws this if it cannot end in this run.
const WAITS = Symbol('the step waits');

const REPLAY_TICK_MS = 10; // A replay tells the worker of one step in this time.

/** Returns the members of a frame that stores the same result as a large value, if it has a result.
 * @param {string} members */
function asLarge(members) {
    const [, head, rest = ''] = /^(.*?),"value":(.*)$/s.exec(members) ?? [];
    const key = /^\{"(?:result|outcomes)":/;
    return key.test(rest) && `${head},"large":true,"value":${rest.replace(key, '{"result":')}`;
}

class Journal {
    /** @type {Map<string, Step>} the steps that earlier runs have stored */
    steps = new Map();
    /** For each call of this run, the option `caller` of its children.
     * @type {Map<string, string>} */
    callers = new Map();
    /** @type {Map<string, number>} the index of each FAILED step */
    failed = new Map();
    /** For each step under way, 1 + the highest index of the failures that the handler had
     * seen when the step began. A requeue keeps these.
     * @type {Map<string, number>} */
    seen = new Map();
    /** The steps whose work the worker takes to be under way, each with the time from which it
     * is late. The worker's time is never earlier.
     * @type {Map<string, number>} */
    open = new Map();
    /** For each step under way, the `place` of its last answer. The code behind an answer
     * takes more microtasks for a failure, so it does not tell the order in which Redis has them.
     * @type {Map<string, number>} */
    heard = new Map();
    place = () => 0; // see Turns.place
    #lateMs = Infinity; // No open step is late before this time.
    #retryMs = Infinity; // when the first retry is due
    #replayMs = performance.now() + REPLAY_TICK_MS; // when to tell of the next stored step
    clockOffsetMs = 0; // Redis's clock less ours
    isLoaded = false;
    isChanged = false; // this run has sent a step, and has not only replayed some
    isStrict = false; // the run only tests a replay, which must not differ
    mustLeave = false; // no new step may begin
    isStopEarly = false; // see Run.stopEarly
    isCancelQuiet = false; // A step learns of the cancel only from run.signal or run.isCancelled.
    nCancelLooks = 0; // how often steps have taken the signal, or have found the run cancelled
    /** Is told that the run's timeout begins anew, with so many ms or else the task's, and returns
     * when it ends. A direct call has no such clock.
     * @type {((ms?: number) => number) | undefined} */
    restartClock;
    #runId;
    #send;
    #n = 0;
    /** @type {Map<number, {resolve: (answer: any) => void, reject: (why: Trouble) => void,
     *     name?: string, hasPieces?: boolean, members: string}>} */
    #asked = new Map();
    /** @type {Trouble | undefined} */
    #end;

    /** @param {string} runId
     * @param {(frame: string, mayWait?: boolean) => void} send */
    constructor(runId, send) {
        this.#runId = JSON.stringify(runId);
        this.#send = send;
    }

    /** Is told that a warm copy goes on in another run.
     * @param {string} runId @param {Map<string, Step>} steps */
    renew(runId, steps) {
        this.steps = steps;
        this.#runId = JSON.stringify(runId);
        this.#lateMs = this.#retryMs = Infinity;
        this.isLoaded = true;
        this.isChanged = false;
        this.open.clear();
        this.restartClock?.();
        this.#failuresNote();
    }

    /** Takes a frame "stepped".
     * @param {Record<string, any>} answer */
    hear(answer) {
        const asked = this.#asked.get(answer.n);
        this.#asked.delete(answer.n);
        const large = answer.code === 'TOOBIG' && asked && !asked.hasPieces && asLarge(asked.members);
        if (large) { // The journal is full, but has room for a reference.
            this.#post({...asked, members: large, hasPieces: true});
            return;
        }
        if (asked?.name !== undefined)
            this.heard.set(asked.name, this.place());
        if (this.open.size === 0)
            this.restartClock?.();
        if (answer.step?.status === 'FAILED')
            this.failed.set(answer.step.name, answer.step.index);
        if (answer.code === undefined) {
            asked?.resolve(answer);
            return;
        }
        const err = new StintError(answer.code, answer.error);
        const Kind = asked?.hasPieces && err.code === 'TOOBIG' ? NoRoom : Trouble;
        asked?.reject(new Kind(['INVALID', 'TOOBIG'].includes(err.code) ? markFinal(err) : err));
    }

    /** Ends all waits for an answer, since the run is cancelled or over.
     * @param {unknown} why */
    hangUp(why) {
        this.#end ??= new Trouble(why);
        this.#asked.forEach(({reject}) => reject(this.#end));
        this.#asked.clear();
    }

    // Throws if the run is cancelled or over.
    check() {
        if (this.#end !== undefined)
            throw this.#end;
    }

    /** Tells whether the end of the run may have cut a step short.
     * @param {number} nCancelLooks at the start of that step */
    mayHaveCut(nCancelLooks) {
        return this.#end !== undefined && !this.isStopEarly &&
            !(this.isCancelQuiet && nCancelLooks === this.nCancelLooks);
    }

    #isOneLate() {
        if (performance.now() < this.#lateMs)
            return false;
        this.#lateMs = [...this.open.values()].reduce((a, b) => Math.min(a, b));
        return performance.now() >= this.#lateMs;
    }

    /** Is told that a step is tried again at that time of Redis's clock.
     * @param {number} untilMs */
    retryNote(untilMs) {
        this.#retryMs = Math.min(this.#retryMs, untilMs - this.clockOffsetMs);
    }

    isRetryDue() {
        return this.#retryMs !== Infinity && performance.now() >= this.#retryMs;
    }

    /** Tells `stint check` of a step.
     * @param {string} op @param {string} name @param {boolean} [hasReadState] */
    checkTell(op, name, hasReadState) {
        this.#send(`{"type":"step","run":${this.#runId},"n":${this.#n++},${
            JSON.stringify({op, name, has_read_state: hasReadState}).slice(1)}`);
    }

    /** Tells the worker that the work of a step begins. Throws LEAVES if the run has to end: the
     * worker shuts down, another step is late, or a retry is due and no step is under way.
     * @param {string} name @param {string} op @param {number} [timeoutMs] */
    begin(name, op, detail = '', timeoutMs = undefined) {
        this.check();
        if (checkMode.isOn)
            this.checkTell('would_begin', name);
        if (this.mustLeave || (this.open.size > 0 ? this.#isOneLate() : this.isRetryDue()))
            throw LEAVES;
        if (this.restartClock === undefined)
            return;
        const lateMs = this.restartClock(timeoutMs);
        this.open.set(name, op === 'begin_call' ? Infinity : lateMs);
        this.#lateMs = Math.min(this.#lateMs, lateMs);
        this.#send(`{"type":"step","run":${this.#runId},"n":${this.#n++},"op":"${op}","name":${
            JSON.stringify(name)},"detail":"${detail} seen=${this.seen.get(name)}"${
            timeoutMs ? `,"timeout_ms":${timeoutMs}` : ''}}`);
    }

    /** Begins the timeout anew after a stored step, which sends no frame. Most replays are so
     * quick that they need not tell the worker.
     * @param {string} name */
    replayedNote(name) {
        const nowMs = performance.now();
        if (this.restartClock === undefined || this.open.size > 0 || nowMs < this.#replayMs ||
            this.#end !== undefined)
            return;
        this.#replayMs = nowMs + REPLAY_TICK_MS;
        this.restartClock();
        this.#send(`{"type":"step","run":${this.#runId},"n":${this.#n++},"op":"abandon","name":${
            JSON.stringify(name)}}`);
    }

    /** @param {string} members @param {string} [name] of the step @param {boolean} [hasPieces]
     * @returns {Promise<Record<string, any>>} */
    #exchange(members, name, hasPieces) {
        return new Promise((resolve, reject) => {
            // Even a cancelled run stores the children that it has queued, but it does not wait.
            this.#post({resolve, reject, name, hasPieces, members});
            this.check();
        });
    }

    #post(asked) {
        const n = this.#n++;
        this.#asked.set(n, asked);
        this.#send(`{"type":"step","run":${this.#runId},"n":${n},${asked.members}}`, true);
    }

    /** Asks for the slots of a step.
     * @param {string} name @param {string[]} limits @param {Record<string, number>} [costs]
     * @returns {Promise<'OK' | 'WAITING' | 'IGNORED'>} */
    async take(name, limits, costs) {
        this.check();
        return (await this.#exchange(JSON.stringify({op: 'take', name, limits, costs}).slice(1, -1))).verdict;
    }

    /** @param {string} name @param {Record<string, number>} spent @param {Record<string, number>} hold */
    give(name, spent, hold) {
        this.#send(`{"type":"step","run":${this.#runId},"n":${this.#n++},${
            JSON.stringify({op: 'give', name, spent, hold}).slice(1)}`);
    }

    async load() {
        for (let from = '0'; from !== undefined;) {
            const {steps, next} = await this.#exchange(`"op":"load","detail":"${from}"`);
            for (const step of steps)
                this.steps.set(step.name, step);
            from = next;
        }
        this.#failuresNote();
        await this.valuesLoad(this.steps.values());
        this.isLoaded = true;
    }

    #failuresNote() {
        for (const {name, status, index} of this.steps.values())
            if (status === 'FAILED')
                this.failed.set(name, index);
    }

    /** Loads the steps that are new since a version of the journal, or were open then. Returns undefined
     * if that version does not count any more, or if the worker knows no versions.
     * @param {string} since is empty for all @returns {Promise<{steps: Step[], version: string} | undefined>} */
    async changes(since) {
        const steps = [];
        /** @type {Record<string, any>} */
        let page = {next: '0', version: since};
        for (;;) {
            page = await this.#exchange(`"op":"load","detail":"${page.next}","since":"${since && page.version}"`);
            if (page.version === undefined || (since && !page.cached))
                return undefined;
            page.steps.forEach((step) => steps.push(step));
            if (page.next === undefined)
                return {steps, version: page.version};
        }
    }

    /** Gives these steps their large results.
     * @param {Iterable<Step>} steps */
    async valuesLoad(steps) {
        for (const step of steps) {
            if (step.large_result === undefined || step.blob || 'result' in step)
                continue;
            await this.valueLoad(step);
            if (step.kind === 'part') // a page of a call's results
                step.outcomes = step.result;
        }
    }

    /** Gives a step its large result.
     * @param {Step} step */
    async valueLoad(step) {
        step.result = (await this.#exchange(`"op":"value","name":${JSON.stringify(step.name)
            },"detail":"${step.large_result.digest}"`)).result;
    }

    /** Stores the JSON of a step's result. If the step has that result now, the answer may lack
     * `step`.
     * @param {string} name @param {number} ms @param {string} result
     * @param {{blob?: true, before?: string}} [beside] further members of the step's value
     * @returns {Promise<{step?: Step}>} */
    complete(name, ms, result, beside) {
        this.isChanged = true;
        this.open.delete(name);
        const members = beside && jsonWrite(beside).slice(1, -1);
        const how = beside?.blob ? '"large":true' : isLarge(result) ? '"brief":true,"large":true' : '"brief":true';
        return this.#exchange(`"op":"complete",${how},"name":${JSON.stringify(name)
            },"detail":"${ms} seen=${this.seen.get(name)}","value":{"result":${result}${
            members ? `,${members}` : ''}}`, name, how.includes('large'));
    }

    /** Returns the step as it stands after the operation. It may lack the value just sent.
     * @param {string} op @param {string} name @param {string} detail
     * @param {string} value the JSON of an object, or nothing
     * @param {string[]} [children] @returns {Promise<Step>} */
    async ask(op, name, detail = '', value = '', children = undefined) {
        this.isChanged = true;
        if (op === 'complete' || op === 'fail' || op === 'join')
            this.open.delete(name);
        const seen = this.seen.has(name) ? ` seen=${this.seen.get(name)}` : '';
        const large = value.startsWith('{"result":') && isLarge(value) ? ',"large":true' : '';
        const {step, caller} = await this.#exchange(
            `"op":"${op}","name":${JSON.stringify(name)},"detail":${JSON.stringify(detail + seen)}${
                value && `${large},"value":${value}`}${
                children ? `,"children":${JSON.stringify(children)}` : ''}`, name, large !== '');
        if (op === 'call')
            this.callers.set(name, caller);
        return step;
    }
}

module.exports = {Journal, LEAVES, NoRoom, Trouble, WAITS};
