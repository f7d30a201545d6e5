// SPDX-License-Identifier: MIT
// Decides whether and when a failed call of an AI SDK model is tried again. agent_errors.py has the same rules,
// but there the provider's client makes the framework's own retries.
'use strict';
const {Retry} = require('../base/errors.js');
const {isError} = require('../base/stored_error.js');
const {markFinal} = require('../runs/outcome.js');
const {delayed} = require('../workflows/steps/retries.js');

const HOLD_S = 5; // after a 429 that names no time
const DELAY_MAX_S = 3600;
const SDK_RETRIES = 2; // the default of maxRetries
const PASSING = [408, 409]; // the errors of a client that a retry can fix
// What OpenAI, Moonshot and Gemini write into a 429 if the account has nothing left.
const USED_UP = /insufficient_quota|exceeded_current_quota_error|"quotaId":\s*"[^"]*PerDay/;
const GEMINI_DELAY = /"retryDelay":\s*"([\d.]+)s"/;

/** Returns the seconds that the provider asks to wait, or undefined.
 * @param {Record<string, any>} headers @param {string} body */
function delayOf(headers, body) {
    const header = headers['retry-after'];
    const asked = headers['retry-after-ms'] / 1000 || Number(header) || (Date.parse(header) - Date.now()) / 1000;
    const seconds = asked > 0 ? asked : Number(GEMINI_DELAY.exec(body)?.[1]);
    return seconds > 0 ? Math.min(seconds, DELAY_MAX_S) : undefined;
}

/** Returns the error that says whether and when to call the model again.
 * @param {any} thrown Within a stream, it may be plain data. A gateway has the response in its `cause`.
 * @param {string | undefined} limit the one that a 429 holds
 * @param {number | undefined} ownDelay the seconds after which the SDK would retry, if Stint does that for it */
function advised(thrown, limit, ownDelay) {
    const err = isError(thrown) ? thrown : new Error(thrown?.message ?? JSON.stringify(thrown));
    const status = thrown?.statusCode, body = String(thrown?.responseBody ?? thrown?.cause?.responseBody ?? '');
    const after = delayOf(thrown?.responseHeaders ?? thrown?.cause?.responseHeaders ?? {}, body);
    /** @param {number | undefined} seconds */
    const again = (seconds) => ownDelay !== undefined && thrown?.isRetryable === true
        ? new Retry({after: seconds ?? ownDelay, reason: err.message, cause: err})
        : seconds === undefined ? err : delayed(err, seconds);
    if (status === 402 || (status === 429 && USED_UP.test(body)))
        return again(undefined);
    if (status === 429 && !err.message.includes('Request too large')) // for OpenAI's whole rate
        return new Retry({after: after ?? HOLD_S, limit, reason: err.message, cause: err});
    if (status >= 400 && status < 500 && !PASSING.includes(status))
        return markFinal(err);
    return again(after);
}

/** Returns the seconds after which the SDK would retry a call, or undefined if it would not. The SDK cannot
 * do that within a step, so Stint does it for a task without `retry_failed`.
 * @param {Record<string, any>} task @param {number | undefined} nth try; a direct call has none */
function ownDelayOf(task, nth, maxRetries = SDK_RETRIES) {
    return !('retry_failed' in task) && nth <= maxRetries ? Math.min(2 ** nth, DELAY_MAX_S) : undefined;
}

module.exports = {advised, ownDelayOf};
