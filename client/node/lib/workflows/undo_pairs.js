// SPDX-License-Identifier: MIT
// Decides which step an undo belongs to, and refuses a replay that gives undos in other rounds or
// under other names than are stored (worker/PROTOCOL.md, Undo).
'use strict';
const {isDeepStrictEqual} = require('node:util');

const {StintError} = require('../base/errors.js');
const {markFinal} = require('../runs/outcome.js');
const {Trouble} = require('./journal/journal.js');

/** @typedef {import('./journal/journal.js').Step} Step */

const OWED = '#owed'; // follows the name of an undo, with its count
const NAMES_SHOWN = 5;

/** @param {string} given @param {number} count */
const counted = (given, count) => count === 1 ? given : `${given}#${count}`;

/** @param {Step} a @param {Step} b */
const isSameCall = (a, b) => a.function === b.function && isDeepStrictEqual(a.args, b.args);

/** Returns the step before a late undo, and else the one that it belongs to. Without `of` and `after`, an
 * undo has the count of its step.
 * @param {string} name @param {Step} undo */
function ownStep(name, undo) {
    const count = undo.of ?? undo.after;
    return count ? counted(name.split('#')[0], count) : name;
}

/** A deployment may move an undo from behind its step to before it.
 * @param {Step} stored @param {Step} undo */
function isInItsRound(stored, undo) {
    return 'after' in stored ? [undo.after, undo.of, undo.after + 1].includes(stored.after)
        : !('of' in stored) || stored.of === undo.of;
}

// Pairs the undos of one run with their steps.
class Pairs {
    /** For each name, the count of the last step that has an undo. null: a step came before the first
     * undo. The calls "step, undo, step" are the same whether that undo follows its step, or the first
     * round has none.
     * @type {Map<string, number | null>} */
    #last = new Map();
    /** For each name, the `of` of the last undo that has found no earlier one still without its step.
     * @type {Map<string, number>} */
    #since = new Map();
    /** The stored undos that this run has not given, once it has a new one.
     * @type {[string, Step][] | undefined} */
    #missing;
    /** @type {Map<string, Step> | undefined} where these are from. A warm copy gets others in each run. */
    #steps;
    /** For each name, the stored undos in whose place this run has other calls.
     * @type {Map<string, Step[]>} */
    #replaced = new Map();

    /** Returns the members that place a new undo.
     * @param {string} given @param {number} nBegun how many steps with its name the run has come to
     * @returns {{of: number, since?: number} | {after: number}} */
    next(given, nBegun) {
        const last = this.#last.getOrInsert(given, nBegun > 0 ? null : 0);
        if (last === null)
            return {after: nBegun};
        const of = Math.max(last, nBegun) + 1;
        this.#last.set(given, of);
        if (last > nBegun)
            return {of, since: this.#since.get(given)};
        this.#since.set(given, of);
        return {of};
    }

    /** Throws Trouble if one round would be undone twice, or never.
     * @param {string} name @param {Step | undefined} stored @param {Step} undo */
    check(name, stored, undo) {
        const [given] = name.split('#');
        let fits;
        if (stored === undefined) {
            fits = !this.#replaced.get(given)?.some((one) => isSameCall(one, undo));
        } else if (isSameCall(stored, undo)) {
            fits = stored.of === undo.of || !('of' in stored && 'of' in undo);
        } else {
            fits = isInItsRound(stored, undo);
            this.#replaced.getOrInsert(given, []).push(stored);
        }
        if (!fits)
            throw new Trouble(markFinal(new StintError('INVALID', `this run gives the undo ${given} in other ` +
                'rounds of its loop than are stored, so one round would be undone twice, or never. Take back the ' +
                'changed condition, and requeue. Guard such a change with run.patched')));
    }

    /** Throws Trouble if an undo that is not stored only renames one that is. Undos of different steps may
     * well have the same call.
     * @param {string} name @param {Step} undo @param {Map<string, Step>} steps
     * @param {import('./steps/names.js').StepNames} names @param {(name: string) => boolean} hasGiven */
    nameCheck(name, undo, steps, names, hasGiven) {
        if (this.#steps !== steps)
            this.#missing = undefined;
        this.#steps = steps;
        this.#missing ??= [...steps].filter(([one]) => one.endsWith(OWED))
            .map(([one, stored]) => [one.slice(0, -OWED.length), stored]);
        this.#missing = this.#missing.filter(([one]) => !hasGiven(one));
        const own = ownStep(name, undo);
        if (names.hasComeTo(own) && !steps.has(own)) // It has new work.
            return;
        for (const [old, stored] of this.#missing) {
            const step = ownStep(old, stored), isAhead = steps.has(step) && !names.hasComeTo(step);
            if (!isAhead && isSameCall(stored, undo))
                throw new Trouble(markFinal(new StintError('INVALID', `the undo ${name} is stored as ${old}, so it ` +
                    'would run twice. Take back its new name, and requeue. Guard such a change with run.patched')));
        }
    }
}

/** Returns why an undo may belong to another step than `of` says. Undos that have waited for their steps
 * together need as many steps, or none.
 * @param {string} name @param {Step} undo @param {Map<string, Step>} steps */
function doubtOf(name, undo, steps) {
    if ('after' in undo)
        return 'a step with its name came before the first such undo';
    if (!('of' in undo))
        return undefined;
    const [given, count = 1] = name.split('#'), first = undo.since ?? undo.of;
    let last = undo.of;
    for (let n = Number(count) + 1; steps.get(counted(given, n) + OWED)?.since === first; n++)
        last++;
    for (let n = first; n < last && !steps.has(counted(given, last)); n++)
        if (steps.has(counted(given, n)))
            return 'its name has more undos than steps';
    return undefined;
}

/** Returns the name of the step that a stored undo belongs to, or else the error for whoever asks.
 * @param {string} name @param {Step} undo @param {Map<string, Step>} steps */
function stepOf(name, undo, steps) {
    const [given] = name.split('#'), doubt = doubtOf(name, undo, steps);
    if (doubt === undefined)
        return ownStep(name, undo);
    const names = Array.from({length: NAMES_SHOWN + 1}, (_, i) => counted(given, i + 1)).filter((one) => steps.has(one));
    return markFinal(new Error(`the undo ${name} has no undoneValue or undoneStatus, because ${doubt}. Let its ` +
        'function use its arguments, and requeue. For new workflows only, behind run.patched, give each step its own ' +
        `name, and one undo before it. The stored steps are: ${names.fill('...', NAMES_SHOWN).join(', ')}`));
}

module.exports = {OWED, Pairs, counted, stepOf};
