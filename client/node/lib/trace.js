// SPDX-License-Identifier: MIT
// Makes OpenTelemetry spans for queueing and running, if the program has set it
// up. The task's traceparent links the two.
import {moduleOf} from './open.js';

// Each copy of the API registers the program's provider there.
const REGISTERED = Symbol.for('opentelemetry.js.api.1');

let loaded;
function apiGet() {
    if (loaded === undefined && globalThis[REGISTERED]?.trace !== undefined)
        loaded = moduleOf('@opentelemetry/api');
    return loaded;
}

export function isTracing() {
    return Boolean(apiGet());
}

// Calls body(span) in a new span about tasks: [{function, group}, …].
function within(api, operation, tasks, {parent, ...options}, body) {
    const shared = (key) => tasks.every((task) => task[key] === tasks[0][key])
        ? tasks[0][key] : undefined;
    const attributes = {
        'messaging.system': 'stint', 'messaging.operation.type': operation,
        'messaging.destination.name': shared('group'),
        'messaging.batch.message_count': tasks.length > 1 ? tasks.length : undefined};
    return api.trace.getTracer('stint').startActiveSpan(
        `${operation === 'send' ? 'queue' : 'run'} ${shared('function') ?? 'tasks'}`,
        {...options, attributes}, parent, async (span) => {
            try {
                return await body(span);
            } catch (err) {
                span.recordException(err instanceof Error ? err : 'no Error was thrown');
                span.setStatus({code: api.SpanStatusCode.ERROR, message: err?.message});
                throw err;
            } finally {
                span.end();
            }
        });
}

/** Calls send(traceparent) in a span; without one the traceparent is undefined.
 * @param {{function: string, group: string}[]} tasks
 * @param {(traceparent?: string) => Promise<string[]>} send returns the ids */
export function traceQueue(tasks, send) {
    const api = apiGet();
    if (!api || tasks.length === 0)
        return send();
    const options = {kind: api.SpanKind.PRODUCER, parent: api.context.active()};
    return within(api, 'send', tasks, options, async (span) => {
        const own = span.spanContext();
        const ids = await send(api.trace.isSpanContextValid(own)
            ? `00-${own.traceId}-${own.spanId}-0${own.traceFlags & 1}` : undefined);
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
 * @param {import('./run.js').Run[]} runs @param {() => Promise<unknown>} body */
export function traceRun(runs, body) {
    const api = apiGet();
    if (!api)
        return body();
    const links = runs.flatMap(linksOf);
    const parent = runs.length === 1 && links.length === 1
        ? api.trace.setSpanContext(api.ROOT_CONTEXT, links[0].context)
        : api.ROOT_CONTEXT;
    const tasks = runs.map((run) => ({function: run.function, group: run.groupName}));
    const options = {kind: api.SpanKind.CONSUMER, links, parent};
    return within(api, 'process', tasks, options, (span) => {
        if (runs.length === 1)
            span.setAttributes({'messaging.message.id': runs[0].id,
                                'stint.attempt': runs[0].attempt});
        return body();
    });
}
