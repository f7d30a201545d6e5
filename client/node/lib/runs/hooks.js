// SPDX-License-Identifier: MIT
// Adds the hooks of the process, and calls them. index.d.cts says what each does.
'use strict';
const {TAGS_MAX} = require('../base/generated.js');
const {registry} = require('../functions/registry.js');

/** Returns a function that removes the hook.
 * @param {string} kind @param {Function} hook */
function hookAdd(kind, hook, isFirst = false) {
    if (typeof hook !== 'function')
        throw new TypeError(`${kind}: pass a function`);
    const entry = (...args) => hook(...args); // a function may be added twice
    const others = registry.hooks[kind];
    registry.hooks[kind] = isFirst ? [entry, ...others] : [...others, entry];
    return () => {
        registry.hooks[kind] = registry.hooks[kind].filter((one) => one !== entry);
    };
}

/** @param {Function} hook */
function onStart(hook) {
    if (registry.nAnnounced > 0)
        throw new Error('onStart: the worker has started already: add the hook while ' +
                        'the module of the tasks loads');
    return hookAdd('onStart', hook);
}

/** @param {Function} hook */
function onStop(hook) {
    return hookAdd('onStop', hook);
}

/** @param {Function} hook */
function around(hook) {
    return hookAdd('around', hook);
}

/** @param {Function} hook */
function onQueue(hook) {
    return hookAdd('onQueue', hook);
}

// Calls the start hooks in their order, also those that one of them adds.
async function hooksStart() {
    const called = new Set();
    for (let hook; (hook = registry.hooks.onStart.find((one) => !called.has(one)));) {
        called.add(hook);
        await hook();
    }
}

/** Calls all stop hooks, the last one first.
 * @param {(err: unknown) => void} onError */
async function hooksStop(onError) {
    for (const hook of [...registry.hooks.onStop].reverse()) {
        try {
            await hook();
        } catch (err) {
            onError(err);
        }
    }
}

/** Calls body() within the hooks `around`. A hook that returns nothing leaves the
 * outcome as it is, so a forgotten `return` or `throw` loses no result and no error.
 * @param {object} run @param {() => Promise<unknown>} body
 * @returns {Promise<unknown>} */
function hooksAround(run, body) {
    const hooks = registry.hooks.around;
    const from = async (i) => {
        if (i === hooks.length)
            return body();
        let inner;
        const value = await hooks[i](run, () => {
            inner = from(i + 1);
            inner.catch(() => {}); // it is returned below, if the hook drops it
            return inner;
        });
        if (value === undefined && inner === undefined)
            throw new Error('a hook of around() has neither called next() nor ' +
                            'returned a result');
        return value === undefined ? inner : value;
    };
    return hooks.length === 0 ? body() : from(0);
}

/** Adds as many tags as fit, and the limits whose NAME the options do not name yet.
 * @param {Record<string, any>} options @param {{tags?: string[], limits?: string[]}} more */
function optionsAdd(options, {tags = [], limits = [], ...others}) {
    if (!Array.isArray(tags) || !Array.isArray(limits) || Object.keys(others).length > 0)
        throw new TypeError('a hook of onQueue() can add the arrays tags and limits');
    const nameOf = (/** @type {string} */ limit) => String(limit).split('/')[0];
    const own = options.limits ?? [], names = own.map(nameOf);
    if (tags.length > 0)
        options.tags = [...new Set([...options.tags ?? [], ...tags])].slice(0, TAGS_MAX);
    if (limits.length > 0)
        options.limits = [...own, ...limits.filter((limit) => !names.includes(nameOf(limit)))];
}

/** Calls the queueing hooks for a task, if there are any. Returns its context, and its options.
 * Those are `given` unless a hook has added to them.
 * @param {Record<string, any>} given its options, with function and args */
function hooksQueue(given) {
    if (registry.hooks.onQueue.length === 0)
        return undefined;
    const {function: name, args = [], vars = {}, ...options} = given;
    const add = (/** @type {any} */ more) => optionsAdd(options, more);
    const task = Object.freeze(Object.defineProperty({function: name, args, vars, options},
                                                     'add', {value: add}));
    const context = Object.assign({}, ...registry.hooks.onQueue.map((hook) => {
        const values = hook(task) ?? {};
        if (Object.prototype.toString.call(values) !== '[object Object]')
            throw new TypeError('a hook of onQueue() must return an object or nothing, ' +
                                'and cannot be async');
        return values;
    }));
    const added = ['tags', 'limits'].filter((one) => options[one] !== given[one]);
    return {context, options: added.length === 0 ? given
        : {...given, ...Object.fromEntries(added.map((one) => [one, options[one]]))}};
}

module.exports = {around, hookAdd, hooksAround, hooksQueue, hooksStart, hooksStop, onQueue,
                  onStart, onStop};
