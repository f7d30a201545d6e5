// SPDX-License-Identifier: MIT
// Reads from the source of a function which outer variables it uses, and which it changes. This is no
// parser, so only a warning may depend on it.
'use strict';
const {NO_STATE} = require('./input_data.js');

const NAME = '[A-Za-z_$][\\w$]*';
const NO_CODE = /\/\/.*|\/\*[^]*?\*\/|'(?:\\.|[^'\\\n])*'|"(?:\\.|[^"\\\n])*"|`(?:\\[^]|[^`\\])*`/g;
const CHANGE = new RegExp(`(?<![\\w$.])(?:(?:\\+\\+|--)(${NAME})|(${NAME})` +
    `(?:\\.${NAME}|\\[[^\\][]*\\])*(?:\\s*(?:[-+*/]|\\|\\||&&|\\?\\?)?=(?![=>])|\\+\\+|--|` +
    '\\.(?:push|unshift|splice|pop|shift)\\())', 'g');
// What `let`, `const` and `var` declare, and the names and parameters of functions.
const DECLARED = new RegExp('\\b(?:let|const|var)\\s*(\\{[^}]*\\}|\\[[^\\]]*\\])|' +
    `\\b(?:let|const|var)\\s+(${NAME})|(?<=,)\\s*(${NAME})\\s*(?:=(?![=>])|;)|` +
    `(?<![\\w$])(${NAME})\\s*=>|\\(([^()]*)\\)\\s*=>|\\b(?:function([^()]*)|catch\\s*)\\(([^()]*)\\)`, 'g');

/** Returns '' for anything but a function.
 * @param {unknown} fn */
const sourceOf = (fn) => typeof fn === 'function' ? Function.prototype.toString.call(fn) : '';

/** Returns the source without its comments and texts, but with what the texts interpolate.
 * @param {string} source */
function codeOf(source) {
    return source.replace(NO_CODE, (text) =>
        text[0] === '`' && text.match(/\$\{[^{}]*\}/g)?.join(' ') || ' ');
}

/** @param {string} code @returns {string[]} */
const namesIn = (code) => code.match(new RegExp(`(?<![\\w$]|[^.]\\.)${NAME}`, 'g')) ?? [];

/** @param {unknown} fn */
const namesUsedBy = (fn) => namesIn(codeOf(sourceOf(fn)));

/** Returns those of the variables that a function uses, and one that it changes and does not return. It
 * leaves out a row that the function saves, which a replay loads again.
 * @param {Function} fn @param {string[]} variables @returns {{shared: string[], changed: string | undefined}} */
function sharedBy(fn, variables) {
    const code = codeOf(sourceOf(fn)), returned = /\breturn\s+([\w$]+)\s*;?\s*\}$/.exec(code)?.[1];
    const own = new Set([...code.matchAll(DECLARED)].flatMap((found) => namesIn(found.slice(1).join(' '))));
    const used = new Set(namesIn(code));
    const shared = variables.filter((name) => used.has(name) && !own.has(name) && !code.includes(`${name}.save(`));
    return {shared, changed: [...code.matchAll(CHANGE)].map((change) => change[1] ?? change[2])
        .find((name) => shared.includes(name) && name !== returned)};
}

/** Returns a field of `this` that a step changes, itself or in a method. The inspector does not show `this`.
 * @param {Function} fn @param {Function} home the class within which the step is written */
function fieldChangedBy(fn, home) {
    const sources = new Set(/^class\b/.test(sourceOf(home)) ? [sourceOf(fn)] : []);
    for (const source of sources) { // which grows
        const code = codeOf(source);
        for (const [change] of code.matchAll(CHANGE)) {
            const field = /^this\.([\w$]+)/.exec(change);
            if (field && !NO_STATE.test(field[1]))
                return field[0];
        }
        for (const [, method] of code.matchAll(/\bthis\.([\w$]+)\(/g))
            sources.add(sourceOf(Object.getOwnPropertyDescriptor(home.prototype ?? {}, method)?.value));
    }
    return undefined;
}

module.exports = {codeOf, fieldChangedBy, namesUsedBy, sharedBy, sourceOf};
