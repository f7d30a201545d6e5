// SPDX-License-Identifier: MIT
// The ids of tasks, the names of groups and their parts, and the text of keys.
'use strict';
const {randomFillSync} = require('node:crypto');
const {unescape} = require('node:querystring');

const {KEY_BYTES_MAX} = require('./generated.js');

// ---- Ids --------------------------------------------------------------------

const DIGITS = Buffer.from('0123456789abcdefghjkmnpqrstvwxyz');
const ORIGIN_MS = performance.timeOrigin;
const id = new Array(26).fill(0);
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
    return String.fromCharCode(...id);
}

const MADE_ID = new RegExp(`^0[${DIGITS}]{9}[ef][${DIGITS}]{2}[89abrstv][${DIGITS}]{12}$`);

/** Returns the ms at which Stint has made the id, or 0 for other ids.
 * @param {string} id */
function idTime(id) {
    return MADE_ID.test(id)
        ? [...id.slice(0, 10)].reduce((ms, digit) => ms * 32 + DIGITS.indexOf(digit), 0) : 0;
}

// ---- Groups -----------------------------------------------------------------

const GROUP = '[A-Za-z0-9_.-]{1,128}';
const RELAY = 'stint.outbox'; // the schedule in which workers of 0.3.0 relay an outbox

const WHOLE_GROUP = new RegExp(`^${GROUP}$`);

function isGroup(v) {
    return typeof v === 'string' && WHOLE_GROUP.test(v);
}

// ---- Parts ------------------------------------------------------------------
// Tells in which part of a group a task lives (docs/keys.md, Groups in parts).

// CRC-16/XMODEM, as Redis Cluster has it. Ids are short and ASCII.
function crc16(text) {
    let crc = 0;
    for (const byte of Buffer.from(text)) {
        crc ^= byte << 8;
        for (let bit = 0; bit < 8; bit++)
            crc = (crc << 1) ^ (crc & 0x8000 ? 0x1021 : 0);
        crc &= 0xffff;
    }
    return crc;
}

// The parts of a broadcast, ID@1 and so on, live where ID lives.
function partSlot(id) {
    return crc16(id.split('@', 1)[0]) % 16384;
}

// Each bit of a slot, and the bits in the last four characters of an id that change
// it alone: CRC-16 is linear. core/redis/part.c has the same.
const PATTERNS = [0x0158, 0x0aad, 0x27b3, 0x11c4, 0x31fb, 0x22aa, 0x0881, 0x27b7,
                  0x1104, 0x22c0, 0x0048, 0x088d, 0x23f3, 0x022e];

// Changes the end of a new id so that it has the slot of a unique key.
function idJoin(id, key) {
    const head = id.slice(0, -4);
    const differ = partSlot(`${head}0000`) ^ partSlot(uniqueStored(key));
    const bits = PATTERNS.reduce((sum, pattern, i) =>
        differ >> i & 1 ? sum ^ pattern : sum, 0);
    return head + [12, 8, 4, 0].map((shift) =>
        '01234567pqrstuvw'[bits >> shift & 15]).join('');
}

/** Returns the key of NAME/KEY up to its first `@`, or null without a key. It decides the part of a
 * task: see lua/features/parts/customers.lua.
 * @param {string | undefined} limit */
function customerOf(limit) {
    return /\/([^@]*)/.exec(limit ?? '')?.[1] ?? null;
}

/** Makes an id that lies in the part of the customer. With a "u", it would not count as an id
 * that tells its time.
 * @param {string} customer @returns {string} */
function idMakeFor(customer) {
    for (;;) {
        const made = idJoin(idMake(), customer);
        if (!made.includes('u'))
            return made;
    }
}

/** Returns the user's own id with an ending that puts it into the part of a key.
 * @param {string | number | bigint} own @param {string} key */
function idFor(own, key) {
    const text = typeof own === 'bigint' || Number.isSafeInteger(own) ? String(own) : own;
    if (typeof text !== 'string' || !/^[A-Za-z0-9_.:-]{1,123}$/.test(text))
        throw new TypeError('id must be 1 to 123 of A-Za-z0-9_.:-');
    if (!isKey(key))
        throw new TypeError(`key must be 1 to ${KEY_BYTES_MAX} bytes of text`);
    return idJoin(`${text}-0000`, key.split('@', 1)[0]);
}

function partOfId(id, parts) {
    return parts > 1 ? partSlot(id) % parts : 0;
}

function partName(group, part) {
    return part === 0 ? group : `${group}~${part}`;
}

// Returns the group of a part.
function groupOfPart(name) {
    return name.split('~', 1)[0];
}

// ---- Keys -------------------------------------------------------------------
// The key of a limit and a unique key may be any text. Rules and records hold them in a form
// without blanks, which docs/keys.md describes.

const LIMIT_RULE =
    `NAME or NAME/KEY, with a NAME of A-Za-z0-9_.- and any KEY of up to ${KEY_BYTES_MAX} bytes`;
const ENCODED = '\x7f'; // begins an encoded unique key

/** @param {unknown} v */
function isKey(v) {
    return typeof v === 'string' && /^[^\0\p{Surrogate}]+$/u.test(v) &&
        Buffer.byteLength(v) <= KEY_BYTES_MAX;
}

/** @param {unknown} v */
function isLimit(v) {
    const found = typeof v === 'string' ? /^[\w.-]{1,128}(?:\/(.*))?$/s.exec(v) : null;
    return found !== null && (found[1] === undefined || isKey(found[1]));
}

/** @param {string} key */
function encoded(key) {
    return key.replace(/[^\w.:@-]+/g, (run) =>
        Buffer.from(run).toString('hex').toUpperCase().replace(/../g, '%$&'));
}

/** @param {string} limit */
function limitStored(limit) {
    const at = limit.indexOf('/') + 1;
    return limit.slice(0, at) + encoded(limit.slice(at));
}

/** @param {string} stored the field `limits` of a record */
function limitsShown(stored) {
    return stored.split('+').map((limit) => unescape(limit));
}

/** @param {string} key */
function uniqueStored(key) {
    return /^[!-~]{0,128}$/.test(key) ? key : ENCODED + encoded(key);
}

/** @param {string} stored */
function uniqueShown(stored) {
    return stored.startsWith(ENCODED) ? unescape(stored.slice(1)) : stored;
}

module.exports = {GROUP, LIMIT_RULE, RELAY, customerOf, groupOfPart, idFor, idJoin, idMake, idMakeFor,
                  idTime, isGroup, isKey, isLimit, limitStored, limitsShown, partName, partOfId,
                  partSlot, uniqueShown, uniqueStored};
