// SPDX-License-Identifier: MIT
// Checks that a connection gives each reply to its own command. node-redis 5 may write
// commands to a socket that it has just lost, and wait for their replies on the next one.
// From then on, each command gets the reply to a later one. So after a loss, no reply
// counts until a probe has got its own reply.
'use strict';
const {randomBytes} = require('node:crypto');
const {errorMonitor} = require('node:events');

// Clusters and clients of sentinels report the loss of a node with the last three.
const LOSSES = [errorMonitor, 'reconnecting', 'close', 'node-error', 'node-reconnecting',
                'client-error'];
const PROBE_MS = 2000; // a probe with shifted replies may get none

/** 'lost' means that the connection was lost again before the probe could tell.
 * @typedef {'right' | 'shifted' | 'lost'} Verdict */

/** @type {WeakMap<object, ReplyOrder>} */
const orders = new WeakMap();

class ReplyOrder {
    /** The probes since the last loss, or null if there was no loss.
     * @type {Map<string, Promise<Verdict>> | null} */
    #probes = null;

    /** Returns the one that all clients of a connection share.
     * @param {any} conn */
    static of(conn) {
        let order = orders.get(conn);
        if (order === undefined)
            orders.set(conn, order = new ReplyOrder(conn));
        return order;
    }

    /** @param {any} conn */
    constructor(conn) {
        if (conn.isCluster === true) // ioredis replaces the connection to a lost node
            return;
        const doubt = () => { this.#probes = new Map(); };
        if (conn.socketEpoch > 1) // it was lost before we got it
            doubt();
        for (const event of LOSSES)
            conn.on?.(event, doubt);
    }

    get isInDoubt() {
        return this.#probes !== null;
    }

    /** Judges a reply that has just come, while isInDoubt holds.
     * @param {string} route equal only for commands that go to the same server
     * @param {(argv: string[]) => Promise<unknown>} send sends a command there
     * @returns {Promise<Verdict>} */
    judge(route, send) {
        if (!this.#probes.has(route))
            this.#probes.set(route, this.#probe(send));
        return this.#probes.get(route);
    }

    /** The probe is an unknown command with a random name. Redis repeats that name in its
     * error, in every state and whatever rights the user has.
     * @param {(argv: string[]) => Promise<unknown>} send
     * @returns {Promise<Verdict>} */
    async #probe(send) {
        const probes = this.#probes, number = String(randomBytes(8).readBigUInt64BE());
        let timer;
        const answer = await new Promise((resolve) => {
            timer = setTimeout(resolve, PROBE_MS).unref();
            send([`stint-probe-${number}`]).then(resolve, resolve);
        });
        clearTimeout(timer);
        if (probes !== this.#probes)
            return 'lost';
        return answer instanceof Error && answer.message.includes(number) ? 'right' : 'shifted';
    }
}

module.exports = {ReplyOrder};
