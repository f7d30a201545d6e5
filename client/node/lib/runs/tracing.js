// SPDX-License-Identifier: MIT
// Makes OpenTelemetry spans for queueing and running, if the program has set it
// up. The task's traceparent links the two.
//
// This file loads no package. Each copy of @opentelemetry/api 1 keeps the program's provider in
// one global registry, also in a bundle, and all copies share the key and the numbers below.
'use strict';
const {CARRIED} = require('../queueing/record.js');

const REGISTRY = Symbol.for('opentelemetry.js.api.1');
const SPAN_KEY = Symbol.for('OpenTelemetry Context Key SPAN');
const PRODUCER = 3, CONSUMER = 4; // kinds of spans
const ERROR = 2; // a span's status
// How a propagator writes and reads headers.
const SETTER = {set(headers, name, text) {
    if (/^[ -~]+$/.test(text))
        headers[name] = text;
}};
const GETTER = {keys: Object.keys, get: (headers, name) => typeof headers[name] === 'string' ? headers[name] : undefined};

// A Context of OpenTelemetry.
class Context {
    #values;

    constructor(values = []) {
        this.#values = new Map(values);
    }

    getValue(key) {
        return this.#values.get(key);
    }

    setValue(key, value) {
        return new Context([...this.#values, [key, value]]);
    }

    deleteValue(key) {
        return new Context([...this.#values].filter(([one]) => one !== key));
    }
}

const ROOT = new Context();

/** Returns a Span that stands for one of another process, and records nothing.
 * @param {object} context its SpanContext */
function remoteSpan(context) {
    const span = {spanContext: () => context, isRecording: () => false};
    for (const name of ['setAttribute', 'setAttributes', 'addEvent', 'addLink', 'addLinks',
                        'setStatus', 'updateName', 'recordException', 'end'])
        span[name] = () => span;
    return span;
}

function isTracing() {
    return globalThis[REGISTRY]?.trace !== undefined;
}

/** @param {any} span @param {any} err */
function spanFail(span, err) {
    span.recordException(err instanceof Error ? err : 'no Error was thrown');
    span.setStatus({code: ERROR, message: err?.message});
    span.setAttribute('error.type', (err instanceof Error && err.constructor.name) || '_OTHER');
}

// Calls body(span) in a new span about tasks: [{function, group}, …].
function within(operation, tasks, {parent, ...options}, body) {
    const shared = (key) => tasks.every((task) => task[key] === tasks[0][key])
        ? tasks[0][key] : undefined;
    const name = operation === 'send' ? 'queue' : 'run';
    const attributes = {
        'messaging.system': 'stint', 'messaging.operation.type': operation,
        'messaging.operation.name': name, 'messaging.destination.name': shared('group'),
        'messaging.batch.message_count': tasks.length > 1 ? tasks.length : undefined};
    return globalThis[REGISTRY].trace.getTracer('stint').startActiveSpan(
        `${name} ${shared('function') ?? 'tasks'}`,
        {...options, attributes}, parent, async (span) => {
            try {
                return await body(span);
            } catch (err) {
                spanFail(span, err);
                throw err;
            } finally {
                span.end();
            }
        });
}

/** Calls send(headers) in a span; without one the headers of the trace are undefined.
 * @param {{function: string, group: string}[]} tasks
 * @param {(headers?: Record<string, string | undefined>) => Promise<string[]>} send returns the ids */
function traceQueue(tasks, send) {
    if (!isTracing() || tasks.length === 0)
        return send();
    const options = {kind: PRODUCER, parent: globalThis[REGISTRY].context?.active() ?? ROOT};
    return within('send', tasks, options, async (span) => {
        const {traceId, spanId, traceFlags} = span.spanContext();
        const traceparent = `00-${traceId}-${spanId}-0${traceFlags & 1}`;
        const isValid = /^00-(?!0+-)[\da-f]{32}-(?!0+-)[\da-f]{16}-/i.test(traceparent);
        /** @type {Record<string, string>} */
        const headers = {};
        globalThis[REGISTRY].propagation?.inject(options.parent.setValue(SPAN_KEY, span), headers, SETTER);
        const ids = await send({...headers, traceparent: isValid ? traceparent : undefined});
        if (ids.length === 1)
            span.setAttribute('messaging.message.id', ids[0]);
        return ids;
    });
}

function linksOf(run) {
    const [, traceId, spanId, flags] = String(run.task.traceparent).split('-');
    return flags === undefined ? [] : [{context: {
        traceId, spanId, traceFlags: Number.parseInt(flags, 16), isRemote: true}}];
}

/** Calls body() in a span, linked to those that queued the tasks of the runs. The
 * span of a single run is also a child of that span.
 * @param {import('../worker/run.js').Run[]} runs @param {() => Promise<unknown>} body */
function traceRun(runs, body) {
    if (!isTracing())
        return body();
    const links = runs.flatMap(linksOf);
    let parent = runs.length === 1 && links.length === 1
        ? ROOT.setValue(SPAN_KEY, remoteSpan(links[0].context)) : ROOT;
    const {traceparent, context} = runs[0].task, carried = context?.[CARRIED];
    if (runs.length === 1 && carried)
        parent = globalThis[REGISTRY].propagation?.extract(parent, {...carried, traceparent}, GETTER) ?? parent;
    const tasks = runs.map((run) => ({function: run.function, group: run.groupName}));
    return within('process', tasks, {kind: CONSUMER, links, parent}, (span) => {
        if (runs.length === 1)
            span.setAttributes({'messaging.message.id': runs[0].id,
                                'stint.attempt': runs[0].attempt});
        return body();
    });
}

/** Returns `call`, which calls the function of a step in a new span, and `end`, which ends that
 * span. It does not touch what the function returns: a thenable may start its work at each `then`.
 * @param {string} id of the task @param {string} name @param {(step: any) => unknown} fn
 * @returns {{call: (step: any) => unknown, end: (failure?: {cause: unknown}) => void} | undefined} */
function traceStep(id, name, fn) {
    if (!isTracing())
        return undefined;
    const attributes = {'messaging.message.id': id, 'stint.step': name};
    let span;
    return {
        call: (step) => globalThis[REGISTRY].trace.getTracer('stint').startActiveSpan(
            `step ${name.split('#')[0]}`, {attributes}, (started) => {
                span = started;
                return fn(step);
            }),
        end(failure) {
            if (failure !== undefined)
                spanFail(span, failure.cause);
            span.end();
        }};
}

module.exports = {isTracing, traceQueue, traceRun, traceStep};
