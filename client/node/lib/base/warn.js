// SPDX-License-Identifier: MIT
// Warns of what a program may do again and again.
'use strict';

/** @type {Set<string>} */
const warned = new Set();
const WARNED_MAX = 1000; // Then it forgets them.

/** Gives a warning once in a process. Keep values out of its text.
 * @param {string} text */
function warnOnce(text) {
    if (!warned.has(text))
        process.emitWarning(text, 'StintWarning');
    if (warned.size > WARNED_MAX)
        warned.clear();
    warned.add(text);
}

/** Most durations in JavaScript are milliseconds, and a multiple of 1000 is seldom meant as seconds.
 * Whole hours in seconds are, unless they are also whole minutes in milliseconds.
 * @param {string} name @param {unknown} seconds */
function warnOfMilliseconds(name, seconds) {
    if (typeof seconds === 'number' && seconds > 0 && seconds % 1000 === 0 &&
        (seconds % 3600 !== 0 || seconds % 60000 === 0))
        warnOnce(`${name} is in seconds, but its value looks like milliseconds`);
}

module.exports = {warnOfMilliseconds, warnOnce};
