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

module.exports = {lossOf};
