// SPDX-License-Identifier: MIT
// Reports failed runs to Sentry, by the hooks. The application passes its own SDK.
'use strict';
const {around, onQueue, onStop} = require('./hooks.cjs');

const TRACE = 'stint.sentry'; // in a task's context; Python uses the same
const FLUSH_MS = 2000;

/** Calls next(), and reports at most one error of each task.
 * @param {any} Sentry @param {any} run @param {() => Promise<unknown>} next */
async function watched(Sentry, run, next) {
    const reported = new Set();
    const report = (one, err) => {
        // Neither a stop nor a shutdown is a failure, and Retry is an order.
        const {name, reason} = one.signal.reason ?? {};
        const isMeant = err?.name === 'Retry' || (name === 'Cancelled' && reason !== 'timeout');
        if (!isMeant && !reported.has(one))
            Sentry.captureException(err, {tags: {stint_task_id: one.id}});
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

/** See index.d.cts.
 * @param {any} Sentry */
function useSentry(Sentry) {
    if (typeof Sentry?.withIsolationScope !== 'function')
        throw new TypeError('useSentry: the module @sentry/node, 8 or later, is wanted');
    const removers = [
        onQueue(() => {
            const data = Sentry.getTraceData?.() ?? {};
            return data['sentry-trace'] === undefined ? undefined : {[TRACE]: data};
        }),
        around((run, next) => Sentry.withIsolationScope((scope) => {
            const {'sentry-trace': sentryTrace, baggage} = run.context[TRACE] ?? {};
            scope.clearBreadcrumbs();
            scope.setTransactionName(run.function);
            scope.setTags({stint_function: run.function, stint_task_id: run.id,
                           stint_group: run.groupName, stint_attempt: run.attempt});
            return Sentry.continueTrace({sentryTrace, baggage},
                                        () => watched(Sentry, run, next));
        })),
        onStop(() => Sentry.flush(FLUSH_MS))];
    return () => removers.forEach((remove) => remove());
}

module.exports = {useSentry};
