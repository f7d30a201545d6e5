// SPDX-License-Identifier: MIT
// stint/ai: makes each call of a model and of a tool of the Vercel AI SDK a step. ai.d.cts says how
// to use it.
//
// Workflows under way know their steps by the names that this file makes, and have values in the
// form of `packed`. So neither may change.
'use strict';
const {AsyncLocalStorage} = require('node:async_hooks');
const {createHash} = require('node:crypto');

const {currentRun, Retry, StepFailed} = require('./index.cjs');
const {STEP_NAME_BYTES_MAX} = require('./lib/base/generated.js');
const {markFinal} = require('./lib/runs/outcome.js');
const {Run} = require('./lib/worker/run.js');
const {inside} = require('./lib/workflows/steps/current.js');

/** @typedef {{name: string, limits?: string[] | ((run: any) => string[]),
 *     costs?: Record<string, number>}} Settings */

const HOLD_S = 5; // after a 429 that names no time
const HOLD_MAX_S = 3600;
const TAG = '$ai'; // the only key of an object that stands for another type
const READERS = {date: (ms) => new Date(ms ?? NaN), url: (href) => new URL(href),
                 bytes: (text) => new Uint8Array(Buffer.from(text, 'base64')),
                 pairs: (pairs) => Object.fromEntries(unpacked(pairs))};

/** The call of a tool that is no step. It begins the names of an agent within it.
 * @type {AsyncLocalStorage<string>} */
const outerCall = new AsyncLocalStorage();

/** For each run, how many agents it has made with each name.
 * @type {WeakMap<object, Map<string, number>>} */
const counts = new WeakMap();

/** Returns the run, if the calling code can begin a step.
 * @returns {any} */
function runForSteps() {
    return inside.getStore() === undefined ? currentRun() : undefined;
}

/** @param {Settings} settings @param {string} what */
function nameOf({name}, what) {
    return [outerCall.getStore(), name, what].filter(Boolean).join('.');
}

/** Tells apart the agents that a run makes with one name, because they may run at once.
 * @param {string} name */
function numbered(name) {
    const run = runForSteps(), key = nameOf({name}, '');
    if (!run)
        return name;
    const own = counts.get(run) ?? new Map(), n = (own.get(key) ?? 0) + 1;
    counts.set(run, own.set(key, n));
    return n === 1 ? name : `${name}:${n}`;
}

/** Returns a valid name for a step. A model chooses a part of `name`.
 * @param {string} name */
function fitted(name) {
    const plain = name.replace(/[^\w.:-]/g, '_');
    return plain === name && name.length <= STEP_NAME_BYTES_MAX ? name : `${
        plain.slice(0, STEP_NAME_BYTES_MAX - 17)}-${createHash('sha256').update(name).digest('hex').slice(0, 16)}`;
}

/** @param {any} value @param {(member: any) => any} change */
function mapped(value, change) {
    if (Array.isArray(value))
        return value.map((member) => change(member));
    const isPlain = typeof value === 'object' && value !== null && typeof value.toJSON !== 'function' &&
        Object.getPrototypeOf(Object.getPrototypeOf(value) ?? Object.prototype) === null;
    return isPlain ? Object.fromEntries(Object.entries(value).map(([key, one]) => [key, change(one)])) : value;
}

/** Returns a value with tags for the dates, bytes and URLs in it.
 * @param {any} value */
function packed(value) {
    if (value instanceof Date)
        return {[TAG]: ['date', Number.isNaN(+value) ? null : +value]};
    if (value instanceof URL)
        return {[TAG]: ['url', value.href]};
    if (value instanceof Uint8Array)
        return {[TAG]: ['bytes', Buffer.from(value).toString('base64')]};
    return value?.[TAG] === undefined ? mapped(value, packed) : {[TAG]: ['pairs', packed(Object.entries(value))]};
}

/** @param {any} value */
function unpacked(value) {
    return value?.[TAG] === undefined ? mapped(value, unpacked) : READERS[value[TAG][0]](value[TAG][1]);
}

/** Returns the options of a call, which the run's signal also aborts.
 * @param {{abortSignal?: AbortSignal}} options @param {AbortSignal} signal */
function abortable(options, signal) {
    const {abortSignal: own} = options;
    return {...options, abortSignal: own ? /** @type {any} */ (AbortSignal).any([own, signal]) : signal};
}

/** Returns the error that says whether and when to call the model again.
 * @param {any} err @param {string | undefined} limit */
function advised(err, limit) {
    const status = err?.statusCode;
    if (status === 429 && !String(err.responseBody).includes('insufficient_quota')) {
        const headers = err.responseHeaders ?? err.cause?.responseHeaders ?? {}, header = headers['retry-after'];
        const asked = headers['retry-after-ms'] / 1000 || Number(header) || (Date.parse(header) - Date.now()) / 1000;
        return new Retry({after: asked > 0 ? Math.min(asked, HOLD_MAX_S) : HOLD_S, limit,
                          reason: err.message, cause: err});
    }
    if (!(err instanceof Error))
        return new Error(err?.message ?? JSON.stringify(err));
    return status >= 400 && status < 500 && ![408, 409, 429].includes(status) ? markFinal(err) : err;
}

