// SPDX-License-Identifier: MIT
// Keeps the defaults that the schemas of a workflow have filled into its arguments. A run stores
// new ones as a part before its first step, and a replay reads them before it calls its handler.
'use strict';
const {jsonWrite} = require('../base/json.js');
const {filledIn, storable, withDefaults} = require('../functions/schema_defaults.js');
const {argsRead} = require('../functions/typed_values.js');

/** @typedef {import('../functions/typed_values.js').Schema} Schema */
/** @typedef {import('./journal.js').Journal} Journal */

const PART = 'arguments#defaults';

/** @param {Schema[]} schemas @param {Record<number, unknown>} byIndex */
const read = (schemas, byIndex) => argsRead(schemas, Object.assign([], byIndex));

class Arguments {
    #schemas;
    #json; // by their indexes, with the stored defaults
    #defaults; // that are not stored. The handler may change its own.
    #nParts = 0;

    /** @param {Schema[]} schemas @param {unknown[]} json */
    constructor(schemas, json) {
        this.#schemas = schemas;
        this.#json = {...json};
    }

    /** Returns them for the handler. Throws Mismatch.
     * @param {Journal} [journal] of a replay, which has loaded it */
    async read(journal) {
        const given = this.#json;
        for (let part; (part = journal?.steps.get(PART + this.#nParts)); this.#nParts++)
            this.#json = withDefaults(this.#json, part.defaults);
        const args = await read(this.#schemas, this.#json).catch((err) => {
            if (this.#json === given)
                throw err;
            return read(this.#schemas, given); // A deployment may have removed a member.
        });
        this.#defaults = filledIn(this.#json, args);
        return args;
    }

    /** @param {Journal} journal */
    async store(journal) {
        const defaults = await storable((json) => read(this.#schemas, json), this.#json, this.#defaults);
        if (defaults !== undefined && journal.restartClock !== undefined) // The first workers refuse it.
            await journal.ask('part', PART + this.#nParts, '', jsonWrite({defaults}));
    }
}

module.exports = {Arguments};
