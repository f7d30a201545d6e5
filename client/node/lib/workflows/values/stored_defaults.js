// SPDX-License-Identifier: MIT
// Keeps the defaults that a schema fills in when a run reads a value, unless a step has stored them
// beside its result. This concerns the arguments, the results of children, and members that a
// deployment has added.
//
// A run stores new ones as parts before it goes on. Each part has the member `filled`, a list of
// pairs: the owner of a value, and its defaults. The owner is the name of a step, or # and a digest
// of the arguments, which an edit changes.
//
// To save that write, defaults of the arguments that were the same in two readings go beside the
// value of the first step. Others cannot, because that step may use such an id, and may run twice.
'use strict';
const {RESULT_BYTES_MAX} = require('../../base/generated.js');
const {jsonWrite} = require('../../base/json.js');
const {filledIn, isRenamed, piecesOf, toStore, withDefaults,
       withStored} = require('../../functions/schema_defaults.js');
const {warn} = require('../warn.js');

/** @typedef {import('../journal/journal.js').Journal} Journal */
/** @typedef {(json: any) => Promise<any>} Read */
/** @typedef {{owner: string, read: Read, json: unknown, defaults: unknown}} Found */

const PART = 'values#defaults';
// The owner for the run's arguments. Under it, #known also joins the defaults of all their edits.
const ARGUMENTS = '';
/** @type {Map<string, string>} for each function, the JSON of the last defaults of its arguments
 * that have been the same in two readings */
const steady = new Map();

/** Returns its FNV-1a. A hash of node:crypto would slow down a short workflow.
 * @param {string} text */
function digestOf(text) {
    let digest = 0x811c9dc5;
    for (let i = 0; i < text.length; i++)
        digest = Math.imul(digest ^ text.charCodeAt(i), 0x01000193);
    return digest >>> 0;
}

class Defaults {
    #run;
    /** @type {Map<string, unknown> | undefined} the stored ones, by their owners */
    #known;
    /** @type {Journal['steps'] | undefined} where these are from. A warm copy gets others in each run. */
    #steps;
    #nParts = 0;
    /** @type {Found[]} those that are not stored */
    #found = [];
    /** @type {unknown} those of the arguments, while they wait for a step that completes */
    #steady;
    /** @type {Promise<void> | undefined} */
    #storing;

    /** @param {import('../../worker/run.js').Run} run */
    constructor(run) {
        this.#run = run;
    }

    /** @param {string} owner */
    #nameOf(owner) {
        return owner === ARGUMENTS ? `#${digestOf(jsonWrite(this.#run.task.args ?? []))}` : owner;
    }

    /** @param {Journal} journal */
    #load(journal) {
        const known = this.#known = new Map();
        this.#steps = journal.steps;
        for (const {name, filled} of journal.steps.values()) {
            if (name?.startsWith(PART))
                this.#nParts = Math.max(this.#nParts, Number(name.slice(PART.length)) + 1);
            for (const [owner, defaults] of filled ?? [])
                for (const key of owner[0] === '#' ? [owner, ARGUMENTS] : [owner])
                    known.set(key, withDefaults(known.get(key), defaults));
        }
        return known;
    }

    /** Returns what a schema reads from the JSON, with its stored defaults. These go into its
     * output, because a transform may move members. The schema gets them as its input in two cases:
     * if it requires them now, and after an edit, when it has to derive its output anew.
     * @param {Journal} journal that the run has loaded
     * @param {string} owner @param {Read} read @param {unknown} json
     * @param {unknown} [own] the defaults beside a step's result */
    async read(journal, owner, read, json, own) {
        const known = this.#steps === journal.steps ? this.#known : this.#load(journal), earlier = known.get(owner);
        if (own === undefined && earlier === undefined)
            return this.note(owner, read, json, await read(json));
        const stored = withDefaults(own, known.get(this.#nameOf(owner)));
        const value = stored === undefined
            ? await read(withDefaults(json, earlier)).catch(() => read(json))
            : withStored(await read(json).catch(() => read(withDefaults(json, stored))), stored);
        return this.note(owner, read, json, value, stored);
    }

    /** Finds the new defaults in a value, before the handler can change it. Returns the value.
     * @template T @param {string} owner @param {Read} read @param {unknown} json @param {T} value
     * @param {unknown} [stored] its defaults */
    note(owner, read, json, value, stored) {
        const defaults = filledIn(json, value, stored);
        if (defaults === undefined)
            return value;
        // The first reading of arguments or of a child's result may ignore members anyway.
        if (this.#run.task.workflow?.steps > 0 && owner !== ARGUMENTS && !owner.includes('##') &&
            isRenamed(json, value, defaults))
            warn(this.#run, `the schema of step ${owner} ignores a stored member, and gives a new ` +
                'one its default. Do not rename a member while workflows are under way.');
        if (owner === ARGUMENTS && JSON.stringify(defaults) === steady.get(this.#run.function))
            this.#steady = defaults;
        else
            this.#found.push({owner, read, json, defaults});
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
        const defaults = this.#steady;
        this.#steady = undefined;
        return defaults && [[this.#nameOf(ARGUMENTS), defaults]];
    }

    /** Call it before a step begins.
     * @param {Journal} journal @param {string} kind of that step */
    async store(journal, kind) {
        while (!this.isReady(kind))
            await (this.#storing ??= this.#write(journal, kind).then(() => {
                this.#storing = undefined;
            }));
    }

    /** Tells whether these defaults can wait for a step.
     * @param {Found} found */
    async #isSteady({owner, read, json, defaults}) {
        if (owner !== ARGUMENTS || piecesOf(defaults).length > 1)
            return false;
        const again = await read(json).then((value) => filledIn(json, value), () => undefined);
        return JSON.stringify(again) === JSON.stringify(defaults);
    }

    /** @param {Journal} journal @param {string} kind */
    async #write(journal, kind) {
        const pairs = [];
        for (const found of this.#found.splice(0)) {
            const defaults = await toStore(found.read, found.json, found.defaults);
            if (defaults !== undefined && await this.#isSteady(found))
                steady.set(this.#run.function, JSON.stringify(this.#steady = defaults));
            else if (defaults !== undefined)
                pairs.push([this.#nameOf(found.owner), defaults]);
        }
        const texts = [...pairs, ...kind !== 'step' && this.take() || []].flatMap(
            ([owner, defaults]) => piecesOf(defaults).map((one) => `[${jsonWrite(owner)},${one}]`));
        while (texts.length > 0 && journal.restartClock !== undefined) { // A direct call stores nothing.
            let size = 0;
            const n = texts.findIndex((one) => (size += Buffer.byteLength(one) + 1) > RESULT_BYTES_MAX);
            await journal.ask('part', PART + this.#nParts++, '',
                              `{"filled":[${texts.splice(0, n < 0 ? Infinity : Math.max(n, 1)).join(',')}]}`);
        }
    }
}

module.exports = {ARGUMENTS, Defaults};
