// SPDX-License-Identifier: MIT
// Checks the arguments of the methods of Client by schema/calls.toml, and gives each value one
// form. client/python/stint/_client/arguments.py does the same.
'use strict';
const {StintError} = require('../base/errors.js');
const {idText, inSnakeCase, snakeName, unknownName} = require('../base/option_names.js');
const {inSeconds} = require('../base/time.js');
const {warnOfMilliseconds} = require('../base/warn.js');
const {STATUSES} = require('../control/status.js');
const {ALIASES, CALLS, FILTER} = require('./methods.js');

const FILTERING = ['list', 'search']; // Redis must see a filter without a value, to refuse it.
const GENERATORS = ['search', 'events']; // checksAdd applies their `limit`

/** @param {string} name @param {string} why @returns {never} */
function refuse(name, why) {
    throw new StintError('INVALID', `${name}: ${why}`);
}

/** @param {any} v */
const isList = (v) => typeof v === 'object' && v !== null && Symbol.iterator in v;

/** @param {any} v @param {string} name */
function words(v, name) {
    const all = isList(v) ? [...v] : [v];
    return all.every((word) => typeof word === 'string') ? all.join(',')
        : refuse(name, 'must be a word, or a list of words');
}

/** @type {Record<string, (value: any, name: string) => unknown>} */
const READERS = {
    id: idText,
    ids: (v) => isList(v) ? Array.from(v, (id) => idText(id)) : idText(v),
    words,
    seconds(v, name) {
        warnOfMilliseconds(name, v);
        return inSeconds(v);
    },
    statuses(v, name) {
        const text = words(v, name).toUpperCase();
        return text === '' || text.split(',').every((word) => STATUSES.includes(word)) ? text
            : refuse(name, `no such status: ${v}; must be of ${STATUSES.join(', ')}`);
    },
    most: (v, name) => v === Infinity ? 0
        : /^\d+$/.test(v) ? Number(v) : refuse(name, 'must be a whole number >= 0'),
    flag: (v, name) => typeof v === 'string' && /^(false|no|off|0)$/i.test(v)
        ? refuse(name, 'must be true or false') : v,
    task: inSnakeCase,
    tasks: (v) => isList(v) ? Array.from(v, (task) => inSnakeCase(task)) : v,
    // A Map or a promise has no fields, and would match every task. act() must see a filter
    // without a value, to refuse it.
    filter(v, name) {
        if (Object.prototype.toString.call(v) !== '[object Object]')
            refuse(name, 'must be a plain object');
        return namedRead(v, FILTER, true);
    },
};

/** Moves the GROUP of GROUP/ID from `id` to `group`. The id may come from a stranger, so it must
 * not lead out of a group that is given.
 * @param {Record<string, unknown>} read */
function groupMoved(read) {
    const [, group, id] = typeof read.id === 'string' && /^([^/]+)\/(.*)$/.exec(read.id) || [];
    if (group && (read.group ?? group) !== group)
        refuse('group', 'differs from the group in the id');
    return group ? {...read, group, id} : read;
}

/** Returns the options under the names of the schema.
 * @param {any} given @param {Record<string, string>} kinds */
function namedRead(given, kinds, keepsEmpty = false) {
    /** @type {Record<string, unknown>} */
    const read = {};
    // The getters and methods of a class are options, too.
    const inherited = Object.getPrototypeOf(given) === Object.prototype ? []
        : [...Object.keys(kinds), ...Object.keys(ALIASES)]
            .flatMap((name) => [name, name.replace(/_(.)/g, (_, c) => c.toUpperCase())])
            .filter((name) => name in given);
    for (const spelled of new Set([...Object.keys(given), ...inherited])) {
        const snake = snakeName(spelled), name = ALIASES[snake] ?? snake, value = given[spelled];
        if (!Object.hasOwn(kinds, name)) {
            refuse(spelled, unknownName(snake, Object.keys(kinds)));
        } else if (value === null && kinds[name] === 'most') {
            read[name] = 0;
        } else if (value !== null && value !== undefined) {
            const one = READERS[kinds[name]]?.(value, spelled) ?? value;
            if (!Object.is(read[name] ?? one, one))
                refuse(spelled, `${name} is given twice, and the two differ`);
            read[name] = typeof one === 'function' ? one.bind(given) : one;
        } else if (keepsEmpty && Object.hasOwn(FILTER, name)) {
            read[name] ??= value;
        }
    }
    return read;
}

/** @param {string} method @param {any[]} args @returns {any[]} */
function argumentsRead(method, args) {
    const {first, named} = CALLS[method];
    const read = first.map((kind, i) => (args[i] ?? null) !== null
        ? READERS[kind]?.(args[i], kind) ?? args[i] : undefined);
    if (method === 'signalTask') // It refuses null as its data.
        read[1] = args[1];
    const given = args[first.length] ?? false; // `condition && {…}` may be false, too
    // map() and forEach() pass an index and their array.
    if (typeof given !== 'object' && given !== false && !isList(args.at(-1)))
        throw new TypeError('pass the options as an object');
    const options = typeof given === 'object' ? namedRead(given, named, FILTERING.includes(method)) : {};
    if (first[0] === 'ids') // a single id is checked as in any call for one task
        groupMoved({...options, id: read[0]});
    if (first[0] !== 'id' || !named.group)
        return [...read, options];
    const {id, ...others} = groupMoved({...options, id: read[0]});
    return [id, ...read.slice(1), others];
}

/** Lets the methods of the class check their arguments. A method fails as it does for any other
 * fault: its promise is rejected, or its first next() is.
 * @param {any} Client */
function checksAdd({prototype}) {
    for (const name of Object.keys(CALLS)) {
        const method = prototype[name];
        prototype[name] = GENERATORS.includes(name)
            ? /** @this {unknown} */ async function* (...args) {
                const [options] = argumentsRead(name, args);
                let left = options.limit || Infinity;
                // The id of a search names no group.
                const read = name === 'search' ? options : groupMoved(options);
                for await (const row of method.call(this, read)) {
                    yield row;
                    if (--left === 0)
                        return;
                }
            }
            : name === 'follow' ? /** @this {unknown} */ async function* (...args) {
                yield* method.apply(this, argumentsRead(name, args));
            }
            : /** @this {unknown} */ function (...args) {
                try {
                    return method.apply(this, argumentsRead(name, args));
                } catch (err) {
                    return Promise.reject(err);
                }
            };
    }
}

module.exports = {checksAdd};
