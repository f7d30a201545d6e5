// SPDX-License-Identifier: MIT
// Defines a task's function: workers can run it, and the program can queue it.
import {Client} from './client.js';
import {defaultClientOf} from './default_client.cjs';
import {definitionRead} from './definition.cjs';
import {Refused} from './errors.js';
import {onStart as startHookAdd} from './hooks.cjs';
import {callableMake} from './job.cjs';
import {valuesRead} from './options.js';
import {callerFile} from './origin.cjs';
import {register} from './registry.cjs';
import {serveWhenLoaded} from './serve.js';

export {serveWhenLoaded};

/** @returns {Client} */
export function defaultClient() {
    return defaultClientOf(Client);
}

/** Throws Refused for wrong defaults.
 * @param {import('./definition.cjs').Definition} definition */
export function defaultsCheck(definition) {
    const {errors} = valuesRead(definition.defaults);
    if (Object.keys(errors).length > 0)
        throw new Refused('INVALID', errors);
}

/** See index.d.cts.
 * @param {string} name */
export function task(name, second, third) {
    const definition = definitionRead(callerFile(task), name, second, third);
    defaultsCheck(definition);
    register(definition);
    serveWhenLoaded();
    return callableMake(definition, defaultClient);
}

/** A module may define all its tasks in the hook.
 * @param {Function} hook */
export function onStart(hook) {
    serveWhenLoaded();
    return startHookAdd(hook);
}
