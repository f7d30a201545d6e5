// SPDX-License-Identifier: MIT
// Reads the files that a URL names: passwords and certificates.
import {readdirSync, readFileSync, statSync} from 'node:fs';
import path from 'node:path';

import {StintError} from './errors.js';

// Reads a text, as core/text/text_file.c does. Some editors save a byte-order
// mark, or UTF-16.
export function fileRead(file, what, code = 'NOAUTH') {
    let bytes;
    try {
        bytes = readFileSync(file);
    } catch (err) {
        throw new StintError(code, `cannot read the ${what} ${file}: ${
            err.code}`, {cause: err});
    }
    if (/^(\xff\xfe|\xfe\xff|[^\0]\0[^\0]\0|\0[^\0]\0[^\0])/.test(
        bytes.toString('latin1', 0, 4)))
        throw new StintError(code, `the ${what} ${
            file} is UTF-16: save it as UTF-8`);
    return bytes.toString().replace(/^\ufeff/, '');
}

// Returns {username, password} without empty ones. Each look at the password
// reads its file; while that fails, the last one counts.
export function credentials(user, password, file) {
    const named = user ? {username: user} : {};
    if (!file)
        return password ? {...named, password} : named;
    const read = () => fileRead(file, 'password file').split(/\r?\n/, 1)[0];
    let last = read();
    return Object.defineProperty(named, 'password', {
        enumerable: true,
        get() {
            try {
                last = read();
            } catch {}
            return last;
        }});
}

// Returns the options for tls.connect, or undefined without TLS.
export function tlsOptions({tls, own}) {
    if (!tls)
        return undefined;
    const to = {};
    if (own.tls_ca !== undefined)
        to.ca = statSync(own.tls_ca, {throwIfNoEntry: false})?.isDirectory()
            ? readdirSync(own.tls_ca).map((name) =>
                fileRead(path.join(own.tls_ca, name), 'authority'))
            : fileRead(own.tls_ca, 'authority');
    if (own.tls_cert !== undefined)
        to.cert = fileRead(own.tls_cert, 'certificate');
    if (own.tls_key !== undefined)
        to.key = fileRead(own.tls_key, 'key');
    if (own.tls_name !== undefined)
        to.servername = own.tls_name;
    return to;
}
