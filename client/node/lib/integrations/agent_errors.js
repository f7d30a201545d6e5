// SPDX-License-Identifier: MIT
// Decides whether and when a failed call of an AI SDK model is tried again. agent_errors.py has the same rules.
'use strict';
const {Retry} = require('../base/errors.js');
const {isError} = require('../base/stored_error.js');
const {markFinal} = require('../runs/outcome.js');
const {delayed} = require('../workflows/steps/retries.js');

const HOLD_S = 5; // after a 429 that names no time
const DELAY_MAX_S = 3600;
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
 * @param {string | undefined} limit the one that a 429 holds */
function advised(thrown, limit) {
    const err = isError(thrown) ? thrown : new Error(thrown?.message ?? JSON.stringify(thrown));
    const status = thrown?.statusCode, body = String(thrown?.responseBody ?? thrown?.cause?.responseBody ?? '');
    const after = delayOf(thrown?.responseHeaders ?? thrown?.cause?.responseHeaders ?? {}, body);
    if (status === 402 || (status === 429 && USED_UP.test(body)))
        return err;
    if (status === 429 && !err.message.includes('Request too large')) // for OpenAI's whole rate
        return new Retry({after: after ?? HOLD_S, limit, reason: err.message, cause: err});
    if (status >= 400 && status < 500 && !PASSING.includes(status))
        return markFinal(err);
    return after === undefined ? err : delayed(err, after);
}

module.exports = {advised};
