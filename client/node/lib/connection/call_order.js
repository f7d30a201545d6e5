// SPDX-License-Identifier: MIT
// Keeps the order of the calls that queue tasks of a group. A call takes a place when it is made,
// and prepares its tasks at once. It sends them when the calls before it have sent theirs. Nobody
// waits for a reply, because a connection keeps the order of its commands.
'use strict';

class Place {
    /** It, or a call before it, has more tasks than it can send at once. */
    isLong = false;
    /** @type {Promise<void> | undefined} settles when the calls before this one have left */
    #turn;
    /** @type {Promise<void> | undefined} settles when this call has left, too */
    #gone;
    #resolve;
    #hasLeft = false;
    #isGone = false;

    /** Takes a place behind the latest calls of the groups.
     * @param {Map<string, Place>} last by group @param {string[]} groups */
    constructor(last, groups) {
        const before = [];
        for (const group of groups) {
            const one = last.get(group);
            if (one !== undefined && !one.#isGone)
                before.push(one);
            last.set(group, this);
        }
        if (before.length > 0)
            this.#turn = Promise.all(before.map((one) => one.#whenGone())).then(() => {
                this.isLong ||= before.some((one) => one.isLong);
            });
    }

    #whenGone() {
        return this.#gone ??= new Promise((resolve) => { this.#resolve = resolve; });
    }

    /** True until turn() has seen that no call stands before this one. */
    get isBehind() {
        return this.#turn !== undefined;
    }

    /** Waits for the calls before this one. The time behind a long list does not count.
     * @param {import('./deadline.js').Deadline} deadline */
    async turn(deadline) {
        if (this.#turn === undefined)
            return;
        await this.#turn;
        this.#turn = undefined;
        if (this.isLong)
            deadline.restart();
    }

    // Lets the next call send. Call it when the tasks are sent, or when that has failed.
    leave() {
        if (this.#hasLeft)
            return;
        this.#hasLeft = true;
        if (this.#turn === undefined)
            this.#go();
        else
            this.#turn.then(() => this.#go());
    }

    #go() {
        this.#isGone = true;
        this.#resolve?.();
    }
}

module.exports = {Place};
