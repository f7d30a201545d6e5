// SPDX-License-Identifier: MIT
// Looks at the variables of a closure. Only V8's inspector shows them. A session within the process
// opens no port, but is too slow for every step.
'use strict';
const {namesUsedBy, sourceOf} = require('./step_source.js');

const CALLERS_MAX = 20;
const KEY = 'stint.closure';
const PATH = `globalThis[Symbol.for('${KEY}')]`;
const GET_FUNCTION = {expression: `${PATH}.fn`};
const SET_SCOPES = `function () { ${PATH}.scopes = Array.from(this); }`;
/** @type {{fn?: Function, scopes?: Scope[]} | undefined} */
let box;

/** Returns the object through which values go to the inspector and back. It stays, because each change
 * of the global object slows all code. A test under Jest has another global object than the inspector. */
function boxMake() {
    const main = require('node:vm').runInThisContext('globalThis'), key = Symbol.for(KEY);
    return main[key] ?? Object.defineProperty(main, key, {value: {}})[key];
}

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
    let session;
    try {
        (box ??= boxMake()).fn = fn;
        session = new (require('node:inspector').Session)();
        session.connect();
        /** @param {string} method @param {object} given @returns {any} */
        const ask = (method, given) => {
            let answer;
            session.post(`Runtime.${method}`, given, (_, result) => answer = result);
            return answer;
        };
        const {objectId} = ask('evaluate', GET_FUNCTION).result;
        const {value} = ask('getProperties', {objectId, ownProperties: true}).internalProperties
            .find(({name}) => name === '[[Scopes]]');
        ask('callFunctionOn', {objectId: value.objectId, functionDeclaration: SET_SCOPES});
        return box.scopes.filter(({description}) => !['Global', 'Script'].includes(description));
    } catch {
        return [];
    } finally {
        session?.disconnect();
        if (box !== undefined)
            box.fn = box.scopes = undefined;
    }
}

/** An inner scope hides an outer.
 * @param {Scope[]} scopes */
const variablesIn = (scopes) => new Map(scopes.reverse().flatMap(({object}) => entriesOf(object)));

/** @param {Function} fn */
const variablesOf = (fn) => variablesIn(scopesOf(fn));

/** Yields the handler, and then the functions and classes that it leads to.
 * @param {Function} handler @returns {Generator<Function>} */
function* reachedBy(handler) {
    const functions = new Set([handler]);
    for (const one of functions) { // which grows
        yield one;
        const variables = variablesOf(one);
        for (const value of namesUsedBy(one).map((name) => variables.get(name))) {
            if (typeof value === 'function' && functions.size < CALLERS_MAX)
                functions.add(value);
        }
    }
}

/** Returns the function or the class within which a step is written, if the handler is that or leads to it.
 * @param {Function} handler @param {Function} fn @returns {Function | undefined} */
function homeOf(handler, fn) {
    for (const one of reachedBy(handler)) {
        if (one !== fn && sourceOf(one).includes(sourceOf(fn)))
            return one;
    }
    return undefined;
}

/** Returns how many of the scopes lie within a function that the stack names, such as a method.
 * @param {Scope[]} scopes */
function countCalled(scopes) {
    const {stackTraceLimit} = Error;
    Reflect.set(Error, 'stackTraceLimit', CALLERS_MAX); // It may be frozen.
    const {stack} = new Error();
    Reflect.set(Error, 'stackTraceLimit', stackTraceLimit);
    const callers = String(stack).match(/[\w$]+(?= [([])/g)?.map((name) => `Closure (${name})`) ?? [];
    return scopes.map((one) => callers.includes(one.description)).lastIndexOf(true) + 1;
}

/** Returns the variables of a step that do not outlast the run: those of the function within which it is
 * written. If that is unknown, `likely` has all but those of its module and from outside the handler.
 * @param {Function} handler @param {Function} fn
 * @returns {{certain: Map<string, unknown>, likely: Map<string, unknown>, home?: Function}} */
function localsOf(handler, fn) {
    const scopes = scopesOf(fn), home = homeOf(handler, fn), around = scopesOf(home ?? handler);
    const nOwn = home ? scopes.length - around.length : countCalled(scopes);
    const certain = variablesIn(scopes.filter((_, i) => i < nOwn));
    if (home)
        return {certain, likely: certain, home};
    const [own, outer] = [scopes, around]
        .map((all) => variablesIn(all.at(-1)?.description === 'Block' ? all : all.slice(0, -1)));
    return {certain, likely: new Map([...own].filter(([name]) => certain.has(name) || !outer.has(name)))};
}

module.exports = {localsOf, reachedBy, variablesOf};
