// SPDX-License-Identifier: MIT
// Decides which step an undo belongs to, and refuses a replay that gives undos in other rounds of a
// loop than are stored (worker/PROTOCOL.md, Undo).
'use strict';
const {isDeepStrictEqual} = require('node:util');

const {StintError} = require('../base/errors.js');
const {markFinal} = require('../runs/outcome.js');
const {Trouble} = require('./journal/journal.js');

/** @typedef {import('./journal/journal.js').Step} Step */

const NAMES_SHOWN = 5;

/** @param {string} given @param {number} count */
const counted = (given, count) => count === 1 ? given : `${given}#${count}`;

/** @param {Step} a @param {Step} b */
const isSameCall = (a, b) => a.function === b.function && isDeepStrictEqual(a.args, b.args);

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
    /** For each name, the stored undos in whose place this run has other calls.
     * @type {Map<string, Step[]>} */
    #replaced = new Map();

    /** Returns the member that places a new undo.
     * @param {string} given @param {number} nBegun how many steps with its name the run has come to
     * @returns {{of: number} | {after: number}} */
    next(given, nBegun) {
        const last = this.#last.getOrInsert(given, nBegun > 0 ? null : 0);
        if (last === null)
            return {after: nBegun};
        const of = Math.max(last, nBegun) + 1;
        this.#last.set(given, of);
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
                'changed condition, and requeue. Undos with their item in their names allow such a change')));
    }
}

/** Returns the name of the step that a stored undo belongs to, or else the error for whoever asks.
 * @param {string} name @param {Step} undo @param {Map<string, Step>} steps */
function stepOf(name, undo, steps) {
    const [given] = name.split('#');
    if (!('after' in undo)) // Without `of`, it belongs to the step of its count.
        return 'of' in undo ? counted(given, undo.of) : name;
    const names = Array.from({length: NAMES_SHOWN + 1}, (_, i) => counted(given, i + 1)).filter((one) => steps.has(one));
    return markFinal(new Error(`the undo ${name} has no undoneValue or undoneStatus, because a step with its name ` +
        'came before the first such undo. Let its function use its arguments, and requeue. For new workflows, call ' +
        `run.undo first, with the item in the name. The stored steps are: ${names.fill('...', NAMES_SHOWN).join(', ')}`));
}

module.exports = {Pairs, counted, stepOf};
