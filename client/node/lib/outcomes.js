// SPDX-License-Identifier: MIT
// Holds the outcome of a handler until Node.js has reported the rejections that the
// handler left unhandled. It does that when no tick or microtask is left. The outcome should
// leave before the next callback of the event loop, which may block. If the process ends
// before the outcome has left, the worker uses its draft (child.js).
'use strict';

const HOLD_MS = 10;
// Runs ticks and microtasks, and reports rejections. Node.js has no public way to come
// after these and before the next callback. Without this function, outcomes wait until the
// next handler begins or the loop has turned.
const drain = /** @type {any} */ (process)._tickCallback;

class Outcomes {
    /** @type {(() => void)[]} */
    #held = [];
    #sinceMs = 0;

    /** @param {() => void} release */
    hold(release) {
        const nowMs = performance.now();
        if (nowMs - this.#sinceMs > HOLD_MS)
            this.release();
        if (this.#held.push(release) > 1)
            return;
        this.#sinceMs = nowMs;
        if (drain === undefined)
            setImmediate(() => this.release());
        else
            process.nextTick(() => this.#drain());
    }

    #drain() {
        let hasThrown = true; // a catch would change where the error seems to come from
        try {
            drain();
            hasThrown = false;
        } finally {
            if (hasThrown)
                setImmediate(() => this.release());
        }
        this.release();
    }

    // Call it only when no rejection waits to be reported, or when outcomes have waited long.
    release() {
        if (this.#held.length === 0)
            return;
        for (const release of this.#held.splice(0))
            release();
    }
}

module.exports = {Outcomes};
