// SPDX-License-Identifier: MIT
// A map whose entries come and go by the thousand. Each table that a Map has outgrown
// keeps its entries, and points to the next table. Once one of them has grown old, all
// later entries live until a full collection. So this one takes a new Map now and then.
'use strict';

const DELETES = 256; // at least, until then

/** @template K, V */
class ChurnMap {
    /** @type {Map<K, V>} */
    #map = new Map();
    #nDeletes = 0;

    get size() {
        return this.#map.size;
    }

    /** @param {K} key */
    get(key) {
        return this.#map.get(key);
    }

    /** @param {K} key */
    has(key) {
        return this.#map.has(key);
    }

    /** @param {K} key @param {V} value */
    set(key, value) {
        this.#map.set(key, value);
    }

    /** @param {K} key */
    delete(key) {
        this.#map.delete(key);
        if (++this.#nDeletes < DELETES + 2 * this.#map.size)
            return;
        this.#map = new Map(this.#map);
        this.#nDeletes = 0;
    }

    // Returns a copy.
    values() {
        return [...this.#map.values()];
    }
}

module.exports = {ChurnMap};
