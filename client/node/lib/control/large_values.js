// SPDX-License-Identifier: MIT
// Reads a value that is stored in pieces (docs/keys.md, Large values).
'use strict';
const {StintError} = require('../base/errors.js');
const {RESULT_BYTES_MAX} = require('../base/generated.js');
const {jsonRead} = require('../base/json.js');
const {PIECE_PREFIX, unseal} = require('../queueing/encryption.js');

// How the member "sealed" of a reference begins.
const REFERENCE = '999999999.';

/** Tells whether so much JSON is stored in pieces.
 * @param {string} text */
const isLarge = (text) => text.length > RESULT_BYTES_MAX / 3 && Buffer.byteLength(text) > RESULT_BYTES_MAX;

/** Returns what goes into the encryption of a piece.
 * @param {string} id @param {string} step @param {string} digest @param {number} k @param {number} n */
const contextOf = (id, step, digest, k, n) => `piece ${digest} ${k} ${n} ${id} ${step}`;

// Puts a value together from the replies of the verb get_piece.
class Joiner {
    /** @type {string[]} */
    #texts = [];
    #n = 1;
    #id;
    #step;
    #digest;
    reference = ''; // what the journal has for a step

    /** @param {string} id */
    constructor(id, step = '', digest = '') {
        [this.#id, this.#step, this.#digest] = [id, step, digest];
    }

    /** The step, the digest and the number for the next call, or undefined after the last. */
    get wanted() {
        const k = this.#texts.length;
        return k < this.#n ? [this.#step, this.#digest, String(k)] : undefined;
    }

    /** @param {string[]} reply */
    add([, n, piece, digest, reference]) {
        [this.#n, this.#digest] = [Number(n), digest];
        this.reference ||= reference;
        const opened = piece.startsWith(PIECE_PREFIX) ? {piece: piece.slice(1)}
            : unseal(piece, contextOf(this.#id, this.#step, digest, this.#texts.length, this.#n));
        if (opened.piece === undefined)
            throw new StintError('INVALID', `task ${this.#id}: its value is ${opened.locked ?? 'damaged'}`);
        this.#texts.push(opened.piece);
    }

    value() {
        return jsonRead(this.#texts.splice(0).join(''));
    }
}

/** Returns a Joiner with all pieces. By default they are those of the task's result.
 * @param {import('../connection/routing.js').Groups} groups @param {string} group @param {string} id
 * @returns {Promise<Joiner>} */
async function largeLoad(groups, group, id, step = '', digest = '') {
    const part = groups.route(group, id), joiner = new Joiner(id, step, digest);
    try {
        while (joiner.wanted)
            joiner.add(await groups.timed().caller.call('get_piece', part, [id, ...joiner.wanted]));
    } catch (err) {
        if (err.code !== 'NOTFOUND')
            throw err;
        await groups.timed().refresh(group); // It may have other parts than we know.
        if (groups.route(group, id) === part)
            throw err;
        return largeLoad(groups, group, id, step, digest);
    }
    return joiner;
}

/** Returns a status with its result, even if that is large.
 * @param {import('../connection/routing.js').Groups} groups @param {Record<string, any>} task */
async function withResult(groups, task) {
    return task.result_bytes === undefined ? task
        : {...task, result: (await largeLoad(groups, task.group_name, task.id)).value()};
}

module.exports = {Joiner, REFERENCE, contextOf, isLarge, largeLoad, withResult};
