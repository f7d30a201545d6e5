// SPDX-License-Identifier: MIT
// Tells whether the calling code comes from an interval that a run has started. Node.js
// gives it the context of that run, but a library may serve all later runs with it.
import {AsyncLocalStorage} from 'node:async_hooks';
import {syncBuiltinESMExports} from 'node:module';
import timers from 'node:timers';

import {current} from './current.cjs';

/** @type {AsyncLocalStorage<boolean>} */
const ticking = new AsyncLocalStorage();
let isWrapped = false, isWatching = false;

/** @param {Function} callback */
function marked(callback) {
    return /** @this {unknown} */ function (...args) {
        return isWatching ? ticking.run(true, () => callback.apply(this, args))
                          : callback.apply(this, args);
    };
}

export function intervalsWatch() {
    isWatching = true;
    if (isWrapped)
        return;
    isWrapped = true;
    for (const owner of [globalThis, timers])
        owner.setInterval = new Proxy(owner.setInterval, {
            apply(plain, self, [callback, ...rest]) {
                const isOfRun = typeof callback === 'function' &&
                    current.storage.getStore() !== undefined;
                return Reflect.apply(plain, self,
                                     [isOfRun ? marked(callback) : callback, ...rest]);
            }});
    syncBuiltinESMExports();
}

export function intervalsUnwatch() {
    isWatching = false;
    ticking.disable();
}

export function isInInterval() {
    return ticking.getStore() === true;
}
