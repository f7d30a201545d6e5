// SPDX-License-Identifier: MIT
// Reads the arguments of task(), and sorts its options into those of the function,
// those of the worker, and the defaults of its tasks.
'use strict';
const {groupOf, inSnakeCase} = require('../base/option_names.js');
const {inSeconds} = require('../base/time.js');
const {nameMake} = require('../functions/registry.js');
const {schemaCheck} = require('../functions/typed_values.js');
const {ofFunction} = require('../queueing/inheritance.js');

/** @typedef {object} Definition
 * @property {string} name
 * @property {string} file where it is defined
 * @property {Function} [handler] absent if another service has it
 * @property {Function} source what the user wrote, if the handler wraps that
 * @property {boolean} collect
 * @property {boolean} concurrent its runs may overlap others
 * @property {import('../functions/typed_values.js').Schema[]} [schemas] one for each argument
 * @property {import('../functions/typed_values.js').Schema} [result]
 * @property {Function[]} [retryOn]
 * @property {number} [keepWarm] in seconds
 * @property {Record<string, unknown>} settings keys of worker.json; the worker checks them
 * @property {Record<string, any>} defaults */

const SETTINGS = ['max_rss', 'max_tasks', 'grace'];
// All that task() takes besides the options of a task.
const OF_FUNCTION = ['collect', 'concurrent', 'schema', 'result', 'retry_on', 'keep_warm', ...SETTINGS];

/** An option that is undefined or null leaves the default as it is.
 * @param {object} defaults @param {object} options @returns {Record<string, any>} */
function optionsJoin(defaults, options) {
    if (options === null || typeof options !== 'object')
        throw new TypeError('pass the options as an object');
    const read = inSnakeCase(options);
    const group = groupOf(read), all = Object.assign({}, defaults); // a spread is slower
    for (const name of Object.keys(read))
        if (read[name] !== undefined && name !== 'group_name' && name !== '__proto__')
            all[name] = read[name];
    if (group !== undefined)
        all.group = group;
    return all;
}

/** @param {string} caller @param {unknown} name */
function nameCheck(caller, name) {
    if (typeof name !== 'string' || !/^[A-Za-z0-9_.:/-]{1,128}$/.test(name))
        throw new TypeError(`${caller}: the name must be 1 to 128 of A-Za-z0-9_.:/-`);
}

/** Returns the list of the schemas of the arguments, or undefined.
 * @param {string} what @param {unknown} schema @param {unknown} result @returns {any[] | undefined} */
function schemasRead(what, schema, result) {
    const schemas = schema === undefined ? undefined : [schema].flat();
    schemas?.forEach((one) => schemaCheck(`${what}: schema`, one));
    if (result !== undefined)
        schemaCheck(`${what}: result`, result);
    return schemas;
}

/** @param {string} name @param {unknown} handler */
function handlerCheck(name, handler) {
    nameCheck('task', name);
    if (typeof handler !== 'function')
        throw new TypeError(`task ${name}: pass a function`);
    if (/GeneratorFunction$/.test(handler[Symbol.toStringTag]))
        throw new TypeError(`task ${name}: the body of a generator would never run`);
}

/** The options come before or after the handler.
 * @param {string} file @param {string} given the name
 * @returns {Definition} */
function definitionRead(file, given, second, third) {
    const [handler, options] = typeof second === 'function' ? [second, third]
                                                            : [third, second];
    const name = nameMake(given, file);
    handlerCheck(name, handler);
    const {collect = false, concurrent = true, schema, result, retry_on: retried, keep_warm: warm,
           ...defaults} = optionsJoin({}, options ?? {});
    const settings = collect && typeof collect === 'object'
        ? {collect: 'wait' in collect ? {...collect, wait: inSeconds(collect.wait)} : collect} : {};
    for (const key of SETTINGS.filter((one) => one in defaults)) {
        settings[key] = key === 'grace' ? inSeconds(defaults[key]) : defaults[key];
        delete defaults[key];
    }
    Object.assign(settings, ofFunction(defaults));
    const schemas = schemasRead(`task ${name}`, schema, result);
    const retryOn = retried === undefined ? undefined : [retried].flat();
    if (typeof concurrent !== 'boolean')
        throw new TypeError(`task ${name}: concurrent: must be true or false`);
    if (retryOn?.some((one) => typeof one !== 'function'))
        throw new TypeError(
            `task ${name}: retry_on: must be classes of errors, or functions`);
    const keepWarm = inSeconds(warm ?? 0);
    if (!(typeof keepWarm === 'number' && keepWarm >= 0))
        throw new TypeError(`task ${name}: keep_warm: must be seconds, or a span such as 90s`);
    return {name, file, handler, source: handler, collect: Boolean(collect), concurrent,
            schemas, result, retryOn, keepWarm, settings, defaults};
}

module.exports = {OF_FUNCTION, definitionRead, nameCheck, optionsJoin, schemasRead};
