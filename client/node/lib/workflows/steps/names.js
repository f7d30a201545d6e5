// SPDX-License-Identifier: MIT
// Counts the names of a run's steps, and refuses a count that depends on which branch is faster.
// Where a count only may give a step the value of another, it warns: a deployment may move a step,
// and a replay cannot tell that from a step that has taken another's name.
'use strict';
const {executionAsyncId} = require('node:async_hooks');

const {StintError} = require('../../base/errors.js');
const {nextTick} = require('../../base/real_timers.js');
const {markFinal} = require('../../runs/outcome.js');
const {isInRace} = require('../branches/causes.js');
const {isLateBranch, nMembers, orderNote} = require('../branches/failed_alls.js');
const {Trouble} = require('../journal/journal.js');
const {warn} = require('../warn.js');

/** @typedef {import('../journal/journal.js').Step} Step */

const STRAYS_MIN = 3;
const RESOLVED = Promise.resolve();

/** @param {string} given @param {number} count */
const counted = (given, count) => count === 1 ? given : `${given}#${count}`;
/** @param {string} name */
const withoutRound = (name) => name.replace(/[#0-9]/g, '');

class StepNames {
    #run;
    /** @type {Map<string, number>} how many steps have begun with each name */
    counts = new Map();
    /** @type {Map<string, number>} for each name, the async id at its last step. Each await changes
     * that id while branches/outside_awaits.js watches the run */
    #asyncIds = new Map();
    /** @type {object | undefined} It is set while the handler acts in the order of a replay. */
    #ordered = {};
    /** @type {Set<string>} the steps whose counts depend on which branch is faster */
    racing = new Set();
    #hasStoredRace = false;
    #hasWarnedOfTwins = false;
    #hasWarnedOfOrder = false;
    /** @type {{wait: Step} | undefined} the last stored wait that the branch has passed whose turn
     * it is */
    turn;

    /** @param {import('../../worker/run.js').Run} run */
    constructor(run) {
        this.#run = run;
    }

    /** Returns the name with its count.
     * @param {string} given @param {Map<string, unknown>} working the names of the steps under way
     * @param {boolean} isBeside another branch has a step or a wait that has not ended */
    count(given, working, isBeside) {
        const count = (this.counts.get(given) ?? 0) + 1;
        this.counts.set(given, count);
        const isRepeated = count > 1 && this.#asyncIds.get(given) !== executionAsyncId();
        const name = counted(given, count), isLate = isLateBranch(this.#run);
        const races = isInRace(this.#run, given, name, isLate);
        if (races)
            this.racing.add(name);
        const mayRace = races === undefined && isRepeated && (isLate || working.has(counted(given, count - 1)) ||
            (!this.#ordered && (isBeside || nMembers.get(this.#run))));
        if ((races || mayRace) && !this.#hasWarnedOfTwins) {
            this.#hasWarnedOfTwins = true;
            warn(this.#run, `if branches that run at the same time share the step name ${given}, and ` +
                'await anything but steps, a replay can swap their values. Give each step a name of its ' +
                'own. One branch may repeat a name.');
        }
        this.#asyncIds.set(given, executionAsyncId());
        return name;
    }

    /** Does what `count` does, for a caller that finds its stored step by itself.
     * @param {string} given @param {number} count */
    choose(given, count) {
        this.counts.set(given, Math.max(this.counts.get(given) ?? 0, count));
        return counted(given, count);
    }

    /** Refuses a new step that is `racing`. A workflow that has stored such a step goes on, because
     * new names would repeat its work.
     * @param {string} name @param {boolean} isStored */
    raceCheck(name, isStored) {
        if (!this.racing.has(name))
            return;
        this.#hasStoredRace ||= isStored;
        if (!this.#hasStoredRace)
            throw new Trouble(markFinal(new StintError('INVALID', `branches share the step name ${
                name.split('#')[0]}, and await something that is no step, so a replay could swap ` +
                "their values. Put the item's id into the name, or await only steps")));
    }

    /** Is told that a branch gets an outcome. A lone one may take its time.
     * @param {boolean} isBeside see `count` */
    turnNote(isBeside) {
        const turn = this.#ordered = {};
        if (nMembers.get(this.#run))
            orderNote(this.#run);
        if (isBeside || nMembers.get(this.#run))
            RESOLVED.then(() => nextTick(() => {
                if (this.#ordered === turn)
                    this.#ordered = undefined;
            }));
    }

    /** Is told that a branch gets the outcome of a stored step. Warns if that was stored before a
     * wait that the branch has passed.
     * @param {Step} step @param {Step | undefined} wait that of the turn in which the step began */
    storedNote(step, wait) {
        const isEarlier = wait !== undefined && step.index < wait.index;
        if (isEarlier && !this.#hasWarnedOfOrder) {
            this.#hasWarnedOfOrder = true;
            warn(this.#run, `step ${step.name} was stored before step ${wait.name}, and now ` +
                'comes after it. It returns what is stored. If a deployment has removed an ' +
                'earlier step with that name, this one has been skipped.');
        }
        const last = isEarlier || step.kind === 'step' ? wait : step;
        const turn = this.turn = last && {wait: last};
        if (turn !== undefined)
            Promise.resolve().then(() => nextTick(() => {
                if (this.turn === turn)
                    this.turn = undefined;
            }));
    }

    /** @param {string} given */
    nextOf(given) {
        return counted(given, (this.counts.get(given) ?? 0) + 1);
    }

    /** Returns true if this run has come to the step.
     * @param {string} name with its count */
    hasComeTo(name) {
        const [given, count = 1] = name.split('#');
        return (this.counts.get(given) ?? 0) >= Number(count);
    }

    /** Returns the first step that has done work or read a signal, among those that are stored behind
     * all to which the run has come. If the workflow has stood in a later round, only new steps follow that.
     * @param {Map<string, Step>} steps @returns {string | undefined} */
    workAhead(steps) {
        const rounds = new Set([...this.counts.keys()].map(withoutRound));
        let found;
        for (const [name, step] of steps) {
            const {kind = 'part', status} = step;
            if (kind !== 'part' && this.hasComeTo(name))
                found = undefined;
            else if (found && (status === 'WAITING' || status === 'RETRYING') && rounds.has(withoutRound(name)))
                break;
            else if (kind === 'call' || (kind === 'signal' && 'result' in step) ||
                     (kind === 'step' && status === 'COMPLETED'))
                found ??= name;
        }
        return found;
    }

    /** Warns of the stored steps to which the run has not come.
     * @param {Map<string, Step>} steps @param {import('../journal/replay.js').Replay | undefined} replay
     * @param {boolean} isOver no later run comes to them */
    endNote(steps, replay, isOver) {
        const stored = [...steps.values()].filter(({kind}) => (kind ?? 'part') !== 'part');
        const strays = stored.map(({name}) => name).filter((name) => !this.hasComeTo(name));
        const nBegun = [...this.counts.values()].reduce((sum, n) => sum + n, 0);
        const hasNew = nBegun > stored.length - strays.length;
        const missed = replay?.hasReadState // The handler may skip steps because of that.
            ? strays.filter((name) => this.counts.has(name.split('#')[0])) : strays;
        if (missed.length >= STRAYS_MIN && hasNew)
            warn(this.#run, `this run has begun a new step, and has not come to ${
                missed.length} stored steps, such as ${
                missed.at(-1)}. Does a name differ from run to run? Does the handler read the ` +
                'clock or other data outside a step? Otherwise a deployment has sent it into another ' +
                'branch. It may rely on work that those steps have undone.');
        else if (hasNew && missed.includes(replay?.last?.name) && !isOver)
            warn(this.#run, `this run ends at a new step, before the stored step ${missed[0]}. ` +
                'A new step or branch also acts on the workflows that have passed its place. ' +
                'The progress and the saved state stay as they were.');
        else if (missed.length > 0 && (isOver || hasNew))
            warn(this.#run, `this run has not come to the stored step ${missed[0]}. It may have ` +
                'repeated, undone or skipped work if the handler reads data outside a step, or if a ' +
                'deployment has added a wait or a branch before that step, renamed it, or removed ' +
                'another with its name. Removing just that step is harmless.');
    }
}

module.exports = {StepNames};
