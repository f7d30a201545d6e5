// SPDX-License-Identifier: MIT
// Ends a wait when an AbortSignal says so.
'use strict';

/** Returns what begin() brings, or throws the signal's reason as soon as it has one.
 * @template T
 * @param {AbortSignal | undefined} signal
 * @param {() => Promise<T>} begin
 * @returns {Promise<T>} */
async function abortable(signal, begin) {
    if (signal === undefined)
        return begin();
    signal.throwIfAborted();
    return new Promise((resolve, reject) => {
        const abort = () => reject(signal.reason);
        signal.addEventListener('abort', abort, {once: true});
        begin().then(resolve, reject)
            .finally(() => signal.removeEventListener('abort', abort));
    });
}

module.exports = {abortable};
