// SPDX-License-Identifier: MIT
// Looks at the variables of a closure. Only V8's inspector shows them. A session within the process
// opens no port, but is too slow for every step.
'use strict';
const {isMap, isProxy, isSet} = require('node:util').types;

const PARTS_MAX = 200; // of one variable
const KEY = 'stint.closure';

/** From Node.js 22 on, a variable throws if the code has not come to its declaration.
 * @param {any} scope @returns {[string, unknown][]} */
function entriesOf(scope) {
    return Object.getOwnPropertyNames(scope).map((name) => {
        try {
            return [name, scope[name]];
        } catch {
            return [name, undefined];
        }
    });
}

/** Returns the variables that a function can see, or none if this runtime does not tell.
 * @param {Function} fn @param {boolean} [isLocal] leave out those of its module
 * @returns {Map<string, unknown>} */
function variablesOf(fn, isLocal) {
    /** @type {{fn: Function, scopes: {object: object, description: string}[]}} */
    const box = {fn, scopes: []};
    const path = `globalThis[Symbol.for('${KEY}')]`;
    let session, main;
    try {
        main = require('node:vm').runInThisContext('globalThis'); // A test under Jest has its own.
        main[Symbol.for(KEY)] = box;
        session = new (require('node:inspector').Session)();
        session.connect();
        /** @param {string} method @param {object} given @returns {any} */
        const ask = (method, given) => {
            let answer;
            session.post(`Runtime.${method}`, given, (_, result) => answer = result);
            return answer;
        };
        const {objectId} = ask('evaluate', {expression: `${path}.fn`}).result;
        const {value} = ask('getProperties', {objectId, ownProperties: true}).internalProperties
            .find(({name}) => name === '[[Scopes]]');
        ask('callFunctionOn', {objectId: value.objectId,
            functionDeclaration: `function () { ${path}.scopes = Array.from(this); }`});
        const scopes = box.scopes.filter(({description}) => !['Global', 'Script'].includes(description));
        if (isLocal && scopes.at(-1)?.description !== 'Block')
            scopes.pop();
        return new Map(scopes.reverse().flatMap(({object}) => entriesOf(object))); // An inner one hides an outer.
    } catch {
        return new Map();
    } finally {
        session?.disconnect();
        delete main?.[Symbol.for(KEY)];
    }
}

/** Returns how many members plain data has, and the first n. It calls no getter. An object with methods
 * is a client or a row.
 * @param {any} value @param {number} n @returns {{size: number, first: unknown[]}} */
function membersOf(value, n) {
    const none = {size: 0, first: []};
    if (typeof value !== 'object' || value === null || isProxy(value))
        return none;
    try {
        if (Array.isArray(value) || isMap(value) || isSet(value)) {
            const size = Array.isArray(value) ? value.length : value.size, all = value.values();
            return {size, first: Array.from({length: Math.min(size, n)}, () => all.next().value)};
        }
        if (Object.getPrototypeOf(Object.getPrototypeOf(value) ?? value) !== null)
            return none;
        const keys = Object.keys(value);
        const first = keys.slice(0, n).map((key) => Object.getOwnPropertyDescriptor(value, key).value);
        return first.some((one) => typeof one === 'function') ? none : {size: keys.length, first};
    } catch { // A look must not fail the step.
        return none;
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

module.exports = {membersOf, snapshotOf, variablesOf};
