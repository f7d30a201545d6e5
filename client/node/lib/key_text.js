// SPDX-License-Identifier: MIT
// The key of a limit and a unique key may be any text. Rules and records hold them in a form
// without blanks, which docs/keys.md describes.
'use strict';
const {unescape} = require('node:querystring');

const {KEY_BYTES_MAX} = require('./generated.js');

const LIMIT_RULE =
    `NAME or NAME/KEY, with a NAME of A-Za-z0-9_.- and any KEY of up to ${KEY_BYTES_MAX} bytes`;
const MARK = '\x7f'; // begins an encoded unique key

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

/** @param {string} key */
function uniqueStored(key) {
    return /^[!-~]{1,128}$/.test(key) ? key : MARK + encoded(key);
}

/** @param {string} stored */
function uniqueShown(stored) {
    return stored.startsWith(MARK) ? unescape(stored.slice(1)) : stored;
}

module.exports = {LIMIT_RULE, isKey, isLimit, limitStored, uniqueShown, uniqueStored};
