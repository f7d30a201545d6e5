// SPDX-License-Identifier: MIT
// Defines a task's function: workers can run it, and the program can queue it.
'use strict';
const {Client} = require('./client.js');
const {defaultClientOf} = require('./default_client.js');
const {definitionRead} = require('./definition.js');
const {Refused} = require('./errors.js');
const {onStart: startHookAdd} = require('./hooks.js');
const {callableMake} = require('./job.js');
const {valuesRead} = require('./options.js');
const {callerFile} = require('./origin.js');
const {register} = require('./registry.js');
const {serveWhenLoaded} = require('./serve.js');

/** @returns {Client} */
function defaultClient() {
    return defaultClientOf(Client);
}

/** Throws Refused for wrong defaults.
 * @param {import('./definition.js').Definition} definition */
function defaultsCheck(definition) {
    const {errors} = valuesRead(definition.defaults);
    if (Object.keys(errors).length > 0)
        throw new Refused('INVALID', errors);
}

/** See index.d.cts.
 * @param {string} name */
function task(name, second, third) {
    const definition = definitionRead(callerFile(task), name, second, third);
    defaultsCheck(definition);
    register(definition);
    serveWhenLoaded();
    return callableMake(definition, defaultClient);
}

/** A module may define all its tasks in the hook.
 * @param {Function} hook */
function onStart(hook) {
    serveWhenLoaded();
    return startHookAdd(hook);
}

module.exports = {defaultClient, defaultsCheck, onStart, task};
