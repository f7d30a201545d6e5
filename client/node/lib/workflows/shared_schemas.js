// SPDX-License-Identifier: MIT
// Warns if a handler passes a value to the schema that has read its own arguments. A schema always
// takes its input, so a transform from euros to cents would apply twice.
'use strict';
const {travelled, valueRead} = require('../functions/typed_values.js');
const {registry} = require('../functions/registry.js');
const {warn} = require('./warn.js');

/** Takes the JSON of a value at four places on its way.
 * @param {any} queued @param {any} got @param {any} passed @param {any} arrives @returns {boolean} */
function changesTwice(queued, got, passed, arrives) {
    return passed !== null && typeof passed === 'object'
        ? Object.keys(passed).some((key) => got?.[key] !== undefined &&
            changesTwice(queued?.[key], got[key], passed[key], arrives?.[key]))
        : got !== queued && passed === got && arrives !== passed;
}

/** @param {import('../worker/run.js').Run} run @param {string} step
 * @param {import('../functions/typed_values.js').Schema} schema @param {unknown} json */
async function warnOfSecondTransform(run, step, schema, json) {
    const i = registry.tasks.get(run.function)?.schemas?.indexOf(schema) ?? -1;
    const read = (/** @type {unknown} */ one) => valueRead(schema, 'it', one).then(travelled, () => one);
    const queued = run.task.args?.[i];
    if (i >= 0 && changesTwice(queued, await read(queued), json, await read(json)))
        warn(run, `step ${step} has the schema of this task's own argument, so its transform changes ` +
            'that value a second time. Use a schema without the transform there.');
}

module.exports = {warnOfSecondTransform};
