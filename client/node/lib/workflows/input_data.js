// SPDX-License-Identifier: MIT
// Looks into the inputs of a step. A checksum tells whether a replay has other inputs, and a snapshot
// whether the step has changed one. Only warnings depend on this.
'use strict';
const {createHash} = require('node:crypto');
const {isDate, isMap, isProxy, isSet} = require('node:util').types;

const MEMBERS_MAX = 20; // of one object, for a checksum
const PARTS_MAX = 200; // of one snapshot
const SCALARS = ['string', 'number', 'bigint', 'boolean'];
const NONE = {size: 0, first: [], isPlain: true};

/** Returns how many members plain data has, and the first n. Of an object with methods, it returns only
 * the public arrays, such as a history, because the rest may be the state of a client. It calls no getter.
 * @param {any} value @param {number} n @returns {{size: number, first: unknown[], isPlain: boolean}} */
function membersOf(value, n) {
    if (typeof value !== 'object' || value === null || isProxy(value) || ArrayBuffer.isView(value))
        return NONE;
    try {
        if (Array.isArray(value) || isMap(value) || isSet(value)) {
            const size = Array.isArray(value) ? value.length : value.size, all = value.values(), first = [];
            while (first.length < Math.min(size, n))
                first.push(all.next().value);
            return {size, first, isPlain: true};
        }
        const keys = Object.keys(value);
        const first = keys.slice(0, n).map((key) => Object.getOwnPropertyDescriptor(value, key).value);
        const isPlain = Object.getPrototypeOf(Object.getPrototypeOf(value) ?? value) === null &&
            !first.some((one) => typeof one === 'function');
        return isPlain ? {size: keys.length, first, isPlain}
            : {size: 0, first: first.filter((one, i) => Array.isArray(one) && !/^[_$]/.test(keys[i])), isPlain};
    } catch { // A look must not fail the step.
        return NONE;
    }
}

/** Returns the first parts of a value, level by level, and their sizes.
 * @param {unknown} value */
function snapshotOf(value) {
    const parts = [value], sizes = [];
    for (const part of parts) { // which grows
        const {size, first} = membersOf(part, PARTS_MAX - parts.length);
        sizes.push(size);
        parts.push(...first);
    }
    return [...parts, ...sizes];
}

/** Returns what tells one item of a loop from another: its id, or else the scalars in it.
 * @param {any} value @param {number} depth @returns {string[]} */
function marksOf(value, depth) {
    if (SCALARS.includes(typeof value))
        return [String(value)];
    if (typeof value !== 'object' || value === null || isProxy(value))
        return [];
    try {
        if (isDate(value))
            return [String(value.getTime())];
        const id = 'id' in value ? value.id : undefined; // The copy of an error warns of what it lacks.
        if (SCALARS.includes(typeof id))
            return [String(id)];
    } catch { // A look must not fail the step.
        return [];
    }
    const {size, first, isPlain} = membersOf(value, depth === 0 ? 0 : MEMBERS_MAX);
    const marks = isPlain ? first.flatMap((one) => marksOf(one, depth - 1)) : [];
    return Array.isArray(value) ? [String(size), ...marks] : marks.sort();
}

/** It is short, because it is stored, and an input may be a secret.
 * @param {string[]} texts */
const checksumOf = (texts) => texts.reduce((hash, text) => hash.update(`${text}\n`), createHash('sha256'))
    .digest().readUInt16BE();

/** Returns a checksum of the types in the upper 16 bits, and one of the values in the lower. Other types
 * come from other code, as when a waitFor has become a waitAny, and so tell nothing of the items.
 * @param {unknown[]} inputs */
function digestOf(inputs) {
    return checksumOf(inputs.map((one) => typeof one).sort()) << 16 |
        checksumOf(inputs.map((one) => marksOf(one, 2).join('\0')));
}

module.exports = {digestOf, snapshotOf};
