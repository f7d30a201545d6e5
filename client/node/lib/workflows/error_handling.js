// SPDX-License-Identifier: MIT
// Finds a `catch` that tests a StepFailed as if it were the step's own error, and a `finally` that
// a pause leaves out. It reads the source of functions, so only a warning may depend on it.
'use strict';
const {registry} = require('../functions/registry.js');
const {reachedBy} = require('./closures.js');
const {codeOf, sourceOf} = require('./step_source.js');
const {warn} = require('./warn.js');

const STEP = '\\.(?:step|sleep|waitFor|waitAny|call|map|startOver)\\b';

/** @typedef {{source: string, code: string}} Text the source of a function, and its code outside the steps */

/** For each handler, its text and its kinds of `finally`. Once it has got a failure, `helpers` has the
 * texts of the functions with steps that it leads to.
 * @type {WeakMap<Function, Text & {handler: Function, finallies: string[], helpers?: Text[]}>} */
const handlers = new WeakMap();

/** Returns the place behind the bracket that closes the one before `at`.
 * @param {string} code @param {number} at */
function endOf(code, at) {
    for (let depth = 1; depth > 0 && at < code.length; at++)
        depth += Number('({['.includes(code[at])) - Number(')}]'.includes(code[at]));
    return at;
}

/** @param {string} code */
function withoutSteps(code) {
    let rest = '', from = 0;
    for (const {index, 0: head} of code.matchAll(/\.step\(/g)) {
        if (index >= from) {
            rest += code.slice(from, index + head.length);
            from = endOf(code, index + head.length) - 1;
        }
    }
    return rest + code.slice(from);
}

/** Returns 'plain' for each `finally` without steps behind a `try` with some, and 'skipped' for one
 * with steps behind a `try` that awaits startOver.
 * @param {string} code */
function finalliesOf(code) {
    const [, run] = /^(?:async\b\s*)?(?:[^(=]*\()?\s*(\w+)/.exec(code) ?? [];
    const step = new RegExp(`\\b${run}(?:${STEP}|\\s*[,)])`);
    return [...code.matchAll(/\btry\s*\{/g)].flatMap(({index, 0: head}) => {
        let end = endOf(code, index + head.length);
        const caught = /^\s*catch\s*(?:\([^)]*\))?\s*\{/.exec(code.slice(end));
        end = caught ? endOf(code, end + caught[0].length) : end;
        const last = /^\s*finally\s*\{/.exec(code.slice(end));
        const block = code.slice(index, end);
        if (!last || !step.test(block))
            return [];
        return !step.test(code.slice(end, endOf(code, end + last[0].length))) ? ['plain']
            : /\bawait\s+\w+\.startOver\(/.test(block) ? ['skipped'] : [];
    });
}

/** @param {Function} fn @returns {Text} */
const textOf = (fn) => ({source: sourceOf(fn), code: withoutSteps(codeOf(sourceOf(fn)))});

/** @param {import('../worker/run.js').Run} run */
function handlerOf(run) {
    const handler = registry.tasks.get(run.function)?.source;
    if (typeof handler !== 'function')
        return undefined;
    if (!handlers.has(handler)) {
        const text = textOf(handler);
        handlers.set(handler, {...text, handler, finallies: finalliesOf(text.code)});
    }
    return handlers.get(handler);
}

/** Is told that a run ends before its handler.
 * @param {import('../worker/run.js').Run} run @param {boolean} startsOver */
function finallyCheck(run, startsOver) {
    const {finallies = []} = handlerOf(run) ?? {};
    if (startsOver && finallies.includes('skipped'))
        warn(run, 'the steps of a finally around startOver do not run. Call startOver behind that block.');
    if (finallies.includes('plain'))
        warn(run, 'a finally around steps does not run at a pause, a retry or a shutdown, so the ' +
            'process keeps what it frees, such as a connection of a pool. Get and free that ' +
            'within one step. Put other work of the finally into a step.');
}

/** Returns true if a function tests what it catches for something that only the failure's cause has.
 * @param {Text} text @param {any} failure a StepFailed */
function missesCause({source, code}, {cause, errorClass, errorClasses}) {
    if (/StepFailed|ChildFailed|\bcause\b|errorClass|'TIMEOUT'/.test(source))
        return false;
    const caught = [...code.matchAll(/\bcatch\s*\(\s*(?:async\b\s*)?\(?\s*(\w+)/g)].map((one) => one[1]);
    const tests = new RegExp(`\\b(\\w+)(?:\\s+instanceof\\s+(?:\\w+\\.)*(\\w+)|\\??\\.(?!is[A-Z]\\w*\\()(\\w+))|` +
                             '\\bis[A-Z]\\w*\\((\\w+)\\)', 'g');
    const isNamed = [errorClass, cause?.name].some((name) => name && source.includes(name));
    const fields = [...Object.keys(cause ?? {}), ...isNamed ? ['name'] : []];
    return [...code.matchAll(tests)].some(([, name, kind, field, passed]) =>
        caught.includes(name ?? passed) && (passed !== undefined || fields.includes(field) ||
            (kind !== 'Error' && [errorClass, ...errorClasses ?? []].includes(kind))));
}

/** Is told that the handler gets a failure. Returns true if it has warned.
 * @param {import('../worker/run.js').Run} run @param {any} failure a StepFailed */
function catchCheck(run, failure) {
    const known = failure.errorClass && handlerOf(run);
    if (!known)
        return false;
    known.helpers ??= [...reachedBy(known.handler)].slice(1).map(textOf)
        .filter(({code}) => /\.step\(|\brun\.(?:call|map)\(/.test(code));
    const misses = [known, ...known.helpers].some((text) => missesCause(text, failure));
    if (misses)
        warn(run, `a workflow gets the error of step ${failure.step} only as StepFailed. To handle ${
            failure.errorClass}, catch StepFailed and test its cause.`);
    return misses;
}

/** Is told that the handler throws a TypeError after it has got a failure.
 * @param {import('../worker/run.js').Run} run */
function copyNote(run) {
    if (/\bcause\b/.test(handlerOf(run)?.code ?? ''))
        warn(run, "the cause of a StepFailed is a copy, with the error's plain fields. To " +
                'use its methods or other fields, catch the error inside the step.');
}

module.exports = {catchCheck, copyNote, finallyCheck};
