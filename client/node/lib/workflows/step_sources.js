// SPDX-License-Identifier: MIT
// Reads the source of a step and of its handler. It does not parse them, so only a warning may depend
// on what it finds.
'use strict';
const {registry} = require('../functions/registry.js');

const STEPS_MAX = 100; // It looks at so many functions of one handler.
const WATCHES_MAX = 20; // for one of those. Each takes about a millisecond.
const NAME = '[A-Za-z_$][\\w$]*';
const NO_CODE = /\/\/.*|\/\*[^]*?\*\/|'(?:\\.|[^'\\\n])*'|"(?:\\.|[^"\\\n])*"|`(?:\\[^]|[^`\\])*`/g;
const CHANGE = new RegExp(`(?<![\\w$.])(?:(?:\\+\\+|--)(${NAME})|(${NAME})` +
    `(?:\\.${NAME}|\\[[^\\][]*\\])*(?:\\s*(?:[-+*/]|\\|\\||&&|\\?\\?)?=(?![=>])|\\+\\+|--|` +
    '\\.(?:push|unshift|splice|pop|shift)\\())', 'g');
const ASSIGNED = new RegExp(`(?:^|[{};]|=>)[ \\t(]*(${NAME}) ?=(?![=>])`, 'gm');
// What `let`, `const` and `var` declare, and the names and parameters of functions.
const DECLARED = new RegExp('\\b(?:let|const|var)\\s*(\\{[^}]*\\}|\\[[^\\]]*\\])|' +
    `\\b(?:let|const|var)\\s+(${NAME})|(?<=,)\\s*(${NAME})\\s*(?:=(?![=>])|;)|` +
    `(?<![\\w$])(${NAME})\\s*=>|\\(([^()]*)\\)\\s*=>|\\b(?:function([^()]*)|catch\\s*)\\(([^()]*)\\)`, 'g');
const FIXED_NAME = /['"`]([^'"`\n]*)['"`]\s*,\s*$/;
const LOOP = /\b(?:for|while|do)\b|\.(?:map|flatMap)\(/;
const READS = /\bawait\b(?!\s*(?:Promise\.|[\w$]+\.(?:step|sleep|waitFor|waitAny|call|map|save)\())|Sync\b/;

/** What is known of a step: a variable that it changes, or else the variables of its handler that are
 * to be watched so many more times. `loop` has its name, and the variables that it takes from a loop.
 * @typedef {{changed?: string, outer?: Set<string>, nLeft?: number,
 *     loop?: {name: string, items: string[]}}} Finding */

/** For each handler, its source and what was found for the source of each of its steps.
 * @type {WeakMap<Function, {source: string, found: Map<string, Finding>}>} */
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

/** Finds a variable that the handler declares, and that the step changes and does not return.
 * The step may stand elsewhere, as behind a wrapper. Then any variable of
 * another function counts that the step assigns to with a plain `=`.
 * @param {string} handler @param {string} step their sources
 * @returns {Finding} */
function changesOf(handler, step) {
    const at = handler.indexOf(step);
    if (at < 0) {
        const code = codeOf(step), declared = declaredIn(code);
        return {changed: [...code.matchAll(ASSIGNED)].find(([, name]) => !declared.includes(name))?.[1]};
    }
    const within = codeOf(step), own = new Set(declaredIn(within));
    const outer = new Set(declaredIn(codeOf(handler.slice(0, at))));
    for (const name of outer) {
        if (own.has(name) || within.includes(`${name}.save(`)) // a row, which a replay loads again
            outer.delete(name);
    }
    const changed = [...within.matchAll(CHANGE)].map((change) => change[1] ?? change[2])
        .find((name) => outer.has(name) && /\breturn\s+([\w$]+)\s*;?\s*\}$/.exec(within)?.[1] !== name);
    return changed === undefined && namesIn(within).some((name) => outer.has(name))
        ? {outer, nLeft: WATCHES_MAX} : {changed};
}

/** Finds the variables that a step with a fixed name takes from a loop. They can hardly differ in a
 * replay unless the handler reads something itself.
 * @param {string} handler @param {string} step their sources @returns {Finding['loop']} */
function loopOf(handler, step) {
    const before = handler.slice(0, Math.max(0, handler.indexOf(step)));
    const name = FIXED_NAME.exec(before)?.[1], code = codeOf(before), start = code.search(LOOP);
    if (name === undefined || start < 0 || !READS.test(code))
        return undefined;
    const declared = declaredIn(code.slice(start));
    const items = [...new Set(namesIn(codeOf(step)))].filter((one) => declared.includes(one));
    return items.length > 0 ? {name, items} : undefined;
}

/** @param {import('../worker/run.js').Run} run @param {Function} fn of a step @returns {Finding} */
function findingOf(run, fn) {
    const handler = registry.tasks.get(run.function)?.source;
    if (typeof handler !== 'function')
        return {};
    if (!handlers.has(handler))
        handlers.set(handler, {source: String(handler), found: new Map()});
    const {source, found} = handlers.get(handler), step = String(fn);
    if (!found.has(step) && found.size < STEPS_MAX)
        found.set(step, fn.name === '' || source.includes(step)
            ? {...changesOf(source, step), loop: loopOf(source, step)} : {});
    return found.get(step) ?? {};
}

module.exports = {codeOf, findingOf, namesIn};
