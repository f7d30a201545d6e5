// SPDX-License-Identifier: MIT
// Defines a task's function: workers can run it, and the program can queue it.
'use strict';
const {Refused} = require('../base/errors.js');
const {FIELDS} = require('../base/generated.js');
const {unknownName} = require('../base/option_names.js');
const {defaultClient} = require('../client/default_client.js');
const {callerFile} = require('../functions/origin.js');
const {register} = require('../functions/registry.js');
const {valuesRead} = require('../queueing/options.js');
const {onStart: startHookAdd} = require('../runs/hooks.js');
const {serveWhenLoaded} = require('../worker/process.js');
const {callableMake} = require('./delay.js');
const {OF_FUNCTION, definitionRead} = require('./settings.js');

/** Throws Refused for wrong defaults.
 * @param {import('./settings.js').Definition} definition */
function defaultsCheck(definition) {
    const {errors} = valuesRead(definition.defaults);
    for (const name of Object.keys(errors).filter((one) => errors[one].startsWith('unknown option')))
        errors[name] = unknownName(name, [...Object.keys(FIELDS), ...OF_FUNCTION]);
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

module.exports = {defaultsCheck, onStart, task};
