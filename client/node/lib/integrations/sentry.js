// SPDX-License-Identifier: MIT
// Reports failed runs to Sentry, by the hooks. The application passes its own SDK.
'use strict';
const {hookAdd} = require('../runs/hooks.js');

const TRACE = 'stint.sentry'; // in a task's context; Python uses the same
const BAGGAGE_CHARS = 2048; // the context has little room
const FLUSH_MS = 2000;

/** Calls next(), and reports at most one error of each task.
 * @param {any} Sentry @param {any} run @param {() => Promise<unknown>} next */
async function watched(Sentry, run, next) {
    const reported = new Set();
    const report = (one, err) => {
        // Neither a stop nor a shutdown is a failure.
        const {name, reason} = one.signal.reason ?? {};
        if ((name !== 'Cancelled' || reason === 'timeout') && !reported.has(one))
            Sentry.captureException(err, {tags: {'stint.task_id': one.id}});
        reported.add(one);
    };
    // A handler that ignores its signal may never return, so its reason is reported.
    const scope = Sentry.getIsolationScope();
    run.signal.addEventListener('abort', () =>
        Sentry.withIsolationScope(scope, () => report(run, run.signal.reason)));
    try {
        await next();
    } catch (err) {
        report(run, err);
    }
    for (const one of [run, ...run.runs].filter(({error}) => error !== undefined))
        report(one, one.error);
}

/** @param {any} Sentry @param {any} run @param {() => Promise<unknown>} next */
function scoped(Sentry, run, next) {
    return Sentry.withIsolationScope((scope) => {
        const {'sentry-trace': sentryTrace, baggage} = run.context[TRACE] ?? {};
        scope.clearBreadcrumbs();
        scope.setTransactionName(run.function);
        scope.setTags({'stint.function': run.function, 'stint.task_id': run.id});
        scope.setContext('stint', {id: run.id, group: run.groupName, attempt: run.attempt});
        return Sentry.continueTrace({sentryTrace, baggage}, () => watched(Sentry, run, next));
    });
}

/** Lets the events of a run join the trace of whoever queues its task.
 * @param {any} Sentry */
function traceValues(Sentry) {
    const {'sentry-trace': trace, baggage} = Sentry.getTraceData?.() ?? {};
    return trace === undefined ? undefined
        : {[TRACE]: {'sentry-trace': trace, ...baggage?.length <= BAGGAGE_CHARS && {baggage}}};
}

/** See index.d.cts.
 * @param {any} Sentry */
function useSentry(Sentry) {
    if (typeof Sentry?.withIsolationScope !== 'function')
        throw new TypeError('useSentry: pass the module @sentry/node, version 8 or ' +
                            'later');
    // As the first hooks, these see the other hooks fail, and flush after them.
    const removers = [hookAdd('onQueue', () => traceValues(Sentry)),
                      hookAdd('around', (run, next) => scoped(Sentry, run, next), true),
                      hookAdd('onStop', () => Sentry.flush(FLUSH_MS), true)];
    return () => removers.forEach((remove) => remove());
}

module.exports = {useSentry};
