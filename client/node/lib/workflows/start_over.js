// SPDX-License-Identifier: MIT
// Writes the arguments with which a workflow starts over.
'use strict';
const {isDeepStrictEqual} = require('node:util');

const {ARGS_BYTES_MAX} = require('../base/generated.js');
const {jsonWrite} = require('../base/json.js');
const {registry} = require('../functions/registry.js');
const {isData} = require('../functions/schema_defaults.js');
const {argsRead, argsWrite, travelled} = require('../functions/typed_values.js');
const {changeWarn} = require('./step_values.js');

/** Returns the JSON of the arguments. They may be what the schemas take, or what these make of
 * that JSON. It refuses a schema that would change an argument once more in each round.
 * @param {import('../functions/typed_values.js').Schema[]} schemas @param {unknown[]} args */
async function checkedArgs(schemas, args) {
    const read = await argsRead(schemas, travelled(args)).catch(() => undefined);
    const json = isDeepStrictEqual(read?.slice(0, args.length), args) ? travelled(args)
        : await argsWrite(schemas, args).catch((err) => {
            throw new TypeError(`startOver: ${err.message}. Pass what the schema takes, as to delay()`);
        });
    const next = await argsRead(schemas, json);
    if (!isData(next)) // It may refer to itself.
        return json;
    const once = travelled(next);
    const twice = await argsRead(schemas, once).then(travelled, () => once);
    if (!isDeepStrictEqual(once, twice))
        throw new TypeError('startOver: the schema would transform the arguments again in each ' +
                            'round. Move its transform into the handler');
    return json;
}

/** Returns the frame with which a run starts over. Its named arguments stay.
 * @param {import('../worker/run.js').Run} run @param {unknown[]} given */
async function startOverFrame(run, given) {
    if (run.scheduledTime !== null)
        throw new Error('startOver: a schedule cannot start over');
    const {schemas} = registry.tasks.get(run.function) ?? {};
    const args = [...given];
    while (args.length > 0 && args.at(-1) === undefined) // as null, it would hide a default
        args.pop();
    const text = jsonWrite({args: schemas ? await checkedArgs(schemas, args) : args,
                            vars: run.task.vars ?? {}});
    if (Buffer.byteLength(text) > ARGS_BYTES_MAX)
        throw new RangeError('startOver: the arguments are too big for a task');
    if (!schemas)
        changeWarn(run, args, `${run.function} has started over with`, 'schema');
    return `{"type":"again","workflow":true,"start_over":${text}}`;
}

module.exports = {startOverFrame};
