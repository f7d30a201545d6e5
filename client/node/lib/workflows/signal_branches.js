// SPDX-License-Identifier: MIT
// Lets startOver wait for a branch that acts on a later signal than its caller has read, because that
// signal does not come again.
//
// The caller has computed its arguments already. So the run stores a step HOLD, which names the
// caller's last step, and ends. Each replay gives the outcome of that step only when those branches
// are done, as if it had taken longer.
//
// The handler gets one outcome at a time, so a new step belongs to the branch of the last outcome.
'use strict';
const {HOLD} = require('./journal.js');
const {warn} = require('./racing_waits.js');

/** @typedef {import('./step_promise.js').StepPromise} StepPromise */
/** @typedef {object} Branch
 * @property {string} root the wait at which it took its first signal, or ''
 * @property {number} last the number of its last signal
 * @property {string} latest the wait that took that */
/** @typedef {{branch: Branch, kind: string, promise: StepPromise, hasTimeout: boolean}} Open */

/** @type {Branch} */
const WITHOUT_SIGNAL = {root: '', last: 0, latest: ''};

/** @param {string} name */
const stemOf = (name) => name.replace(/[#\d]/g, '');

/** Tells whether a branch is back at its first or its last signal.
 * @param {string} name @param {Open} step */
const listens = (name, {kind, branch: {root, latest}}) =>
    kind === 'signal' && (root === '' || [root, latest].map(stemOf).includes(stemOf(name)));

class SignalBranches {
    #current = WITHOUT_SIGNAL;
    #nSignals = 0;
    /** The waits for signals, and the steps of the branches that have one.
     * @type {Map<string, Open>} */
    #open = new Map();
    /** @type {string | undefined} the last outcome, until a step begins */
    #outcome;
    /** @type {{after: number, give: () => void}[]} the outcomes that are held back now */
    #held = [];
    /** @type {Set<string>} the steps that this run has held back */
    #wereHeld = new Set();
    /** @type {string | undefined} the last step of the caller of startOver */
    #caller;
    mustHold = false; // That caller has to wait.
    #flow;
    #turns;
    #busyAdd;

    /** @param {import('./workflow.js').Workflow} flow @param {import('./replay.js').Turns} turns
     * @param {(n: number) => void} busyAdd changes the number of the steps under way */
    constructor(flow, turns, busyAdd) {
        this.#flow = flow;
        this.#turns = turns;
        this.#busyAdd = busyAdd;
    }

    /** @param {string} kind @param {string} name @param {StepPromise} promise
     * @param {boolean} hasTimeout of a wait for a signal */
    begin(kind, name, promise, hasTimeout) {
        this.#outcome = undefined;
        if (this.#current.root || kind === 'signal')
            this.#open.set(name, {branch: this.#current, kind, promise, hasTimeout});
    }

    /** @param {string} name @param {boolean} isSignal Its outcome is a signal. */
    end(name, isSignal) {
        const branch = this.#open.get(name)?.branch ?? WITHOUT_SIGNAL;
        this.#current = isSignal ? {root: branch.root || name, last: ++this.#nSignals, latest: name} : branch;
        this.#open.delete(name);
        this.#outcome = name;
        if (this.#held.length > 0) {
            this.#busyAdd(1);
            this.#turns.takeFirst(() => this.#release());
        }
    }

    /** A race gives up its own members, and within them all but a run.step.
     * @param {Open} step */
    #isWanted({kind, promise}) {
        return !promise.hasLost && (kind === 'step' || this.#flow.overlaps.nRacedBranches === 0);
    }

    /** Returns a step that acts on a signal with a higher number.
     * @param {number} after */
    #acting(after) {
        for (const [name, step] of this.#open)
            if (step.branch.last > after && this.#isWanted(step) &&
                (step.kind !== 'signal' || (step.hasTimeout && !listens(name, step))))
                return name;
        return undefined;
    }

    // ---- The run that calls startOver ---------------------------------------

    startOver() {
        const {root, last} = this.#current;
        this.#caller = this.#outcome;
        this.mustHold = this.#caller !== undefined && !this.#wereHeld.has(this.#caller) &&
            this.#acting(last) !== undefined;
        // What the caller has begun and given up needs no warning.
        for (const [name, step] of this.#open) {
            const isEarlier = step.branch.last <= last;
            if (isEarlier && step.kind === 'signal')
                step.branch = WITHOUT_SIGNAL;
            if (step.promise.hasLost ||
                (isEarlier && root && step.branch.root === root && !this.#isWanted(step)))
                this.#open.delete(name);
        }
    }

    /** Is told of a signal that was on its way when the run stopped.
     * @param {string} name of its wait */
    lateNote(name) {
        const wait = this.#open.get(name);
        if (wait === undefined)
            return;
        Object.assign(wait, {branch: {...wait.branch, root: name}, kind: 'step'}); // for the warning
        this.mustHold ||= this.#caller !== undefined && !(this.#wereHeld.has(this.#caller) &&
            this.#flow.journal.steps.get(name)?.status === 'COMPLETED');
    }

    holdStore() {
        const {journal} = this.#flow;
        this.mustHold = false;
        return journal.ask('complete', `${HOLD}#${journal.nHolds + 1}`, '0 seen=0',
                           JSON.stringify({result: this.#caller}));
    }

    /** Is told that the run ends.
     * @param {boolean} startsOver */
    report(startsOver) {
        const cut = startsOver && [...this.#open].find(([name, step]) => !listens(name, step));
        const awaited = this.#held.length > 0 && this.#acting(this.#held[0].after);
        if (cut)
            warn(this.#flow.run, `startOver ends the branch of step ${cut[0]}, which still acts on a ` +
                `signal that step ${cut[1].branch.root} has taken. That signal does not come again. ` +
                'Await the branch first, or handle signals in one loop with run.waitAny.');
        else if (awaited)
            this.#flow.run.log(`startOver waits for step ${awaited}, which acts on a signal.\n`);
    }

    // ---- Its replays --------------------------------------------------------

    /** Takes what gives the outcome of a step, if a HOLD names that.
     * @param {string} name @param {boolean} isSignal @param {() => void} give */
    holds(name, isSignal, give) {
        const {journal, replay} = this.#flow, hold = journal.holds?.get(name);
        if (hold === undefined || this.#wereHeld.has(name))
            return false;
        this.#wereHeld.add(name);
        replay?.stepNote(name, journal.steps, true);
        const after = isSignal ? this.#nSignals : this.#open.get(name)?.branch.last ?? 0;
        this.#turns.take(hold, () => {
            this.#held.push({after, give});
            this.#release();
        });
        return true;
    }

    // Its turn counts as a step under way, which `give` ends.
    #release() {
        const at = this.#held.findIndex(({after}) => this.#acting(after) === undefined);
        if (at < 0)
            this.#busyAdd(-1);
        else
            this.#held.splice(at, 1)[0].give();
    }
}

module.exports = {SignalBranches};
