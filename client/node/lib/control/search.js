// SPDX-License-Identifier: MIT
// Carries the search of lua/finding/search.lua. Redis decides which tasks fit. This module tests
// only the filters that need plain text.
'use strict';
const {StintError} = require('../base/errors.js');
const {procedureRun} = require('../connection/procedure.js');
const {valuesRead} = require('../queueing/options.js');
const {errorDigest} = require('./error_digest.js');
const {outcomeRead, stateRead, statusMake} = require('./status.js');

/** @typedef {import('../connection/routing.js').Groups} Groups */
/** @typedef {Record<string, any>} Filter */

/** @param {string} name @param {any} value @returns {string} */
function wordOf(name, value) {
    if ((value ?? '') === '' || value === false)
        return ''; // Redis refuses it.
    if (name === 'scheduled' || name === 'owing')
        return '1';
    if (name === 'from' || name === 'until') {
        const {f, errors} = valuesRead({start_time: value});
        if (errors['start_time'] && String(value) !== '0')
            throw new StintError('INVALID', `${name}: ${errors['start_time']}`);
        return String(value) === '0' ? '0' : String(f['start_time']);
    }
    if (typeof value !== 'string')
        throw new StintError('INVALID', `${name}: must be a string`);
    return value;
}

/** Returns the first part and the words of a request with this filter.
 * @param {Groups} groups @param {Filter} filter @param {string[]} [names] instead of its groups */
async function requestOf(groups, filter, names) {
    const words = Object.entries(filter).flatMap(([name, value]) => [name, wordOf(name, value)]);
    const parts = [...names ?? await groups.wanted(filter['group'] || undefined)].sort()
        .flatMap((name) => groups.partsNamed(name));
    return {part: parts[0] ?? '', words: ['parts', parts.join(' '), ...words]};
}

/** Changes the same letters as lua/base/letters.lua.
 * @param {string} text */
const lower = (text) => text.replace(/[A-Z\xc0-\u012f\u0132-\u017e\u0218-\u021b\u0386-\u03ab\u0400-\u042f\u0490]/g,
    (letter) => letter.toLowerCase()).replaceAll('\u03c2', '\u03c3');

/** Is the text in a string, a name or a number of the value?
 * @param {any} value @param {string} text @returns {boolean} */
function has(value, text) {
    if (value === null || typeof value !== 'object')
        return lower(String(value)).includes(text);
    return (Array.isArray(value) ? value : Object.entries(value).flat())
        .some((one) => has(one, text));
}

/** Decrypts a row, and returns its task if that has the filter's texts. Throws STATE if only a missing
 * key could tell.
 * @param {Filter} f @param {string[]} row */
function taskIfFits({text, error, error_digest: digest}, [nowUs, id, record, task, due, outcome, part]) {
    const run = outcomeRead(outcome || '{}');
    /** @type {Record<string, any>} */
    const t = {...statusMake(id, part, stateRead(record, due), task, null, Math.floor(Number(nowUs) / 1000)),
               error: run.error};
    const fields = [t.id, t.function, t.task_name, t.error, t.args, t.vars, t.unique];
    const fits = (!error || has(t.error ?? '', lower(error))) &&
        (!digest || digest === errorDigest(t.error ?? '')) &&
        (!text || has(fields.filter(Boolean), lower(text)));
    if (!fits && (t.locked || run.locked) && (text || error))
        throw new StintError('STATE',
            `the filters text and error need the key of encrypted tasks, such as ${id}. Other filters do not`);
    return fits ? t : null;
}

/** @param {Groups} groups @param {Filter} filter */
async function* search(groups, filter) {
    const {part, words} = await requestOf(groups, filter);
    /** @type {string[][]} */
    const window = [];
    for await (const [position, , ...rows] of
        procedureRun(groups.caller, 'find_tasks', part, [...words, 'errors', '1'])) {
        window.push(...rows);
        if (position)
            yield* window.splice(0).sort((a, b) => Number(b[8]) - Number(a[8]))
                .flatMap((row) => taskIfFits(filter, row) ?? []);
    }
}

module.exports = {requestOf, search, taskIfFits};
