// SPDX-License-Identifier: MIT
// Defines a task's function: workers can run it, and the program can queue it.
import {task as register} from './child.js';
import {Client} from './client.js';
import {defaultClientOf} from './default_client.cjs';
import {Refused} from './errors.js';
import {callableMake, definitionRead} from './job.cjs';
import {valuesRead} from './options.js';
import {traceHandler} from './trace.js';

/** @returns {Client} */
export function defaultClient() {
    return defaultClientOf(Client);
}

/** See index.d.cts. Throws Refused for wrong defaults.
 * @param {string} name */
export function task(name, second, third) {
    const definition = definitionRead(name, second, third);
    const {errors} = valuesRead(definition.defaults);
    if (Object.keys(errors).length > 0)
        throw new Refused('INVALID', errors);
    register(name, traceHandler(definition.handler), {collect: definition.collect});
    return callableMake(definition, defaultClient);
}
