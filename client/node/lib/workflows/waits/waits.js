// SPDX-License-Identifier: MIT
// Ends the sleeps, the waits for signals and the calls of one run, in the order of their events.
//
// A stored wait is *dated* if it has a deadline or a signal, and gets its turn by that time. A new
// wait learns its time from Redis, and a call from its children. So both go before the dated waits,
// and join their line if their own event came later. A wait yields only to older ones, or two could
// yield to each other.
'use strict';
const {givenOf} = require('../branches/racing_waits.js');
const {WAITS} = require('../journal/journal.js');
const {warn} = require('../warn.js');
const {StoredWaits} = require('./signals.js');

/** @typedef {import('../journal/journal.js').Step} Step */
/** @typedef {import('../steps/promise.js').StepPromise} StepPromise */
/** @typedef {import('./signals.js').Wait} Wait */

// The deadline of a look for a signal that a deployment has added at a place that the workflow has
// passed. The signal stays for where the workflow stands.
const LONG_AGO = '1';
const NEVER = 1e14; // the date of a stored wait without one, beside dated waits

class Waits {
    /** @type {Map<string, Step>} the sleeps and the waits that have ended in this run */
    #ended = new Map();
    /** @type {(() => void)[]} These wake the waits that ask when the run has nothing else to do. */
    losers = [];
    /** @type {{name: string, until: number} | undefined} the open wait that ends first */
    #first;
    #listener = ''; // the rival of stored waits: the last new wait that was told WAITING
    #hasWaited = false; // Until a stored wait is told WAITING, the others ask one by one.
    /** @type {boolean | undefined} */
    #isOneDated;
    /** @type {Promise<unknown> | undefined} settles when the new waits have asked for their signals */
    #asking;
    /** @type {StoredWaits | undefined} once a replay has a new wait */
    stored;
    #flow;
    #journal;
    #turns;
    #overlaps;
    #host;

    /** @param {import('../workflow.js').Workflow} flow @param {import('../journal/turns.js').Turns} turns
     * @param {import('../branches/racing_waits.js').Overlaps} overlaps
     * @param {object} host
     * @param {() => boolean} host.hasEnded the handler has ended, or starts over
     * @param {() => boolean} host.isWorking a run.step is under way
     * @param {(name: string, onWake: (wake: () => void) => void) => Promise<void>} host.rest */
    constructor(flow, turns, overlaps, host) {
        this.#flow = flow;
        this.#journal = flow.journal;
        this.#turns = turns;
        this.#overlaps = overlaps;
        this.#host = host;
    }

    get #hasDated() {
        return this.#isOneDated ??= this.#journal.restartClock !== undefined &&
            [...this.#journal.steps.values()].some((step) => step.status === 'WAITING' && step.until);
    }

    // ---- Calls --------------------------------------------------------------

    /** Lets the dated waits wait while an open call looks at its children.
     * @template T @param {Step | undefined} stored @param {Promise<T>} call */
    looking(stored, call) {
        return ['WAITING', 'REQUEUED'].includes(stored?.status) && this.#hasDated
            ? this.#turns.looking(call) : call;
    }

