// SPDX-License-Identifier: MIT
// Recognizes the items of a map in a replay, by a digest of each. They may come in another order,
// as those of a query without ORDER BY do.
'use strict';
const {createHash} = require('node:crypto');

const {jsonWrite} = require('../../base/json.js');

const WIDTH = 8; // the characters of one digest

/** @param {string} _ @param {any} value */
const sorted = (_, value) => value?.constructor === Object
    ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => a < b ? -1 : 1)) : value;

/** Returns the digests one after the other, or undefined if an item has no JSON.
 * @param {unknown[][]} calls */
function digestsOf(calls) {
    try {
        return calls.map((args) => createHash('sha256')
            .update(JSON.stringify(JSON.parse(jsonWrite(args)), sorted)).digest('base64url').slice(0, WIDTH)).join('');
    } catch { // A schema may give it one, and otherwise queueing says why.
        return undefined;
    }
}

/** Returns the place that each stored item has now, or undefined if the items are other ones.
 * @param {string} stored @param {string} now */
function placesOf(stored, now) {
    const places = new Map();
    for (let at = now.length - WIDTH; at >= 0; at -= WIDTH) {
        const digest = now.slice(at, at + WIDTH);
        (places.get(digest) ?? places.set(digest, []).get(digest)).push(at / WIDTH);
    }
    const found = Array.from({length: stored.length / WIDTH},
                             (_, i) => places.get(stored.slice(i * WIDTH, (i + 1) * WIDTH))?.pop());
    return stored.length === now.length && !found.includes(undefined) ? found : undefined;
}

module.exports = {digestsOf, placesOf};
