// SPDX-License-Identifier: MIT
// Reads the files that a URL names, such as passwords.
'use strict';
const {readFileSync} = require('node:fs');

const {StintError} = require('./errors.js');

const PASSWORD_BYTES_MAX = 8191;

// Reads a text, as core/text/text_file.c does. Some editors save a byte-order
// mark, or UTF-16.
function fileRead(file, what, code = 'NOAUTH') {
    let bytes;
    try {
        bytes = readFileSync(file);
    } catch (err) {
        throw new StintError(code, `cannot read the ${what} ${file}: ${
            err.code}`, {cause: err});
    }
    if (['fffe', 'feff'].includes(bytes.toString('hex', 0, 2)))
        throw new StintError(code, `the ${what} ${
            file} is UTF-16: save it as UTF-8`);
    return bytes.toString().replace(/^\ufeff/, '');
}

function passwordRead(file) {
    const line = fileRead(file, 'password file').split(/\r?\n/, 1)[0];
    if (Buffer.byteLength(line) > PASSWORD_BYTES_MAX)
        throw new StintError('NOAUTH', 'the first line of the password file ' +
                             `${file} is too long`);
    return line;
}

// Returns {username, password} without empty ones. Each look at the password
// reads its file; while that fails, the last one counts.
function credentials(user, password, file) {
    const named = user ? {username: user} : {};
    if (!file)
        return password ? {...named, password} : named;
    let last = passwordRead(file);
    return Object.defineProperty(named, 'password', {
        enumerable: true,
        get() {
            try {
                last = passwordRead(file);
            } catch {}
            return last;
        }});
}

module.exports = {PASSWORD_BYTES_MAX, credentials, fileRead};
