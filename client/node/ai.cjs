// SPDX-License-Identifier: MIT
// stint/ai: makes each call of a model and of a tool of the Vercel AI SDK a step. ai.d.cts says how
// to use it, and lib/integrations/agent_*.js do the work.
'use strict';
const {randomBytes} = require('node:crypto');

const {currentRun} = require('./index.cjs');
const {generated, streamed} = require('./lib/integrations/agent_answers.js');
const {AgentSteps, limitsOf, nameWithin} = require('./lib/integrations/agent_steps.js');
const {markFinal} = require('./lib/runs/outcome.js');
const {guardsNote} = require('./lib/workflows/branches/outside_awaits.js');
const {inside} = require('./lib/workflows/steps/current.js');
const {warn} = require('./lib/workflows/warn.js');

/** @typedef {import('./lib/integrations/agent_steps.js').Settings} Settings */
/** @typedef {() => AgentSteps | undefined} StepsGet returns undefined where no step can begin */

/** For each run, how many agents it has made with each name.
 * @type {WeakMap<object, Map<string, number>>} */
const counts = new WeakMap();

/** Returns the run, if the calling code can begin a step.
 * @returns {any} */
function runForSteps() {
    return inside.getStore() === undefined ? currentRun() : undefined;
}

/** Returns the place of a new agent among those that its run makes with one name.
 * @param {string} name @returns {{place: number, madeIn?: WeakRef<object>}} */
function placeTake(name) {
    const run = runForSteps(), key = nameWithin(name);
    if (!run)
        return {place: 1};
    const own = counts.getOrInsert(run, new Map()), place = (own.get(key) ?? 0) + 1;
    own.set(key, place);
    return {place, madeIn: new WeakRef(run)};
}

/** An agent that is made outside a task serves many runs.
 * @param {Settings} settings @returns {StepsGet} */
function stepsGetter(settings) {
    /** @type {WeakMap<object, Map<string, AgentSteps>>} */
    const ofRuns = new WeakMap();
    return () => {
        const run = runForSteps();
        return run && ofRuns.getOrInsert(run, new Map())
            .getOrInsertComputed(nameWithin(settings.name), (name) => new AgentSteps(run, settings, name));
    };
}

/** Throws if an agent with limits runs within a step. It also warns, because the error of a tool goes
 * only to the model.
 * @param {Settings} settings */
function limitsCheck(settings) {
    const run = currentRun(), step = inside.getStore();
    if (!run || !step || !(limitsOf(settings, run)?.length > 0))
        return;
    const text = `the agent ${settings.name} has limits, and cannot wait for them within step ${step.name}. ` +
        'Name the tool that runs it in workflowTools, or run it outside that step';
    warn(step.flow.run, `${text}.`);
    throw markFinal(new Error(text));
}

/** @param {any} model @param {Settings} settings @param {StepsGet} stepsGet */
function modelWrap(model, settings, stepsGet) {
    /** @param {any} options */
    async function streamOf(options) {
        limitsCheck(settings);
        // The SDK gets the parts only when they are stored, so no tool acts on a call that is taken back.
        const stored = await stepsGet()?.model(model, options, streamed);
        return stored && ReadableStream.from(stored.parts);
    }
    return {
        specificationVersion: model.specificationVersion,
        provider: model.provider,
        modelId: model.modelId,
        get supportedUrls() {
            return model.supportedUrls;
        },
        async doGenerate(options) {
            limitsCheck(settings);
            return stepsGet()?.model(model, options, generated) ?? model.doGenerate(options);
        },
        async doStream(options) {
            // If this rejected, streamText would only log the error, and give the text of the previous call.
            const stream = await streamOf(options).catch(
                (err) => new ReadableStream({start: (controller) => controller.error(err)}));
            return stream ? {stream} : model.doStream(options);
        }};
}

/** @param {string} name @param {any} tool @param {boolean} isStep @param {StepsGet} stepsGet */
function toolWrap(name, tool, isStep, stepsGet) {
    return typeof tool.execute !== 'function' ? tool : {
        ...tool,
        execute: (input, options) => stepsGet()?.tool(name, tool, isStep, input, options) ?? tool.execute(input, options)};
}

/** Returns the options by which the SDK tells of its timeouts and retries, and asks for the id of an approval.
 * A model has no part in these.
 * @param {StepsGet} stepsGet */
function hooksOf(stepsGet) {
    return {
        experimental_onStart({timeout, maxRetries, callId}) { // Only the SDK 7 has a callId.
            const steps = stepsGet(), {stepMs, chunkMs, firstChunkMs} = timeout ?? {};
            if (!steps)
                return;
            steps.sdkOptions = {chunkMs, firstChunkMs, maxRetries, countsOnlyOutput: callId !== undefined};
            guardsNote(runForSteps(), [stepMs, chunkMs]);
        },
        _internal: {generateId: () => `aitxt-${stepsGet()?.nextId() ?? randomBytes(12).toString('hex')}`}};
}

/** @param {{model: any, tools?: Record<string, any>, workflowTools?: string[]} & Partial<Settings>} options */
function durable({model, tools, workflowTools = [], name = 'agent', limits, costs, ...rest}) {
    const [unknown] = Object.keys(rest), missing = workflowTools.find((one) => !tools?.[one]);
    if (unknown !== undefined)
        throw new TypeError(`durable has no option ${unknown}. Pass the SDK's options beside it`);
    if (typeof model?.doStream !== 'function')
        throw new TypeError("durable needs a model as an object, such as openai('…') or gateway('…')");
    if (missing !== undefined)
        throw new TypeError(`workflowTools names ${missing}, which is not among the tools`);
    const settings = {name, ...placeTake(name), limits, costs}, stepsGet = stepsGetter(settings);
    return {
        model: modelWrap(model, settings, stepsGet),
        tools: tools && Object.fromEntries(Object.entries(tools).map(
            ([key, tool]) => [key, toolWrap(key, tool, !workflowTools.includes(key), stepsGet)])),
        ...hooksOf(stepsGet)};
}

module.exports = {durable};
