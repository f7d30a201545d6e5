// SPDX-License-Identifier: MIT
// The digest that tells whether two runs have failed with the same error, as
// core/text/error_digest.c makes it.
'use strict';
const {createHash} = require('node:crypto');

const WORDS_MAX = 4095; // bytes of words that count
// A URL, or else what may be a host or a mail address.
const TOKEN = /[\w\x80-\xff.+@-]+(:\/\/(?!\/)[^ \t\r\n"'<>]*)?/g;
const WORD = /[\w\x80-\xff-]+/g;
const ID = /\d|^[a-fA-F-]{8,}$/;
const HOST = new RegExp('.\\.(com|net|org|edu|gov|biz|info|app|dev|xyz|shop|store|cloud|tech' +
    '|online|site|example|test|invalid|internal|local|localhost' +
    '|(?!py|js|ts|rb|go|rs|sh|cc|so|md|db|id|gz)[a-z]{2})\\.*$');

/** @param {string} error */
function errorDigest(error) {
    let words = '';
    for (const [token, url] of Buffer.from(error).toString('latin1').matchAll(TOKEN)) {
        if (url || token.includes('@') || HOST.test(token))
            continue;
        for (const word of token.match(WORD) ?? [])
            if (!ID.test(word) && words.length + word.length <= WORDS_MAX)
                words += `${word} `;
    }
    return createHash('sha1').update(words, 'latin1').digest('hex').slice(0, 12);
}

module.exports = {errorDigest};
