// SPDX-License-Identifier: MIT
// Knows the objects whose content JSON drops.
'use strict';

const OPAQUE = ['Map', 'Set', 'Promise', 'Generator', 'AsyncGenerator', 'ArrayBuffer'];

/** Returns what JSON loses of the object itself, as a text behind a name, or undefined.
 * @param {any} object @returns {string | undefined} */
function lossOf(object) {
    if (object instanceof Date && Number.isNaN(object.getTime()))
        return 'holds an invalid Date, which JSON turns into null';
    const kind = object[Symbol.toStringTag];
    if (OPAQUE.includes(kind) && typeof object.toJSON !== 'function')
        return `holds ${kind.startsWith('A') ? 'an' : 'a'} ${kind}, which JSON turns into {}`;
    return undefined;
}

/** @type {Set<string>} */
const warned = new Set();

/** Returns a function that gives each warning about a loss once in a process.
 * @param {string} name of what is written @returns {(loss: string) => void} */
function lossWarner(name) {
    return (loss) => {
        const text = `${name} ${loss}: convert it first`;
        if (!warned.has(text))
            process.emitWarning(text, 'StintWarning');
        warned.add(text);
    };
}

module.exports = {lossOf, lossWarner};
