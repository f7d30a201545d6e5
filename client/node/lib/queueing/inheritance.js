// SPDX-License-Identifier: MIT
// The options that a task has from its function, however it is queued. Workers declare them, and
// lua/features/fleet/functions.lua gives them to tasks.
'use strict';
const {DECLINED, INHERITED} = require('../base/generated.js');
const {valuesRead} = require('./options.js');
const {rulesWrite} = require('./record.js');

/** Takes the options of task(), and returns what the worker gets to know of them.
 * @param {Record<string, any>} defaults @returns {Record<string, any>} */
function ofFunction(defaults) {
    const {f: own} = valuesRead(Object.fromEntries(['timeout', ...INHERITED]
        .filter((name) => name in defaults).map((name) => [name, defaults[name]])));
    if (!own.retry_failed)
        delete own.period; // It counts only as the delay of a retry.
    if (!own.unique && !own.unique_for)
        delete own.on_duplicate;
    return own;
}

/** Returns the options of a function as a worker declares them to Redis.
 * @param {Record<string, any>} defaults */
function rulesOf(defaults) {
    const own = ofFunction(defaults);
    for (const [name] of DECLINED)
        if (!own[name] || own[name].length === 0)
            delete own[name];
    if ('retry_delay' in own)
        delete own.period;
    if (own.unique !== true && ('unique' in own || !own.unique_for))
        return rulesWrite(own);
    delete own.unique;
    return `unique= ${rulesWrite(own)}`;
}

/** @param {unknown} limit */
function limitName(limit) {
    return String(limit).split('/', 1)[0];
}

/** Returns the options `own` of a task whose function has `defaults`. Its limits are added to the
 * function's.
 * @param {Record<string, any>} defaults @param {Record<string, any>} own
 * @returns {Record<string, any>} */
function over(defaults, own) {
    const options = {...own};
    if (Array.isArray(own.limits) && own.limits.length > 0 && Array.isArray(defaults.limits)) {
        const names = own.limits.map(limitName);
        options.limits = [...defaults.limits.filter((one) => !names.includes(limitName(one))),
                          ...own.limits];
    }
    return options;
}

module.exports = {ofFunction, over, rulesOf};
