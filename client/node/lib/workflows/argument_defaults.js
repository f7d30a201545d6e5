// SPDX-License-Identifier: MIT
// Keeps the defaults that a schema has generated for the arguments of a workflow. The first run
// stores them as a step of their own, before any other, and a replay reads them before its handler.
'use strict';
const {jsonWrite} = require('../base/json.js');
const {generatedOf, withGenerated} = require('../functions/generated_defaults.js');
const {argsRead} = require('../functions/typed_values.js');

/** @typedef {import('../functions/typed_values.js').Schema} Schema */
/** @typedef {import('./journal.js').Journal} Journal */

/** @param {Record<number, unknown>} byIndex @returns {unknown[]} */
const listOf = (byIndex) => Object.assign([], byIndex);

/** @param {import('../worker/run.js').Run} run @param {Schema[]} schemas @param {Journal} journal */
async function defaultsStore(run, schemas, journal) {
    const found = await generatedOf((json) => argsRead(schemas, listOf(json)),
                                    {...run.task.args}, run.args);
    if (found !== undefined)
        await journal.defaultsStore(jsonWrite({result: found}));
}

/** Returns the arguments of a replay, as its schemas are to read them.
 * @param {import('../worker/run.js').Run} run @param {Journal} journal that is loaded */
function argsFilled(run, journal) {
    return listOf(withGenerated({...run.task.args}, journal.defaults));
}

module.exports = {argsFilled, defaultsStore};
