// SPDX-License-Identifier: MIT
// Stores and loads large values for the runs of testing(), as worker/calls/pieces.c does.
'use strict';
const {createHash} = require('node:crypto');

const {Joiner, REFERENCE, contextOf} = require('../control/large_values.js');
const {PIECE_PREFIX, keysLoad, seal} = require('../queueing/encryption.js');

const PIECE_BYTES = 192 * 1024 - 128;

class Pieces {
    #call;
    #name;
    #id;

    /** @param {import('./fake_redis.js').Call} call
     * @param {string} name of the run in testing/lua/worker.lua @param {string} id */
    constructor(call, name, id) {
        [this.#call, this.#name, this.#id] = [call, name, id];
    }

    /** Stores the JSON of a result, and returns its reference.
     * @param {string} place @param {string} text
     * @param {(large: object) => string} encode returns the rest, given its member large_result */
    put(place, text, encode) {
        const data = Buffer.from(text), keys = keysLoad(), pieces = [];
        const digest = createHash('sha256').update(data).digest('hex').slice(0, 40);
        for (let at = 0, end; at < data.length; at = end) {
            for (end = at + PIECE_BYTES; (data[end] & 0xc0) === 0x80;) // within a character
                end--;
            pieces.push(PIECE_PREFIX + data.toString('utf8', at, end));
        }
        for (const [k, piece] of pieces.entries())
            this.#call('PUT_PIECE', this.#name, place, digest, k, pieces.length, data.length, keys
                ? seal(keys, contextOf(this.#id, place, digest, k, pieces.length), this.#id, piece) : piece);
        return `{"sealed":"${REFERENCE}${digest}","rest":${encode({bytes: data.length, digest})}}`;
    }

    /** @param {string} place @param {string} digest */
    get(place, digest, parent = '') {
        const joiner = new Joiner(parent.split('/').at(-1) || this.#id, place, digest);
        while (joiner.wanted)
            joiner.add(this.#call('GET_PIECE', this.#name, parent, ...joiner.wanted));
        return joiner.value();
    }
}

module.exports = {Pieces};
