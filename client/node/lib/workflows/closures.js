// SPDX-License-Identifier: MIT
// Looks at the variables of a closure. Only V8's inspector shows them. A session within the process
// opens no port, but is too slow for every step.
'use strict';
const {isMap, isProxy, isSet} = require('node:util').types;

const PARTS_MAX = 200; // of one variable
const FRAMES_MAX = 20;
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

/** @typedef {{object: object, description: string}} Scope */

/** Returns the scopes around a function, from the inside to its module, or none if this runtime does
 * not tell.
 * @param {Function} fn @returns {Scope[]} */
function scopesOf(fn) {
    /** @type {{fn: Function, scopes: Scope[]}} */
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
        return box.scopes.filter(({description}) => !['Global', 'Script'].includes(description));
    } catch {
        return [];
    } finally {
        session?.disconnect();
        delete main?.[Symbol.for(KEY)];
    }
}

/** An inner scope hides an outer.
 * @param {Scope[]} scopes */
const variablesIn = (scopes) => new Map(scopes.reverse().flatMap(({object}) => entriesOf(object)));

/** @param {Function} fn */
const variablesOf = (fn) => variablesIn(scopesOf(fn));

/** Returns the names of the variables that a step's function can see. It leaves out those of the
 * module, and those from outside the handler.
 * @param {Function} handler @param {Function} fn */
function localsOf(handler, fn) {
    const [own, outer] = [fn, handler].map(scopesOf)
        .map((scopes) => variablesIn(scopes.at(-1)?.description === 'Block' ? scopes : scopes.slice(0, -1)));
    return [...own.keys()].filter((name) => !outer.has(name)).sort();
}

/** Returns the names of the variables that a function can see of the functions that are being called.
 * Those are known by their names.
 * @param {Function} fn */
function callersVariablesOf(fn) {
    const {stackTraceLimit} = Error;
    Reflect.set(Error, 'stackTraceLimit', FRAMES_MAX); // It may be frozen.
    const {stack} = new Error();
    Reflect.set(Error, 'stackTraceLimit', stackTraceLimit);
    const callers = String(stack).match(/[\w$]+(?= [([])/g)?.map((name) => `Closure (${name})`) ?? [];
    const scopes = scopesOf(fn), last = scopes.map((one) => callers.includes(one.description)).lastIndexOf(true);
    return [...variablesIn(scopes.slice(0, last + 1)).keys()];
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

module.exports = {callersVariablesOf, localsOf, membersOf, snapshotOf, variablesOf};
