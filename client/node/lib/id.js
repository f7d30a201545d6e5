// SPDX-License-Identifier: MIT
// Makes the ids of tasks.
'use strict';
const {randomFillSync} = require('node:crypto');

const DIGITS = Buffer.from('0123456789abcdefghjkmnpqrstvwxyz');
const ORIGIN_MS = performance.timeOrigin;
const id = Buffer.alloc(26);
const randoms = new Uint32Array(3 * 128); // one call of the system serves many ids
let nUsed = randoms.length;

/** Writes the low bits of a number into the id, five for each digit.
 * @param {number} bits @param {number} from @param {number} to */
function digitsWrite(bits, from, to) {
    for (let at = to - 1; at >= from; at--, bits >>>= 5)
        id[at] = DIGITS[bits & 31];
}

/** Makes a UUIDv7, which sorts by time to the microsecond, in base 32.
 * @returns {string} */
function idMake() {
    if (nUsed === randoms.length) {
        randomFillSync(randoms);
        nUsed = 0;
    }
    const fraction = Math.floor((ORIGIN_MS + performance.now()) % 1 * 4096), ms = Date.now();
    digitsWrite(Math.floor(ms / 2 ** 25), 0, 5);
    digitsWrite(ms % 2 ** 25, 5, 10);
    // The version 7, the fraction of the ms, the variant 2, and 62 random bits.
    digitsWrite(7 << 16 | fraction << 4 | 2 << 2 | randoms[nUsed++] & 3, 10, 14);
    digitsWrite(randoms[nUsed++], 14, 20);
    digitsWrite(randoms[nUsed++], 20, 26);
    return id.toString('latin1');
}

const MADE_ID = new RegExp(`^0[${DIGITS}]{9}[ef][${DIGITS}]{2}[89abrstv][${DIGITS}]{12}$`);

/** Returns the ms at which Stint has made the id, or 0 for other ids.
 * @param {string} id */
function idTime(id) {
    return MADE_ID.test(id)
        ? [...id.slice(0, 10)].reduce((ms, digit) => ms * 32 + DIGITS.indexOf(digit), 0) : 0;
}

module.exports = {idMake, idTime};
