// SPDX-License-Identifier: MIT
// Keeps the tasks and hooks of the process. All copies of the package share them,
// so that a worker also serves the tasks of a library with a copy of its own.
'use strict';
const {StintError} = require('../base/errors.js');
const {namesCheck} = require('../base/option_names.js');
const {warnOnce} = require('../base/warn.js');
const {moduleName} = require('./origin.js');

/** @typedef {import('../tasks/settings.js').Definition} Definition */

const registry = globalThis[Symbol.for('stint.registry.1')] ??= {
    /** @type {Map<string, Definition>} */
    tasks: new Map(),
    /** @type {Map<string, string>} for each name that two tasks have, a message */
    clashes: new Map(),
    /** @type {Record<string, Function[]>} */
    hooks: {onStart: [], onStop: [], around: [], onQueue: []},
    /** @type {Record<string, {settings: object, words: string[]}> | undefined} the declared limits */
    limits: undefined,
    names: 'bare',
    /** @type {Set<string>} the files that have defined a task */
    files: new Set(),
    /** @type {string | null} how serve() was called: 'asked' or 'unasked' */
    served: null,
    nAnnounced: 0, // workers that have the list of tasks
};

/** See index.d.cts.
 * @param {{names?: string}} options */
function configure(options) {
    namesCheck(options, ['names']);
    const {names = registry.names} = options;
    if (!['bare', 'module'].includes(names))
        throw new StintError('INVALID', 'names: must be \'bare\' or \'module\'');
    if (names !== registry.names && registry.files.size > 0)
        throw new StintError('INVALID', `configure: ${[...registry.files][0]} has defined ` +
            'a task already: call configure() in a module that it imports');
    registry.names = names;
}

/** Returns the name that workers know a task by.
 * @param {string} name @param {string} file where it is defined */
function nameMake(name, file) {
    registry.files.add(file);
    return registry.names === 'module' && typeof name === 'string' && /^[^.]+$/.test(name)
        ? `${moduleName(file)}.${name}` : name;
}

/** Returns a message if two definitions of a name are not one that was loaded twice.
 * @param {Definition} old @param {Definition} added */
function clashOf(old, added) {
    const isSame = String(old.source) === String(added.source) &&
        moduleName(old.file) === moduleName(added.file);
    return isSame ? undefined
        : `task ${added.name}: there is one already, in ${old.file}; this one is in ${
            added.file}. Rename one, or call configure({names: 'module'})`;
}

/** Lets workers run the tasks of a definition.
 * @param {Definition} definition */
function register(definition) {
    const {name} = definition, old = registry.tasks.get(name);
    const clash = old && clashOf(old, definition);
    // A bundler such as Next evaluates a module several times, and each copy has another text. A
    // worker keeps the definition that it began with. Without a worker, the last one counts.
    if (old !== undefined && registry.nAnnounced > 0) {
        if (clash)
            warnOnce(`task ${name} is defined again, in ${definition.file}. The worker keeps the ` +
                     `definition that it began with, from ${old.file}`);
        return;
    }
    if (clash && (process.env.STINT_CHILD_FD !== undefined || registry.served))
        throw new Error(clash);
    if (clash)
        registry.clashes.set(name, clash);
    if (registry.nAnnounced > 0)
        process.stderr.write(`stint: task ${name} of ${definition.file} is not served: ` +
            'it is defined after the worker got the list of tasks. Define it while ' +
            'its module loads, after a top-level await, or in onStart()\n');
    registry.tasks.set(name, definition);
}

module.exports = {configure, nameMake, register, registry};
