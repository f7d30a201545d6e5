// SPDX-License-Identifier: MIT
// Warns of what a program may do again and again.
'use strict';

/** @type {Set<string>} */
const warned = new Set();

/** Gives a warning once in a process. Keep values out of its text.
 * @param {string} text */
function warnOnce(text) {
    if (!warned.has(text))
        process.emitWarning(text, 'StintWarning');
    warned.add(text);
}

/** Most durations in JavaScript are milliseconds, and such a number is seldom meant as seconds.
 * @param {string} name @param {unknown} seconds */
function warnOfMilliseconds(name, seconds) {
    if (typeof seconds === 'number' && seconds % 1000 === 0 && seconds % 3600 !== 0)
        warnOnce(`${name} is in seconds, but its value looks like milliseconds`);
}

module.exports = {warnOfMilliseconds, warnOnce};
