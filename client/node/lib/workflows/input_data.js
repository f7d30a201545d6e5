// SPDX-License-Identifier: MIT
// Looks into the inputs of a step. A checksum tells whether a replay has other inputs, and a snapshot
// whether the step has changed one. Only warnings depend on this.
'use strict';
const {EventEmitter} = require('node:events');
const {isDate, isMap, isProxy, isSet} = require('node:util').types;

const MEMBERS_MAX = 20; // of one object, for a checksum
const PARTS_MAX = 200; // of one snapshot
const SCALARS = ['string', 'number', 'bigint', 'boolean'];
// These fields are private, or a client fetches them again when it lacks them.
const NO_STATE = /^[_$]|cache|^(access_?)?token($|_?expir)/i;
const NONE = {size: 0, first: [], isPlain: true};

/** @param {object} value */
const hasNoClass = (value) => Object.getPrototypeOf(Object.getPrototypeOf(value) ?? value) === null;

/** Returns true for a field of an object with methods that is data, and not a part of a client.
 * @param {string} key @param {any} value */
const isState = (key, value) => !NO_STATE.test(key) && (SCALARS.includes(typeof value) ||
    (typeof value === 'object' && value !== null && !isProxy(value) &&
     (Array.isArray(value) || isMap(value) || isSet(value) || isDate(value) || hasNoClass(value) ||
      'id' in value)));

/** Returns how many members plain data has, and the first n. Of an object with methods, it returns the
 * public data, unless that is a connection or a row. It calls no getter.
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
        if (hasNoClass(value) && !first.some((one) => typeof one === 'function'))
            return {size: keys.length, first, isPlain: true};
        const state = first.filter((one, i) => isState(keys[i], one));
        return value instanceof EventEmitter || 'save' in value ? NONE
            : {size: state.length, first: state, isPlain: false};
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
function checksumOf(texts) {
    const text = texts.join('\n');
    let hash = 0x811c9dc5; // FNV-1a, because each call of node:crypto costs more than a short text
    for (let i = 0; i < text.length; i++)
        hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193);
    return (hash >>> 16) ^ (hash & 0xffff);
}

/** Returns a checksum of the types in the upper 16 bits, and one of the values in the lower. Other types
 * come from other code, as when a waitFor has become a waitAny, and so tell nothing of the items.
 * @param {unknown[]} inputs */
function digestOf(inputs) {
    return checksumOf(inputs.map((one) => typeof one).sort()) << 16 |
        checksumOf(inputs.map((one) => marksOf(one, 2).join('\0')));
}

/** An object that the workflow makes, such as `new Mailer(row)`, stands for its fields.
 * @param {any} value @param {string} source of the function that has it in a variable */
function itemIn(value, source) {
    const {first, isPlain} = membersOf(value, MEMBERS_MAX);
    return !isPlain && first.length > 0 && !('id' in value) && source.includes(`${value.constructor?.name}(`)
        ? first : value;
}

module.exports = {NO_STATE, digestOf, itemIn, snapshotOf};
