// SPDX-License-Identifier: MIT
// Keeps the defaults that the schemas of a workflow have filled into its arguments. A replay reads
// them before it calls its handler.
//
// New ones are stored beside the value of the first step that completes, which costs no write.
// They get a part of their own before a wait or a call. They also get one at once if they differ
// between two readings, because the first step may use such an id, and may run twice.
'use strict';
const {isDeepStrictEqual} = require('node:util');

const {jsonWrite} = require('../base/json.js');
const {filledIn, isReadAgain, storable, withDefaults} = require('../functions/schema_defaults.js');
const {argsRead} = require('../functions/typed_values.js');

/** @typedef {import('../functions/typed_values.js').Schema} Schema */
/** @typedef {import('./journal.js').Journal} Journal */

const PART = 'arguments#defaults';
/** @type {WeakMap<Schema[], unknown>} the last defaults that have been the same in two readings */
const steady = new WeakMap();

/** @param {Schema[]} schemas @param {Record<number, unknown>} byIndex */
const read = (schemas, byIndex) => argsRead(schemas, Object.assign([], byIndex));

class Arguments {
    #schemas;
    #json; // by their indexes, with the stored defaults
    #defaults; // that are not stored. The handler may change its own.
    #nParts = 0;
    /** @type {Promise<void> | undefined} */
    #checking;
    /** @type {Promise<unknown> | undefined} */
    #storing;

    /** @param {Schema[]} schemas @param {unknown[]} json */
    constructor(schemas, json) {
        this.#schemas = schemas;
        this.#json = {...json};
    }

    /** Returns them for the handler. Throws Mismatch.
     * @param {Journal} [journal] of a replay, which has loaded it */
    async read(journal) {
        const given = this.#json;
        for (const step of journal?.steps.values() ?? []) {
            this.#nParts += Number(step.name.startsWith(PART));
            this.#json = withDefaults(this.#json, step.arguments);
        }
        const args = await read(this.#schemas, this.#json).catch((err) => {
            if (this.#json === given)
                throw err;
            return read(this.#schemas, given); // A deployment may have removed a member.
        });
        this.#defaults = filledIn(this.#json, args);
        return args;
    }

    /** Tells whether a step may begin without `prepare`.
     * @param {string} kind of that step */
    isReady(kind) {
        return this.#storing === undefined && (this.#defaults === undefined ||
            (kind === 'step' && this.#isSteady()));
    }

    #isSteady() {
        return isDeepStrictEqual(this.#defaults, steady.get(this.#schemas));
    }

    /** Call it before a step begins.
     * @param {Journal} journal @param {string} kind of that step */
    async prepare(journal, kind) {
        await (this.#checking ??= this.#check(journal));
        if (kind !== 'step')
            this.#store(journal);
        await this.#storing;
        this.#storing = undefined;
    }

    // Returns the defaults for the value of a step that completes, or undefined.
    take() {
        const defaults = this.#defaults;
        this.#defaults = undefined;
        return defaults;
    }

    /** @param {Journal} journal */
    async #check(journal) {
        if (this.#isSteady())
            return;
        const reads = (json) => read(this.#schemas, json);
        const isSame = await isReadAgain(reads, this.#json, this.#json, this.#defaults);
        this.#defaults = await storable(reads, this.#json, this.#defaults);
        if (isSame)
            steady.set(this.#schemas, this.#defaults);
        else
            this.#store(journal);
    }

    /** @param {Journal} journal */
    #store(journal) {
        const defaults = this.take();
        if (defaults !== undefined && journal.restartClock !== undefined) // The first workers refuse it.
            this.#storing = journal.ask('part', PART + this.#nParts, '', jsonWrite({arguments: defaults}));
    }
}

module.exports = {Arguments};
