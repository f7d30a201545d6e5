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
    #hasLeft = false;
    #resolve;
    #onGone;

    /** @param {Place[]} before @param {() => void} onGone */
    constructor(before, onGone) {
        this.#onGone = onGone;
        /** @type {Promise<void>} settles when this call and those before it have left */
        this.gone = new Promise((resolve) => { this.#resolve = resolve; });
        if (before.length > 0)
            this.#turn = Promise.all(before.map((one) => one.gone)).then(() => {
                this.isLong ||= before.some((one) => one.isLong);
            });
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
        const go = () => {
            this.#onGone();
            this.#resolve();
        };
        this.#turn === undefined ? go() : this.#turn.then(go);
    }
}

class Order {
    /** @type {Map<string, Place>} by group */
    #last = new Map();

    /** @param {string[]} groups @returns {Place} */
    take(groups) {
        const before = groups.flatMap((group) => this.#last.get(group) ?? []);
        const place = new Place(before, () => groups.forEach(
            (group) => this.#last.get(group) === place && this.#last.delete(group)));
        groups.forEach((group) => this.#last.set(group, place));
        return place;
    }
}

module.exports = {Order, Place};