/** Calls the model within a step.
 * @param {any} run @param {Settings} settings @param {object} options those of the model
 * @param {(options: object) => Promise<{usage?: any}>} call returns what the step stores */
async function modelStep(run, settings, options, call) {
    const {costs} = settings, limits = typeof settings.limits === 'function' ? settings.limits(run) : settings.limits;
    return unpacked(await run.step(fitted(nameOf(settings, 'model')), async ({signal}) => {
        const response = await call(abortable(options, signal)).catch((err) => {
            throw advised(err, limits?.[0]);
        });
        const {inputTokens, outputTokens} = response.usage ?? {};
        const used = Math.ceil((inputTokens?.total ?? 0) + (outputTokens?.total ?? 0));
        for (const limit of used > 0 ? Object.keys(costs ?? {}) : []) // Without usage, the estimate stays.
            run.spend(limit, used);
        return packed(response);
    }, {limits, costs}));
}

/** Reads a model's stream to its end, and emits its text. Returns its parts, with joined deltas.
 * @param {any} run @param {AsyncIterable<any>} stream */
async function streamRead(run, stream) {
    const parts = [];
    for await (const part of stream) {
        if (part.type === 'error')
            throw part.error;
        if (part.type === 'text-delta' && part.delta)
            run.emit(part.delta);
        const last = parts.at(-1);
        if (part.type.endsWith('-delta') && last?.type === part.type && last.id === part.id && !part.providerMetadata)
            last.delta += part.delta;
        else
            parts.push({...part});
    }
    const finish = parts.find(({type}) => type === 'finish');
    if (finish === undefined || finish.finishReason?.unified === 'error')
        throw new Error("the model's answer has broken off");
    return {parts, usage: finish.usage};
}

/** @param {any} model @param {Settings} settings */
function modelWrap(model, settings) {
    return {
        specificationVersion: model.specificationVersion,
        provider: model.provider,
        modelId: model.modelId,
        get supportedUrls() {
            return model.supportedUrls;
        },
        async doGenerate(options) {
            const run = runForSteps();
            return !run ? model.doGenerate(options) : modelStep(run, settings, options, async (own) => {
                const result = await model.doGenerate(own), {id, timestamp, modelId} = result.response ?? {};
                for (const part of result.content) {
                    if (part.type === 'text' && part.text) // A value of a stream has at most 64 KiB.
                        part.text.match(/.{1,8000}/gsu).forEach((text) => run.emit(text));
                }
                return {...result, request: undefined, response: {id, timestamp, modelId}};
            });
        },
        async doStream(options) {
            const run = runForSteps();
            if (!run)
                return model.doStream(options);
            // The SDK gets the parts only when they are stored, so no tool acts on a call that is taken back.
            const {parts} = await modelStep(run, settings, options, async (own) =>
                streamRead(run, (await model.doStream(own)).stream)).catch((err) => {
                // streamText would only log it, and the handler would go on with half an answer.
                return Run.fail(run, err);
            });
            return {stream: new ReadableStream({start(controller) {
                parts.forEach((part) => controller.enqueue(part));
                controller.close();
            }})};
        }};
}

/** Returns what a tool returns, or the last value that it yields.
 * @param {any} output */
async function lastOf(output) {
    if (output?.[Symbol.asyncIterator] === undefined)
        return output;
    let last;
    for await (last of output);
    return last;
}

/** @param {string} toolName @param {any} tool @param {Settings} settings @param {boolean} isStep */
function toolWrap(toolName, tool, settings, isStep) {
    return typeof tool.execute !== 'function' ? tool : {...tool, execute(input, options) {
        const run = runForSteps(), name = nameOf(settings, `${toolName}:${options.toolCallId}`);
        if (!run)
            return tool.execute(input, options);
        if (!isStep)
            return outerCall.run(name, () => lastOf(tool.execute(input, options)));
        // The model gets a tool's error, and decides whether to call the tool again.
        return run.step(fitted(name), async ({signal}) =>
            packed(await lastOf(tool.execute(input, abortable(options, signal)))), {retry_on: []})
            .then(unpacked, (err) => {
                throw err instanceof StepFailed ? err.cause ?? err : err;
            });
    }};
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
    const settings = {name: numbered(name), limits, costs};
    return {model: modelWrap(model, settings), tools: tools && Object.fromEntries(Object.entries(tools).map(
        ([key, tool]) => [key, toolWrap(key, tool, settings, !workflowTools.includes(key))]))};
}

module.exports = {durable};