    /** Is told that the last child of a call has ended at the time `stop`. The waits that have ended
     * by then go first.
     * @param {Step} call @param {number} stop */
    async follow(call, stop) {
        if (!this.#hasDated)
            return;
        await this.#turns.beforeOpen();
        if (this.#turns.rival?.until <= stop)
            await this.#turns.looking(this.#turns.next({...call, until: stop + 0.5}), -1);
    }

    // ---- Sleeps and signals -------------------------------------------------

    /** @param {string} name @param {string} detail */
    async sleep(name, detail) {
        await this.#waited(name, 'sleep', detail);
    }

    /** Returns the name under which a wait goes on that is not stored.
     * @param {Wait} wait */
    async nameOf(wait) {
        const {steps, seen} = this.#journal;
        const step = (this.stored ??= new StoredWaits(steps, this.#flow.names)).atPlaceOf(wait)?.step;
        if (step !== undefined)
            await this.#turns.atStartOf(step);
        const kept = this.stored.keptName(wait, step);
        if (kept !== undefined)
            seen.set(kept, seen.get(wait.key)).delete(wait.key);
        return kept ?? wait.key;
    }

    // Lets a step begin only if the replay bears out the waits that have changed.
    async prove() {
        await this.#turns.beforeOpen();
        const trouble = this.stored.disproof();
        if (trouble !== undefined)
            throw trouble;
    }

    /** @param {Wait} wait @param {string} name */
    async signal(wait, name) {
        const {steps} = this.#journal, listed = wait.heard;
        if (steps.size > 0 && !steps.has(name)) // The other branches come to their stored waits first.
            await (this.#hasDated ? this.#turns.beforeOpen() : this.#turns.next());
        this.stored?.check(wait, name);
        const isTooLate = wait.deadline === '+0' && this.#flow.replay?.isAtPassedPlace && !steps.has(givenOf(name));
        const deadline = isTooLate ? LONG_AGO : wait.deadline;
        const step = await this.#waited(name, 'signal', listed ? `${deadline} any=${listed}#` : deadline, wait);
        this.stored?.endCheck(wait, name, step);
        return wait.resultOf(name, step);
    }

    /** @param {string} name @param {string} op @param {string} detail
     * @param {Wait} [wait] if it waits for a signal */
    async #waited(name, op, detail, wait) {
        const step = this.#journal.steps.get(name), isNewWait = !step && op === 'signal';
        if (step?.status === 'COMPLETED')
            return step;
        // A signal that nobody can use any more stays for a later wait.
        const hasLost = () => op === 'signal' && (this.#host.hasEnded() || wait.promise?.hasLost ||
            (this.#host.isWorking() && this.#overlaps.open(wait.key)?.isBehind));
        let answered = isNewWait && this.#hasDated && await this.#beforeRivals(name, detail, hasLost);
        const until = step && (step.until || (this.#hasDated ? NEVER : 0));
        // The stored outcomes tell which waits have lost.
        if (!answered && this.#journal.steps.size > 0 && (!isNewWait || this.#hasDated))
            await this.#turns.next({until, index: step?.index});
        const yields = wait && this.#overlaps.open(wait.key)?.yields;
        if (!answered && yields)
            await this.#turns.next();
        const ask = () => {
            const rival = step && op === 'signal' ? this.#listener : '';
            const answer = hasLost() ? undefined : this.#journal.ask(op, name, detail + rival);
            return answer && until && !yields && !this.#hasWaited ? this.#turns.hold(answer) : answer;
        };
        while (!(answered ||= await (isNewWait ? this.#inLine(ask) : ask()))) {
            if (this.#host.hasEnded())
                throw WAITS;
            if (hasLost())
                await this.#host.rest(name, (wake) => this.#wakeLater(wait.promise, wake));
        }
        if (answered.status === 'COMPLETED') {
            this.#ended.set(name, answered);
            return answered;
        }
        if (answered.until && !(this.#first?.until <= answered.until))
            this.#first = {name, until: answered.until};
        this.#hasWaited ||= step !== undefined;
        if (isNewWait && this.#hasDated)
            this.#listener = ` rival=${answered.index}`;
        throw WAITS;
    }

    /** The loser of a race asks when the handler awaits it again. That cannot be seen if a function
     * stands in between, so such a loser asks when the run has nothing else to do.
     * @param {StepPromise | undefined} promise @param {() => void} wake */
    #wakeLater(promise, wake) {
        if (!promise?.hasLost) {
            this.losers.push(wake);
            return;
        }
        promise.onAsk = () => {
            promise.onAsk = undefined;
            wake();
        };
    }

    /** Lets a new wait ask before the dated ones whose events came after its signal. Returns the
     * answer, unless it has to follow all of them.
     * @param {string} name @param {string} detail @param {() => boolean} hasLost */
    async #beforeRivals(name, detail, hasLost) {
        for (let rival, index = Infinity; (rival = this.#turns.rival) && !hasLost();) {
            const step = await this.#turns.hold(this.#journal.ask(
                'signal', name, rival.index > index ? detail : `${detail} rival=${rival.index}`));
            if (step.status !== 'WAITING' || !step.until || step.until > step.start)
                return step;
            index = step.index;
            await this.#turns.next({...step, until: Math.max(step.until, rival.until)});
        }
        return undefined;
    }

    /** Lets a new wait ask for its signal when the handler has acted on those before it. So the
     * loser of a race takes none.
     * @template T @param {() => Promise<T> | undefined} ask */
    #inLine(ask) {
        const answer = this.#asking?.then(() => this.#turns.next()).then(ask) ?? ask();
        const end = () => {
            if (this.#asking === mine)
                this.#asking = undefined;
        };
        const mine = this.#asking = answer?.then(end, end);
        return answer;
    }

    /** Is told that a run.step ends during a race.
     * @param {string} name */
    overdueCheck(name) {
        if (!(this.#first?.until <= performance.now() + this.#journal.clockOffsetMs))
            return;
        warn(this.#flow.run, `the time of step ${this.#first.name} has passed during step ${name}, ` +
            'but a wait never wins against a run.step. To let it win, make that step a child.');
        this.#first = undefined;
    }

    /** Is told that a wait ends during a race, while the step `working` is under way.
     * @param {string} name @param {string} working */
    overtakingCheck(name, working) {
        const own = this.#ended.get(name);
        const taker = own && !('result' in own) &&
            [...this.#ended.values()].find((one) => one.kind === 'signal' && 'result' in one);
        if (taker)
            warn(this.#flow.run, `step ${working} acts on the signal of step ${taker.name}, and may ` +
                'lose a race, because no worker has come to that signal before the deadline. ' +
                'Instead of a race, give the wait a timeout.');
    }
}

module.exports = {Waits};
