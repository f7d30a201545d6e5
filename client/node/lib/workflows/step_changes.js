// SPDX-License-Identifier: MIT
// Finds a step that changes a variable of its handler. A replay does not call the step, and so lacks
// that change. The source of the step shows what it may change itself. What its helpers change shows
// the first times that a process runs it. Both miss some changes, so only a warning may depend on them.
'use strict';
const {registry} = require('../functions/registry.js');
const {callersVariablesOf, snapshotOf, variablesOf} = require('./closures.js');
const {warn} = require('./racing_waits.js');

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

/** What is known of a step: a variable that it changes, or else the variables of its handler that are
 * to be watched so many more times.
 * @typedef {{changed?: string, outer?: Set<string>, nLeft?: number}} Finding */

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
 * The step may stand elsewhere, as in a service. Then the variables of its callers count. If these
 * have no names, any variable of another function counts that the step assigns to with a plain `=`.
 * @param {string} handler its source @param {Function} fn of the step
 * @returns {Finding} */
function find(handler, fn) {
    const step = String(fn), at = handler.indexOf(step);
    const outer = new Set(at < 0 ? callersVariablesOf(fn) : declaredIn(codeOf(handler.slice(0, at))));
    if (at < 0 && outer.size === 0) {
        const code = codeOf(step), declared = declaredIn(code);
        return {changed: [...code.matchAll(ASSIGNED)].find(([, name]) => !declared.includes(name))?.[1]};
    }
    const within = codeOf(step), own = new Set(declaredIn(within));
    for (const name of outer) {
        if (own.has(name) || within.includes(`${name}.save(`)) // a row, which a replay loads again
            outer.delete(name);
    }
    const changed = [...within.matchAll(CHANGE)].map((change) => change[1] ?? change[2])
        .find((name) => outer.has(name) && /\breturn\s+([\w$]+)\s*;?\s*\}$/.exec(within)?.[1] !== name);
    return changed === undefined && namesIn(within).some((name) => outer.has(name))
        ? {outer, nLeft: WATCHES_MAX} : {changed};
}

/** The changes that the steps of one run make. */
class StepChanges {
    #run;
    #hasWarned = false;
    nOutcomes = 0; // that the handler has got. The code behind one may make changes of its own.
    /** @type {Map<string, Finding> | undefined} by the name of each step that is to be watched */
    #watched;

    /** @param {import('../worker/run.js').Run} run */
    constructor(run) {
        this.#run = run;
    }

    /** Is told of the first step with a name.
     * @param {string} name @param {Function} fn */
    note(name, fn) {
        const handler = registry.tasks.get(this.#run.function)?.source;
        if (this.#hasWarned || typeof handler !== 'function')
            return;
        if (!handlers.has(handler))
            handlers.set(handler, {source: String(handler), found: new Map()});
        const {source, found} = handlers.get(handler), step = String(fn);
        if (!found.has(step) && found.size < STEPS_MAX)
            found.set(step, fn.name === '' || source.includes(step) ? find(source, fn) : {});
        const finding = found.get(step);
        if (finding?.nLeft)
            (this.#watched ??= new Map()).set(name, finding);
        this.warn(name, finding?.changed);
    }

    /** Is told that a step is about to run. It may return a function that takes the step's value,
     * and returns a variable that has changed meanwhile.
     * @param {string} name @param {Function} fn
     * @returns {((value: unknown) => string | undefined) | undefined} */
    watch(name, fn) {
        const finding = this.#watched?.get(name.split('#')[0]);
        if (!finding?.nLeft)
            return undefined;
        const {outer} = finding, {nOutcomes} = this, before = variablesOf(fn);
        finding.nLeft--;
        /** @param {unknown} one */
        const usedBy = (one) => typeof one !== 'function' ? []
            : namesIn(codeOf(Function.prototype.toString.call(one))).filter((used) => outer.has(used));
        const used = new Set(usedBy(fn));
        for (const helper of used) // which grows
            usedBy(before.get(helper)).forEach((one) => used.add(one));
        const snapshots = new Map([...used].map((one) => [one, snapshotOf(before.get(one))]));
        return (value) => {
            if (this.nOutcomes !== nOutcomes)
                return undefined;
            const after = variablesOf(fn);
            finding.changed ??= [...snapshots].find(([one, parts]) => after.get(one) !== Object(value) &&
                snapshotOf(after.get(one)).some((part, i) => !Object.is(part, parts[i])))?.[0];
            this.warn(name, finding.changed);
            return finding.changed;
        };
    }

    /** @param {string} name of a step @param {string | undefined} variable */
    warn(name, variable) {
        if (variable === undefined || this.#hasWarned)
            return;
        this.#hasWarned = true;
        warn(this.#run, `step ${name} changes the variable ${variable}. A replay does not call the ` +
            'step, and so lacks that change. Let the step return it.');
    }
}

module.exports = {StepChanges, codeOf, namesIn};
