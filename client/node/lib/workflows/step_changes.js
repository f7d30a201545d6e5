// SPDX-License-Identifier: MIT
// Finds a step that changes a variable of its handler. A replay does not call the step, and so lacks
// that change. JavaScript does not show the variables of a closure, so this file reads the source
// of both functions. That misses some changes, and only a warning may depend on it.
'use strict';
const {registry} = require('../functions/registry.js');
const {warn} = require('./racing_waits.js');

const STEPS_MAX = 100; // It looks at so many functions of one handler.
const NAME = '[A-Za-z_$][\\w$]*';
const NO_CODE = /\/\/.*|\/\*[^]*?\*\/|'(?:\\.|[^'\\\n])*'|"(?:\\.|[^"\\\n])*"|`(?:\\[^]|[^`\\])*`/g;
const CHANGE = new RegExp(`(?<![\\w$.])(?:(?:\\+\\+|--)(${NAME})|(${NAME})` +
    `(?:\\.${NAME}|\\[[^\\][]*\\])*(?:\\s*(?:[-+*/]|\\|\\||&&|\\?\\?)?=(?![=>])|\\+\\+|--|` +
    '\\.(?:push|unshift|splice|pop|shift)\\())', 'g');
const ASSIGNED = new RegExp(`(?:^|[{};]|=>)[ \\t(]*(${NAME}) ?=(?![=>])`, 'gm');
// What `let`, `const` and `var` declare, and the parameters of functions.
const DECLARED = new RegExp('\\b(?:let|const|var)\\s*(\\{[^}]*\\}|\\[[^\\]]*\\])|' +
    `\\b(?:let|const|var)\\s+(${NAME})|(?<=,)\\s*(${NAME})\\s*(?:=(?![=>])|;)|` +
    `(?<![\\w$])(${NAME})\\s*=>|\\(([^()]*)\\)\\s*=>|\\b(?:function[^()]*|catch\\s*)\\(([^()]*)\\)`, 'g');

/** For each handler, its source and what was found for the source of each of its steps.
 * @type {WeakMap<Function, {source: string, found: Map<string, string | undefined>}>} */
const handlers = new WeakMap();

/** Returns the source without its comments and texts, but with what the texts interpolate.
 * @param {string} source */
function codeOf(source) {
    return source.replace(NO_CODE, (text) =>
        text[0] === '`' && text.match(/\$\{[^{}]*\}/g)?.join(' ') || ' ');
}

/** @param {string} code */
const namesIn = (code) => code.match(new RegExp(`(?<![\\w$]|[^.]\\.)${NAME}`, 'g')) ?? [];

/** @param {string} code */
const declaredIn = (code) => [...code.matchAll(DECLARED)]
    .flatMap((found) => namesIn(found.slice(1).join(' ')));

/** Returns a variable that the handler declares, that the step changes and does not return, and
 * that is used after it. The step may stand elsewhere, as behind a wrapper. Then any variable of
 * another function counts that the step assigns to with a plain `=`.
 * @param {string} handler @param {string} step their sources */
function find(handler, step) {
    const at = handler.indexOf(step);
    if (at < 0) {
        const code = codeOf(step), declared = declaredIn(code);
        return [...code.matchAll(ASSIGNED)].find(([, name]) => !declared.includes(name))?.[1];
    }
    const [before, within, after] = [handler.slice(0, at), step, handler.slice(at + step.length)]
        .map(codeOf);
    const outer = new Set(declaredIn(before)), own = new Set(declaredIn(within));
    const later = new Set(namesIn(after));
    return [...within.matchAll(CHANGE)].map((change) => change[1] ?? change[2])
        .find((name) => outer.has(name) && !own.has(name) && later.has(name) &&
            !within.includes(`${name}.save(`) && // a row, which a replay loads again
            /\breturn\s+([\w$]+)\s*;?\s*\}$/.exec(within)?.[1] !== name);
}

/** Is told of the first step with a name.
 * @param {import('../worker/run.js').Run} run @param {string} name @param {Function} fn
 * @returns {boolean} it has warned */
function changeWarn(run, name, fn) {
    const handler = registry.tasks.get(run.function)?.source;
    if (typeof handler !== 'function')
        return false;
    if (!handlers.has(handler))
        handlers.set(handler, {source: String(handler), found: new Map()});
    const {source, found} = handlers.get(handler), step = String(fn);
    if (!found.has(step) && found.size < STEPS_MAX)
        found.set(step, fn.name === '' || source.includes(step) ? find(source, step) : undefined);
    const variable = found.get(step);
    if (variable !== undefined)
        warn(run, `step ${name} changes the variable ${variable}. A replay does not call the ` +
            'step, and so lacks that change. Let the step return it.');
    return variable !== undefined;
}

module.exports = {changeWarn, codeOf};
