// SPDX-License-Identifier: MIT
// A wait is named after its first signal, so a deployment can change the others. This refuses the
// changes that a stored wait does not fit.
'use strict';
const {StintError} = require('../base/errors.js');
const {Trouble} = require('./journal.js');

/** @typedef {import('./journal.js').Step} Step */

/** Returns the name of the signal that a wait has got.
 * @param {string} name @param {Step} step @returns {string} */
function signalOf(name, step) {
    return step.signal_name ?? name.split('#')[0];
}

/** Throws Trouble if a wait has got a signal that it does not have any more. A retry may find a
 * worker with the other version. Returns the step.
 * @param {string} name @param {string[]} others @param {Step} step */
function signalCheck(name, others, step) {
    const signal = signalOf(name, step);
    if (signal !== name.split('#')[0] && !others.includes(signal))
        throw new Trouble(new StintError('INVALID', `step ${name} has got the signal ${signal}, ` +
            'for which this version does not wait. Deploy one that does, or requeue with ' +
            `--from-step ${name} to wait again`));
    return step;
}

/** Throws Trouble if a new wait is stored under another of its signals.
 * @param {string} name @param {string[]} others @param {Map<string, Step>} steps
 * @param {Map<string, number>} counts */
function orderCheck(name, others, steps, counts) {
    for (const other of others) {
        const count = (counts.get(other) ?? 0) + 1;
        const stored = count === 1 ? other : `${other}#${count}`;
        if (steps.get(stored)?.kind === 'signal')
            throw new Trouble(new StintError('INVALID', `step ${name} is new, but the workflow ` +
                `has a stored wait ${stored}. A wait is named after its first signal, so put ${
                    other} first, and requeue`));
    }
}

module.exports = {orderCheck, signalCheck, signalOf};
