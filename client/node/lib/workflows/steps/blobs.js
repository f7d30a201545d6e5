// SPDX-License-Identifier: MIT
// The handles that run.blob returns. Among the arguments of a child, a handle travels as
// {"$stint": ["blob", GROUP/ID, STEP, DIGEST, BYTES]}.
'use strict';
const {StintError} = require('../../base/errors.js');
const {JSON_DEPTH_MAX} = require('../../base/generated.js');
const {jsonRead} = require('../../base/json.js');
const {GROUPS} = require('../../base/option_names.js');
const {defaultClient} = require('../../client/default_client.js');
const {largeLoad} = require('../../control/large_values.js');
const {objectRead} = require('../../control/status.js');
const {valueRead} = require('../../functions/typed_values.js');
const {markFinal} = require('../../runs/outcome.js');
const {Trouble} = require('../journal/journal.js');
const {plainRead} = require('../values/step_values.js');

/** @typedef {() => import('../../client/client.js').Client} ClientGet */
/** @typedef {{clientGet?: ClientGet, schema?: import('../../functions/typed_values.js').Schema,
 *     kept?: Record<string, any>}} Source */

let isInUse = false; // This process has had a handle.

class Blob {
    #task;
    #step;
    #source;

    /** @param {string} task GROUP/ID @param {string} step @param {string} digest @param {number} size
     * @param {Source} source `kept` is the step of a direct call, with its JSON as `text` */
    constructor(task, step, digest, size, source) {
        isInUse = true;
        [this.#task, this.#step, this.#source] = [task, step, source];
        this.digest = digest;
        this.size = size;
    }

    /** @returns {Promise<[unknown, Record<string, any>]>} the JSON, and the members beside it */
    async #load() {
        const {kept, clientGet = defaultClient} = this.#source, [group, id] = this.#task.split('/');
        if (kept !== undefined)
            return [jsonRead(kept.text), kept];
        const joiner = await largeLoad(clientGet()[GROUPS](), group, id, this.#step, this.digest);
        return [joiner.value(), objectRead(joiner.reference)];
    }

    async get() {
        const [json, beside] = await this.#load(), {schema} = this.#source;
        if (beside.lost !== undefined)
            throw markFinal(new TypeError(`the value of step ${this.#step} was not stored: it ${beside.lost}`));
        return schema === undefined ? plainRead(this.#step, json, beside)
            : valueRead(schema, `the stored value of step ${this.#step}`, json);
    }

    toJSON() {
        return {$stint: ['blob', this.#task, this.#step, this.digest, this.size]};
    }
}

/** Takes what Workflow.step returns for a blob.
 * @param {import('../../worker/run.js').Run} run @param {Record<string, any>} step @param {Source} source */
function blobOf(run, step, source) {
    const {name, text, large_result: large} = step;
    if (text !== undefined)
        return new Blob('', name, '', Buffer.byteLength(text), {...source, kept: step});
    if (large === undefined)
        throw new Trouble(markFinal(new StintError('INVALID', `step ${name} was stored by run.step, or by ` +
            'a worker that has no blobs, and is used by run.blob: give it another name, but only if it may ' +
            'run again')));
    return new Blob(`${run.groupName}/${run.id}`, name, large.digest, large.bytes, source);
}

/** Returns the value with what `by` returns for its parts, where that is not undefined. It copies only
 * the arrays and plain objects that change.
 * @param {any} value @param {(one: any) => unknown} by @returns {any} */
function replaced(value, by, room = JSON_DEPTH_MAX + 2) {
    if (value === null || typeof value !== 'object')
        return value;
    const other = by(value), isArray = Array.isArray(value);
    if (other !== undefined || room === 0 || !(isArray || value.constructor?.name === 'Object'))
        return other ?? value;
    let copy;
    for (const key of isArray ? value.keys() : Object.keys(value)) {
        const one = value[key], made = replaced(one, by, room - 1);
        if (!Object.is(made, one))
            (copy ??= isArray ? [...value] : {...value})[key] = made;
    }
    return copy ?? value;
}

/** Returns the arguments of children, with a tag for each handle.
 * @param {unknown[][]} calls @returns {unknown[][]} */
const withTags = (calls) => isInUse
    ? replaced(calls, (one) => one instanceof Blob ? one.toJSON() : undefined) : calls;

/** Returns the arguments of a child, with a handle for each tag.
 * @param {unknown[]} args @param {ClientGet} [clientGet] @returns {unknown[]} */
const withHandles = (args, clientGet) => replaced(args, ({$stint: tag}) =>
    Array.isArray(tag) && tag[0] === 'blob' && tag.map((one) => typeof one).join() ===
        'string,string,string,string,number' && tag[2] !== '' && tag[3].length === 40
        ? new Blob(tag[1], tag[2], tag[3], tag[4], {clientGet}) : undefined);

module.exports = {Blob, blobOf, withHandles, withTags};
