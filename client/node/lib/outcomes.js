// SPDX-License-Identifier: MIT
// Holds the outcome of a handler until Node.js has reported the rejections that the
// handler left unhandled. It does that between two callbacks of the event loop.
// Handlers that block must not hold back earlier outcomes: if the worker kills the
// process, those tasks run again.

const HOLD_MS = 10;

export class Outcomes {
    /** @type {(() => void)[]} */
    #held = [];
    #sinceMs = 0;

    /** @param {() => void} release */
    hold(release) {
        const nowMs = performance.now();
        if (nowMs - this.#sinceMs > HOLD_MS)
            this.#release();
        if (this.#held.push(release) === 1) {
            this.#sinceMs = nowMs;
            this.releaseNext();
        }
    }

    // Releases all that are held once the immediates so far have run.
    releaseNext() {
        setImmediate(() => this.#release());
    }

    #release() {
        for (const release of this.#held.splice(0))
            release();
    }
}
