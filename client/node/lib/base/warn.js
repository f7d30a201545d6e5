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

module.exports = {warnOnce};
