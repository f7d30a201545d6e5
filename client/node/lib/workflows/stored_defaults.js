// SPDX-License-Identifier: MIT
// Keeps the defaults that a schema fills in when a run reads a value, unless a step has stored them
// beside its result. This concerns the arguments, the results of children, and members that a
// deployment has added.
//
// A run stores new ones as parts before it goes on. Each part has the member `filled`, a list of
// pairs: the owner of a value, and its defaults. The owner is the name of a step, or empty for the
// arguments. To save that write, defaults of the arguments that were the same in two readings go
// beside the value of the first step. Others cannot, because that step may use an id, and run twice.
'use strict';
const {isDeepStrictEqual} = require('node:util');

const {RESULT_BYTES_MAX} = require('../base/generated.js');
const {jsonWrite} = require('../base/json.js');
const {filledIn, isReadAgain, isRenamed, storable,
       withDefaults} = require('../functions/schema_defaults.js');
const {warn} = require('./racing_waits.js');

/** @typedef {import('./journal.js').Journal} Journal */
/** @typedef {(json: any) => Promise<any>} Read */
/** @typedef {{owner: string, read: Read, json: unknown, defaults: unknown,
 *     hasRenamed: boolean}} Found */

const PART = 'values#defaults';
/** @type {Map<string, unknown>} for each function, the last defaults of its arguments that have
 * been the same in two readings */
const steady = new Map();

class Defaults {
    #run;
    /** @type {Map<string, unknown> | undefined} the stored ones, by their owners */
    #known;
    #nParts = 0;
    /** @type {Found[]} those that are not stored */
    #found = [];
    /** @type {Found | undefined} those that wait for a step that completes */
    #steady;
    /** @type {Promise<void> | undefined} */
    #storing;

    /** @param {import('../worker/run.js').Run} run */
    constructor(run) {
        this.#run = run;
    }

    /** @param {Journal} journal @param {string} owner */
    #knownOf(journal, owner) {
        if (this.#known === undefined) {
            this.#known = new Map();
            for (const {name, filled} of journal.steps.values()) {
                if (name?.startsWith(PART))
                    this.#nParts = Math.max(this.#nParts, Number(name.slice(PART.length)) + 1);
                for (const [one, defaults] of filled ?? [])
                    this.#known.set(one, withDefaults(this.#known.get(one), defaults));
            }
        }
        return this.#known.get(owner);
    }

    /** Returns what a schema reads from the JSON with its stored defaults.
     * @param {Journal} journal that the run has loaded
     * @param {string} owner @param {Read} read @param {unknown} json
     * @param {unknown} [own] the defaults beside a step's result */
    read(journal, owner, read, json, own) {
        const given = withDefaults(withDefaults(json, own), this.#knownOf(journal, owner));
        const note = (value) => this.note(owner, read, given, value);
        // A deployment may have removed a member.
        return read(given).then(note, given === json ? undefined : () => read(json).then(note));
    }

    /** Finds the new defaults in a value, before the handler can change it. Returns the value.
     * @template T @param {string} owner @param {Read} read @param {unknown} json @param {T} value */
    note(owner, read, json, value) {
        const defaults = filledIn(json, value);
        if (defaults === undefined)
            return value;
        // The first reading of arguments or of a child's result may ignore members anyway.
        const hasRenamed = owner !== '' && !owner.includes('##') && isRenamed(json, value, defaults);
        const found = {owner, read, json, defaults, hasRenamed};
        if (owner === '' && isDeepStrictEqual(defaults, steady.get(this.#run.function)))
            this.#steady = found;
        else
            this.#found.push(found);
        return value;
    }

    /** Tells whether a step may begin without `store`.
     * @param {string} kind of that step */
    isReady(kind) {
        return this.#storing === undefined && this.#found.length === 0 &&
            (kind === 'step' || this.#steady === undefined);
    }

    // Returns the member `filled` for the value of a step that completes, or undefined.
    take() {
        const found = this.#steady;
        this.#steady = undefined;
        return found && [[found.owner, found.defaults]];
    }

    /** Call it before a step begins.
     * @param {Journal} journal @param {string} kind of that step */
    async store(journal, kind) {
        while (!this.isReady(kind))
            await (this.#storing ??= this.#write(journal, kind).then(() => {
                this.#storing = undefined;
            }));
    }

    /** @param {Journal} journal @param {string} kind */
    async #write(journal, kind) {
        const pairs = [];
        for (const found of this.#found.splice(0)) {
            const {owner, read, json, defaults} = found;
            if (await storable(read, json, defaults) === undefined)
                continue;
            if (found.hasRenamed)
                warn(this.#run, `the schema of step ${owner} ignores a stored member, and gives a ` +
                    'new one its default. Do not rename a member while workflows are under way.');
            if (owner === '' && await isReadAgain(read, json, json, defaults)) {
                steady.set(this.#run.function, defaults);
                this.#steady = found;
            } else
                pairs.push([owner, defaults]);
        }
        const texts = [...pairs, ...kind !== 'step' && this.take() || []].map((one) => jsonWrite(one));
        while (texts.length > 0 && journal.restartClock !== undefined) { // The first workers refuse it.
            let size = 0;
            const n = texts.findIndex((one) => (size += Buffer.byteLength(one) + 1) > RESULT_BYTES_MAX);
            await journal.ask('part', PART + this.#nParts++, '',
                              `{"filled":[${texts.splice(0, n < 0 ? Infinity : Math.max(n, 1)).join(',')}]}`);
        }
    }
}

module.exports = {Defaults};
