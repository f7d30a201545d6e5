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

/** Like lossOf, but it also knows objects that keep their content out of JSON's sight, such as
 * an Error or the Response of fetch(). These only get a warning: nothing refuses them.
 * @param {any} object @returns {string | undefined} */
function anyLossOf(object) {
    const kind = object instanceof Error ? 'Error' : object[Symbol.toStringTag];
    const isHidden = kind !== undefined && typeof object.toJSON !== 'function' &&
        !ArrayBuffer.isView(object) && Object.keys(object).length === 0;
    return lossOf(object) ?? (isHidden ? `holds an object ${kind}, which JSON turns into {}`
                                       : undefined);
}

/** @param {unknown} value */
function isCircular(value) {
    try {
        JSON.stringify(value, (key, one) => typeof one === 'bigint' ? 0 : one);
        return false;
    } catch (err) {
        return /circular/.test(err?.message);
    }
}

module.exports = {anyLossOf, isCircular, lossOf};
