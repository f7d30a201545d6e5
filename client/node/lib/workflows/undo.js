// SPDX-License-Identifier: MIT
// Stores what run.undo is given, and does the runs of a workflow that undoes its work. Such a run
// does not call the handler of the workflow. Redis decides when that is due
// (lua/features/workflows/undo.lua).
'use strict';
const {StintError} = require('../base/errors.js');
const {jsonWrite} = require('../base/json.js');
const {registry} = require('../functions/registry.js');
const {argsRead} = require('../functions/typed_values.js');
const {markFinal, markUnrun} = require('../runs/outcome.js');
const {LEAVES, Trouble, WAITS} = require('./journal/journal.js');
const {blobOf, withHandles} = require('./steps/blobs.js');
const {rulesRead} = require('./steps/retries.js');
const {decoded} = require('./values/step_values.js');

/** @typedef {import('./journal/journal.js').Step} Step */
/** @typedef {import('./workflow.js').Workflow} Workflow */

const OWED = '#owed', UNDO = '#undo'; // follow the name of the step that is undone
const RUN = 'run#undo'; // the part by which a run says that it undoes

// The undos of one run. Each is stored before the next step begins.
class Undos {
    /** @type {Map<string, number>} */
    #counts = new Map();
    /** @type {{name: string, task: Promise<Record<string, any>>, isLate: boolean}[]} */
    #unstored = [];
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

    /** The nth undo with a name belongs to the nth step with that name.
     * @param {string} given @param {import('./children/children.js').Callee} callee @param {unknown[]} args */
    add(given, callee, args) {
        const count = (this.#counts.get(given) ?? 0) + 1, name = count === 1 ? given : `${given}#${count}`;
        // The handler may change the arguments before they are stored.
        const task = callee.task(args).then((made) => ({...made, args: jsonWrite(made.args)}));
        task.catch(() => {}); // `store` throws it.
        this.#counts.set(given, count);
        this.#unstored.push({name, task, isLate: (this.#flow.names.counts.get(given) ?? 0) >= count});
    }

    // Stores them one by one, since their order counts. Throws Trouble.
    store() {
        return this.#storing = this.#storing.then(async () => {
            for (; this.hasUnstored; this.#unstored.shift())
                await this.#store(this.#unstored[0]);
        });
    }

    /** @param {{name: string, task: Promise<Record<string, any>>, isLate: boolean}} undo */
    async #store({name, task, isLate}) {
        const {journal} = this.#flow;
        if (journal.steps.has(name + OWED))
            return;
        if (isLate && !journal.steps.has(name))
            throw new Trouble(markFinal(new StintError('INVALID', `the undo of step ${name} comes after ` +
                'that step, so a stop within the step would miss it. Call run.undo first. If only some ' +
                'steps with a name have undos, give each a name of its own')));
        if (!journal.mayUndo)
            throw new Trouble(markUnrun(new StintError('STATE', 'run.undo needs a worker of 0.5 or later')));
        const made = await task.catch((err) => {
            throw new Trouble(markFinal(err));
        });
        await journal.ask('part', name + OWED, '', `{"function":${JSON.stringify(made.function)},"args":${made.args}}`);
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

/** @param {Workflow} flow @param {string} name of the step that is undone @param {Step} undo */
async function undoOne(flow, name, undo) {
    const {journal, run} = flow, definition = registry.tasks.get(undo.function);
    if (definition?.handler === undefined || definition.collect) {
        await journal.ask('part', RUN, `lacks=${undo.function}`);
        throw new StintError('NOTFOUND', `the undo of step ${name} waits for a worker with the function ${
            undo.function}`);
    }
    const {handler, schemas, settings, defaults, retryOn} = definition, step = journal.steps.get(name);
    const given = withHandles(undo.args), args = schemas ? await argsRead(schemas, given) : given;
    const rules = rulesRead(name, {...defaults, timeout: defaults.timeout ?? settings.timeout, retry_on: retryOn});
    run.undoneStatus = step?.stop ? step.status.replace('RETRYING', 'FAILED') : undefined;
    run.undoneValue = step?.status === 'COMPLETED' ? await valueOf(flow, name, step) : undefined;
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
