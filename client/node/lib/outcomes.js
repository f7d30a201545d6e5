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
    #nReleases = 0; // that are to come

    /** @param {() => void} release */
    hold(release) {
        const nowMs = performance.now();
        if (nowMs - this.#sinceMs > HOLD_MS)
            this.#release();
        if (this.#held.push(release) === 1) {
            this.#sinceMs = nowMs;
            if (this.#nReleases === 0)
                this.releaseNext();
        }
    }

    // Releases all that are held once the immediates so far have run.
    releaseNext() {
        this.#nReleases++;
        setImmediate(() => {
            this.#nReleases--;
            this.#release();
        });
    }

    #release() {
        for (const release of this.#held.splice(0))
            release();
    }
}
