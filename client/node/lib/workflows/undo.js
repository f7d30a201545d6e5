// SPDX-License-Identifier: MIT
// Stores what run.undo is given, and does the runs of a workflow that undoes its work. Such a run
// does not call the handler of the workflow. Redis decides when that is due
// (lua/features/workflows/undo.lua).
'use strict';
const {StintError} = require('../base/errors.js');
const {jsonRead, jsonWrite} = require('../base/json.js');
const {registry} = require('../functions/registry.js');
const {argsRead} = require('../functions/typed_values.js');
const {markFinal} = require('../runs/outcome.js');
const {LEAVES, Trouble, WAITS} = require('./journal/journal.js');
const {blobOf, withHandles} = require('./steps/blobs.js');
const {rulesRead} = require('./steps/retries.js');
const {OWED, Pairs, counted, stepOf} = require('./undo_pairs.js');
const {decoded} = require('./values/step_values.js');
const {warn} = require('./warn.js');

/** @typedef {import('./journal/journal.js').Step} Step */
/** @typedef {import('./workflow.js').Workflow} Workflow */

const UNDO = '#undo'; // follows the name of an undo, with its count
const RUN = 'run#undo'; // the part by which a run says that it undoes

// The undos of one run. Each is stored before the next step begins.
class Undos {
    /** @type {Map<string, number>} */
    #counts = new Map();
    #pairs = new Pairs();
    /** @type {{name: string, text: Promise<string>}[]} */
    #unstored = [];
    #hasLate = false; // A stored one has come after a step with its name.
    /** @type {Promise<void>} */
    #storing = Promise.resolve();
    #flow;

    /** @param {Workflow} flow */
    constructor(flow) {
        this.#flow = flow;
    }

    get hasUnstored() {
        return this.#unstored.length > 0;
    }

    /** Returns its name with the count, if it comes after a step with its name.
     * @param {string} given @param {import('./children/children.js').Callee} callee @param {unknown[]} args */
    add(given, callee, args) {
        const count = (this.#counts.get(given) ?? 0) + 1, name = counted(given, count);
        const task = callee.task(args), pair = this.#pairs.next(given, this.#flow.names.counts.get(given) ?? 0);
        // The handler may change the arguments before they are stored.
        const text = task.then((made) => `{"function":${JSON.stringify(made.function)},"args":${
            jsonWrite(made.args)},${JSON.stringify(pair).slice(1)}`);
        text.catch(() => {}); // `store` throws it.
        this.#counts.set(given, count);
        this.#unstored.push({name, text});
        return 'after' in pair ? name : undefined;
    }

    /** Stores them one by one, since their order counts. Throws Trouble.
     * @param {string} [last] the name of the last one to store */
    store(last) {
        return this.#storing = this.#storing.then(async () => {
            for (; this.#unstored.some(({name}) => name === (last ?? name)); this.#unstored.shift())
                await this.#store(this.#unstored[0]);
        });
    }

    /** @param {string} name with its count */
    #hasGiven(name) {
        const [given, count = 1] = name.split('#');
        return (this.#counts.get(given) ?? 0) >= Number(count);
    }

    /** @param {{name: string, text: Promise<string>}} undo */
    async #store({name, text: making}) {
        const {journal, names, run} = this.#flow, stored = journal.steps.get(name + OWED);
        const text = await making.catch((err) => {
            if (stored === undefined)
                throw new Trouble(markFinal(err));
        });
        if (!text) // A deployment has changed the schemas of its function.
            return;
        const undo = jsonRead(text);
        this.#pairs.check(name, stored, undo);
        if (stored === undefined) {
            this.#pairs.nameCheck(name, undo, journal.steps, names, (one) => this.#hasGiven(one));
            await journal.ask('part', name + OWED, '', text);
        }
        if ('after' in undo && !(stored || this.#hasLate))
            warn(run, `the undo ${name} comes after a step with its name. So it has no undoneValue, and a stop ` +
                'within that step can miss it. Call run.undo first, under the same name.');
        this.#hasLate ||= 'after' in undo;
    }
}

/** Returns the value of a COMPLETED step of any kind.
 * @param {Workflow} flow @param {string} name @param {Step} step */
function valueOf(flow, name, step) {
    if (step.blob)
        return blobOf(flow.run, step, {});
    if (step.kind !== 'call')
        return decoded(flow, undefined, name, step.result ?? null, step);
    if (!step.parts)
        return step.result;
    const results = Array.from({length: step.parts}, (_, k) =>
        flow.journal.steps.get(`${name}#results${k}`).outcomes).flat().map(([one]) => one);
    return step.map ? results : results[0];
}

/** Gives the run its undoneValue and undoneStatus.
 * @param {Workflow} flow @param {string} name of the undo @param {Step} undo */
async function undoneSet(flow, name, undo) {
    const {steps} = flow.journal, found = stepOf(name, undo, steps);
    const step = typeof found === 'string' ? steps.get(found) : undefined;
    const undone = {
        undoneStatus: step?.stop ? step.status.replace('RETRYING', 'FAILED') : undefined,
        undoneValue: step?.status === 'COMPLETED' ? await valueOf(flow, step.name, step) : undefined};
    for (const [key, value] of Object.entries(undone))
        Object.defineProperty(flow.run, key, typeof found === 'string' ? {value, enumerable: true}
            : {get() { throw found; }, enumerable: false});
}

/** @param {Workflow} flow @param {string} name with its count @param {Step} undo */
async function undoOne(flow, name, undo) {
    const {journal, run} = flow, definition = registry.tasks.get(undo.function);
    if (definition?.handler === undefined || definition.collect) {
        await journal.ask('part', RUN, `lacks=${undo.function}`);
        throw new StintError('NOTFOUND', `the undo of step ${name} waits for a worker with the function ${
            undo.function}`);
    }
    const {handler, schemas, settings, defaults, retryOn} = definition;
    const given = withHandles(undo.args), args = schemas ? await argsRead(schemas, given) : given;
    const rules = rulesRead(name, {...defaults, timeout: defaults.timeout ?? settings.timeout, retry_on: retryOn});
    await undoneSet(flow, name, undo);
    journal.seen.set(name + UNDO, 0);
    await flow.step(name + UNDO, () => handler(run, ...args), undefined, rules, []);
    journal.seen.delete(name + UNDO);
}

/** Does the undos that have yet to complete, the newest first. Returns how the run ends.
 * @param {Workflow} flow @returns {Promise<import('./workflow.js').Outcome>} */
async function undoAll(flow) {
    const {steps} = flow.journal;
    try {
        await flow.journal.ask('part', RUN);
        await flow.load();
        for (const [part, undo] of [...steps].filter(([one]) => one.endsWith(OWED)).reverse()) {
            const name = part.slice(0, -OWED.length);
            if (steps.get(name + UNDO)?.status !== 'COMPLETED')
                await undoOne(flow, name, undo);
        }
        return {again: '{"type":"done"}'};
    } catch (err) {
        if (err === WAITS)
            return flow.retryFailure ?? {again: '{"type":"again","workflow":true}'};
        return err === LEAVES ? {again: '{"type":"again","workflow":true,"left":true}'}
            : {error: err instanceof Trouble ? err.error : err};
    }
}

module.exports = {Undos, undoAll};
