// SPDX-License-Identifier: MIT
// Connects to the primary that the sentinels name, and checks that a reply came
// from it. A primary that hung does not know that another has replaced it, and
// what it acknowledges is lost. So the client asks a sentinel after a reply, at
// most once a second, and again after a failed call.
'use strict';
const {setTimeout: sleep} = require('node:timers/promises');

const {StintError} = require('../base/errors.js');
const {reasonOf} = require('./loss_reason.js');

const ASK_MS = 1000; // for each of them, too: there are others

class Primary {
    #url;
    #nodes;  // the sentinels, in the order in which they are asked
    #openAt; // (node, isSentinel) => conn
    #ask;    // (conn, argv) => reply
    #end;    // (conn)
    #asked = -Infinity;
    #asking = null; // a promise
    #address = null;
    conn = null;
    why = ''; // no sentinel has named the primary

    constructor(url, {openAt, ask, end}) {
        this.#url = url;
        this.#nodes = [...url.nodes];
        this.#openAt = openAt;
        this.#ask = ask;
        this.#end = end;
    }

    doubt() {
        this.#asked = -Infinity;
    }

    async #askOne(node) {
        const conn = this.#openAt(node, true);
        try {
            return await Promise.race([
                this.#ask(conn, ['SENTINEL', 'GET-MASTER-ADDR-BY-NAME',
                                 this.#url.master]),
                new Promise((_, reject) => { conn.on('error', reject); }),
                sleep(ASK_MS, undefined, {ref: false}).then(() => {
                    throw new Error('no answer in time');
                })]);
        } finally {
            this.#end(conn);
        }
    }

    async #askAll() {
        let why = '';
        for (const node of [...this.#nodes]) {
            try {
                const reply = await this.#askOne(node);
                if (Array.isArray(reply)) {
                    this.why = '';
                    return {host: String(reply[0]), port: Number(reply[1])};
                }
                why = `knows no primary ${this.#url.master}`;
            } catch (err) {
                why = reasonOf(err);
            }
            why = this.why = `the sentinel at ${node.host}:${node.port}: ${why}`;
            this.#nodes.push(this.#nodes.shift()); // last next time
        }
        throw new StintError('UNREACHABLE',
                             `Redis at ${this.#url.shown}: ${why}`);
    }

    // Asks the sentinels, once for calls that are made together.
    #look() {
        this.#asked = performance.now();
        this.#asking ??= this.#askAll().then((node) => {
            const address = `${node.host} ${node.port}`;
            if (address !== this.#address) {
                this.close();
                this.conn = this.#openAt(node, false);
                this.#address = address;
            }
        }).finally(() => {
            this.#asking = null;
        });
        return this.#asking;
    }

    // Returns the connection for the next call.
    async connection() {
        if (this.conn === null || this.#asked === -Infinity)
            await this.#look().catch((err) => {
                this.doubt();
                throw err;
            });
        return this.conn;
    }

    // Judges a reply that just came. If no sentinel answers, only a quick reply
    // counts.
    async isStill(conn, sentMs) {
        const now = performance.now();
        if (now - this.#asked > ASK_MS || this.#asking !== null) {
            try {
                await this.#look();
            } catch {
                return now - sentMs < ASK_MS;
            }
        }
        return this.conn === conn;
    }

    close() {
        if (this.conn !== null)
            this.#end(this.conn);
        this.conn = null;
    }
}

module.exports = {Primary};
