// SPDX-License-Identifier: MIT
// Makes the steps of one `durable` within one run of a task. agent_runs.js says how they are named.
'use strict';
const {AsyncLocalStorage} = require('node:async_hooks');

const {StepFailed} = require('../base/errors.js');
const {isError, markShown} = require('../base/stored_error.js');
const {markFinal} = require('../runs/outcome.js');
const {Run} = require('../worker/run.js');
const {Trouble} = require('../workflows/journal/journal.js');
const {stepKey} = require('../workflows/steps/keys.js');
const {rulesRead} = require('../workflows/steps/retries.js');
const {refusal, warn} = require('../workflows/warn.js');
const {abortable} = require('./agent_answers.js');
const {advised, ownDelayOf} = require('./agent_errors.js');
const {Agents, digestsOf, fitted, numbered} = require('./agent_runs.js');
const {packed, unpacked} = require('./agent_values.js');

/** @typedef {import('./agent_runs.js').Note} Note */
/** @typedef {import('./agent_answers.js').Timeouts & {maxRetries?: number}} SdkOptions */
/** @typedef {{name: string, place: number, madeIn?: WeakRef<object>, limits?: string[] | ((run: any) => string[]),
 *     costs?: Record<string, number>}} Settings */

/** The call of a tool that is no step. It begins the names of an agent within it.
 * @type {AsyncLocalStorage<string>} */
const outerCall = new AsyncLocalStorage();

/** @type {WeakMap<object, Agents>} */
const agentsOfRuns = new WeakMap();

/** @param {string} name of an agent */
const nameWithin = (name) => [outerCall.getStore(), name].filter(Boolean).join('.');

/** @param {Settings} settings @param {unknown} run */
const limitsOf = ({limits}, run) => typeof limits === 'function' ? limits(run) : limits;

/** Returns the ids of the tool calls in a message or an answer.
 * @param {any} parts @returns {string} */
const callsIn = (parts) => Array.isArray(parts)
    ? parts.flatMap((one) => one.type === 'tool-call' ? [one.toolCallId] : []).sort().join('\n') : '';

/** Returns what a tool returns, or the last value that it yields.
 * @param {any} output */
async function lastOf(output) {
    if (output?.[Symbol.asyncIterator] === undefined)
        return output;
    let last;
    for await (last of output);
    return last;
}

class AgentSteps {
    /** @type {SdkOptions} those of the run that has started last */
    sdkOptions = {};
    #run;
    #settings;
    #name;
    /** @type {import('./agent_runs.js').Member} */
    #member;
    /** @type {{calls: string, prompt: string, note: Note, sdkOptions: SdkOptions}[]} answers with open tool calls */
    #open = [];
    #ids = {step: '', n: 0};
    #hasWarned = false;

    /** @param {any} run @param {Settings} settings @param {string} name with that of the outer call */
    constructor(run, settings, name) {
        this.#run = run;
        this.#settings = settings;
        this.#name = name;
        this.#member = {place: settings.place, number: settings.madeIn?.deref() === run ? undefined : settings.place};
    }

    /** It is undefined in a direct call, which stores nothing. */
    get #agents() {
        const flow = Run.flowOf(this.#run);
        return flow && agentsOfRuns.getOrInsertComputed(this.#run, () => new Agents(flow));
    }

    /** @param {string} what */
    #nameOf(what, number = this.#member.number ?? this.#member.place) {
        return `${numbered(this.#name, number)}.${what}`;
    }

    /** Returns an id that is the same in each replay, or undefined before the model's first answer. */
    nextId() {
        return this.#ids.step ? stepKey(this.#run.task, `${this.#ids.step} ${this.#ids.n++}`).slice(0, 24) : undefined;
    }

