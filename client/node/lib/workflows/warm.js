// SPDX-License-Identifier: MIT
// Keeps the function of a workflow suspended after its pause, for the setting keep_warm
// (worker/PROTOCOL.md, Staying warm). Such a *copy* is a replay that has come to the steps at which
// the function waits. To go on, it loads what has changed, and does those steps again.
//
// To drop a copy is always right. So in any doubt it is dropped, and the workflow replays.
'use strict';
const {isDeepStrictEqual} = require('node:util');

const {nextTick} = require('../base/real_timers.js');
const {watchSave} = require('./branches/outside_awaits.js');
const {hasEnded} = require('./journal/replay.js');

/** @typedef {import('./journal/journal.js').Journal} Journal */
/** @typedef {import('./journal/journal.js').Step} Step */

/** A step whose outcome the function has not got.
 * @typedef {object} Open
 * @property {() => void} again does it again
 * @property {object} [note] of an agent, which the step would store
 * @property {number} nEmitted values had been emitted before it began */

// These members of a task change from run to run. The attempt is none of them: the function may have read it.
const OF_RUN = ['fence', 'run_id', 'times_run', 'times_failed', 'start_time'];
const RECENT_CHARS_MAX = 8 << 20; // A stream holds no more.

/** Returns the step to which a part belongs, or the step itself. @param {string} name */
const ownerOf = (name) => name.replace(/#[a-z]\w*$/, '');

/** Returns what the function's path depends on. The function cannot change that.
 * @param {Record<string, any>} task @returns {{input: object, saved: unknown}} */
function snapshotOf({workflow: {generation = 0, unscheduled, undoing} = {}, step = {}, ...task}) {
    OF_RUN.forEach((key) => delete task[key]);
    return structuredClone({input: {task, generation, unscheduled, undoing, signal: step.signal}, saved: step});
}

class WarmCopy {
    /** @type {Map<string, Open>} in the order in which they began */
    #open = new Map();
    /** @type {Set<string>} the steps whose outcomes the function has got */
    #passed = new Set();
    /** @type {string[]} those of this run */
    #unconfirmed = [];
    /** @type {Map<string, Step>} the whole journal, as of #version */
    #all = new Map();
    /** @type {Map<string, Step>} the part of it that the function has not passed */
    #rest = new Map();
    #version = '';
    #isBehind = false;
    #snapshot;
    #nEmitted = 0; // values outside of steps
    #nEarlier = 0; // those that this run does not send
    /** @type {string[]} the frames of those that no ended step follows */
    #recent = [];
    #recentChars = 0;
    #nFired = 0; // timers that have fired, and for which a replay would not wait
    #isFiring = false; // The running code follows from the last of them.
    /** @type {(() => void) | undefined} */
    #watchRestore;
    /** @type {(() => void) | undefined} ends the function's run, while it is suspended */
    #end;
    maySuspend = true;
    hasReadState = false;
    /** Is told that the function is suspended. Returns false to drop it. */
    onSuspend = () => false;
    onDrop = () => {};

    /** @param {Record<string, any>} task of the function's first run */
    constructor(task) {
        this.#snapshot = snapshotOf(task);
    }

    // ---- While the function runs --------------------------------------------

    /** @param {string} name @param {() => void} again @param {object} [note] */
    beginNote(name, again, note) {
        this.#open.set(name, {again, note, nEmitted: this.#nEmitted});
    }

    // Is told that a timer of the function fires, at any time. What that changes, such as an
    // AbortSignal, is unchanged in a replay, so the function must not go on in another run.
    timerNote() {
        this.#nFired++;
        this.#isFiring = true;
        Promise.resolve().then(() => nextTick(() => this.#isFiring = false));
    }

    // Is told that a step begins. If a timer has led to that, a replay waits for that timer too.
    timerAwaitedNote() {
        if (this.#isFiring)
            this.#nFired--;
        this.#isFiring = false;
    }

    /** Is told that the function gets the outcome of a step. @param {string} name */
    endNote(name) {
        const nKept = this.#open.get(name).nEmitted - (this.#nEmitted - this.#recent.length);
        for (const text of this.#recent.splice(0, nKept))
            this.#recentChars -= text.length;
        this.#open.delete(name);
        this.#passed.add(name);
        this.#unconfirmed.push(name);
    }

    /** Counts a value that a replay would emit again, and returns its frame.
     * @param {string} runId @param {string} text of the frame, without its run */
    emitted(runId, text) {
        this.#nEmitted++;
        this.#recentChars += text.length;
        this.maySuspend &&= this.#recentChars <= RECENT_CHARS_MAX;
        if (this.maySuspend)
            this.#recent.push(text);
        return this.#emitFrame(runId, text);
    }

    /** @param {string} runId @param {string} text */
    #emitFrame(runId, text) {
        return `{"run":${JSON.stringify(runId)},"earlier":${this.#nEarlier},${text.slice(1)}`;
    }

    // ---- The pause ----------------------------------------------------------

    /** Returns false if the copy does not fit the journal any more.
     * @param {Journal} journal */
    async #load(journal) {
        const changes = await journal.changes(this.#version).catch(() => undefined);
        if (changes === undefined)
            return false;
        this.#version = changes.version;
        for (const step of changes.steps) {
            this.#all.set(step.name, step);
            this.#rest.set(step.name, step);
        }
        for (const name of this.#rest.keys()) {
            if (!this.#passed.has(ownerOf(name)))
                continue;
            if (name.endsWith('#void')) // Old code has taken back the answer of a patch.
                return false;
            this.#rest.delete(name);
        }
        return true;
    }

    /** Is told that the run pauses, and that all branches stand still.
     * @param {import('../worker/run.js').Run} run @param {Journal} journal
     * @param {() => void} end ends the run as any pause does */
    async suspend(run, journal, end) {
        this.#end = end;
        this.#watchRestore = watchSave(run);
        const isWhole = this.isStill && await this.#load(journal) && // Redis may have lost writes.
            this.#unconfirmed.splice(0).every((name) => hasEnded(this.#all.get(name)));
        // Without steps, nothing would show a requeue, and a replay costs nothing.
        if (!(isWhole && this.#version !== '' && this.isStill && !journal.mustLeave && !run.isCancelled && this.onSuspend()))
            this.drop();
    }

    // Does nothing unless the function is suspended.
    drop() {
        const end = this.#end;
        if (end === undefined)
            return;
        this.#end = undefined;
        this.maySuspend = false;
        this.onDrop();
        end();
    }

    // ---- The next run -------------------------------------------------------

    /** A call of a model has its name before it is stored. If other processes have stored calls, they
     * may have given the names to other runs of the agent. */
    #keepsAgentNames() {
        const isOurs = (name) => isDeepStrictEqual(this.#rest.get(name)?.agent, this.#open.get(name)?.note);
        return this.#open.keys().every(isOurs) || this.#rest.values().every(({agent, name}) => !agent || isOurs(name));
    }

    /** Tells whether the function can go on in a new run.
     * @param {WarmCopy} next the copy that this run would have @param {Journal} journal of that run */
    async fits(next, journal) {
        const {input, saved} = next.#snapshot, nKnown = this.#all.size;
        if (!isDeepStrictEqual(input, this.#snapshot.input) ||
            (this.hasReadState && !isDeepStrictEqual(saved, this.#snapshot.saved)) ||
            !await this.#load(journal) || !this.#keepsAgentNames())
            return false;
        this.#snapshot = next.#snapshot;
        this.#isBehind = this.#all.size > nKnown || this.#rest.values().some(
            (step) => step.kind !== 'part' && (hasEnded(step) || !this.#open.has(step.name)));
        return journal.valuesLoad(this.#rest.values()).then(() => true, () => false);
    }

    // Tells whether the function stands where it has paused.
    get isStill() {
        return this.#end !== undefined && this.#nFired === 0;
    }

    /** Lets the function go on, once its run has the new id.
     * @param {import('./workflow.js').Workflow} flow @param {(frame: string) => void} send */
    resume(flow, send) {
        this.#end = undefined;
        this.#watchRestore();
        // These values are void if the report of the pause was lost. Otherwise Redis leaves them out.
        this.#nEarlier = this.#nEmitted - this.#recent.length;
        this.#recent.forEach((text) => send(this.#emitFrame(flow.run.runId, text)));
        // The passed steps only help to check a replay, and each pass over them would cost its time.
        flow.journal.renew(flow.run.runId, new Map(this.#isBehind ? this.#all : this.#rest));
        flow.renew(this.#isBehind, this.#passed);
        [...this.#open.values()].forEach(({again}) => again());
    }
}

module.exports = {WarmCopy};