    /** Takes the answer that a call follows: the one whose tool calls its prompt has last.
     * @param {any[]} messages @param {string} prompt their digest */
    #followedTake(messages, prompt) {
        const calls = callsIn(messages.findLast(({role}) => role === 'assistant')?.content);
        const found = this.#open.filter((one) => one.calls === calls); // Some providers repeat their ids.
        const last = found.find((one) => one.prompt === prompt) ?? found[0];
        this.#open = this.#open.filter((one) => one !== last);
        return last;
    }

    /** Calls the model within a step, and returns what that has stored.
     * @param {any} model @param {{prompt: any[], abortSignal?: AbortSignal}} options
     * @param {(run: any, model: any, options: object, timeouts: object) => Promise<{usage?: any}>} answer */
    async model(model, options, answer) {
        const run = this.#run, agents = this.#agents, {costs} = this.#settings, limits = limitsOf(this.#settings, run);
        const digests = digestsOf(model, options), last = this.#followedTake(options.prompt, digests.prompt);
        const {sdkOptions} = last ?? this;
        const work = async (/** @type {any} */ {signal}) => {
            const response = await answer(run, model, abortable(options, signal), sdkOptions).catch((err) => {
                const nth = Run.flowOf(run)?.currentTry()?.number;
                if (options.abortSignal?.aborted && !signal.aborted) // The caller has given up, as with `timeout`.
                    throw markFinal(isError(err) ? err : new Error(String(err)));
                throw advised(err, limits?.[0], ownDelayOf(run.task, nth, sdkOptions.maxRetries));
            });
            const {inputTokens, outputTokens} = response.usage ?? {};
            const used = Math.ceil((inputTokens?.total ?? 0) + (outputTokens?.total ?? 0));
            for (const limit of used > 0 ? Object.keys(costs ?? {}) : []) // Without usage, the estimate stays.
                run.spend(limit, used);
            return packed(response);
        };
        if (agents === undefined)
            return unpacked(await run.step(fitted(this.#nameOf('model')), work, {limits, costs}));
        const note = last ? (await agents.named(this.#name)).after(last.note)
            : await agents.start(this.#name, {member: this.#member, ...digests});
        const flow = Run.flowOf(run), name = fitted(this.#nameOf('model'));
        if (note instanceof Trouble) // It ends the run, so that no handler goes on with a wrong answer.
            return flow.begin('step', name, () => Promise.reject(note));
        const rules = {...this.#rules(name, {limits, costs}), notes: {agent: note}};
        const response = unpacked(await flow.begin(
            'step', name, (counted, timers) => flow.step(counted, work, undefined, rules, timers), undefined, note));
        const calls = callsIn(response.parts ?? response.content);
        if (calls !== '')
            this.#open.push({calls, prompt: digests.prompt, note, sdkOptions});
        this.#ids = {step: `${name}#${note.count}`, n: 0};
        return response;
    }

    /** @param {string} name @param {object} options */
    #rules(name, options) {
        try {
            return rulesRead(name, options);
        } catch (err) {
            throw refusal(this.#run, err);
        }
    }

    /** Calls a tool.
     * @param {string} toolName @param {any} tool @param {boolean} isStep
     * @param {unknown} input @param {{toolCallId: string, abortSignal?: AbortSignal}} options */
    async tool(toolName, tool, isStep, input, options) {
        const what = `${toolName}:${options.toolCallId}`, member = this.#member;
        const name = this.#nameOf(what, member.number ?? (await this.#agents?.named(this.#name))?.numberOfTool(member, what));
        if (!isStep)
            return outerCall.run(name, () => lastOf(tool.execute(input, options)));
        const onInstance = tool.toModelOutput && ((instance) => this.#instanceWarn(toolName, instance));
        // The model gets a tool's error, and decides whether to call the tool again.
        const work = async (/** @type {any} */ {signal}) => {
            try {
                return packed(await lastOf(tool.execute(input, abortable(options, signal))), onInstance);
            } catch (err) {
                throw markShown(err);
            }
        };
        return this.#run.step(fitted(name), work, {retry_on: []}).then(unpacked, (err) => {
            throw err instanceof StepFailed ? err.cause ?? err : err;
        });
    }

    /** @param {string} toolName @param {object} instance */
    #instanceWarn(toolName, instance) {
        if (!this.#hasWarned)
            warn(this.#run, `the tool ${toolName} has returned a ${instance.constructor?.name}, and its ` +
                'toModelOutput gets only the JSON of that. Return plain data.');
        this.#hasWarned = true;
    }
}

module.exports = {AgentSteps, limitsOf, nameWithin};
