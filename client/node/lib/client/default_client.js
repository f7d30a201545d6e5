// SPDX-License-Identifier: MIT
// The client that delay() uses.
'use strict';
const {spawnSync} = require('node:child_process');
const {existsSync} = require('node:fs');
const path = require('node:path');
const {performance} = require('node:perf_hooks');

const {StintError} = require('../base/errors.js');
const {ownProgram} = require('../base/files.js');
const {Client} = require('./client.js');

let current = null;

// A worker may have been started at the same moment as this process, which
// therefore waits for the embedded Redis, but only once.
const WAIT_MS = 5000;
/** @type {number | undefined} */
let waitEnd;

// Returns the URL of the user's embedded Redis (core/redis/embedded.h), if that
// exists. If it does not run, the package's program starts it again. A run gets only
// the Redis that its worker names, and an empty STINT_URL gets none.
function embeddedUrl() {
    const folder = embeddedFolder();
    if (process.env.STINT_WORKER || process.env.STINT_EMBEDDED === 'no' ||
        process.env.STINT_URL === '' || !path.isAbsolute(folder))
        return undefined;
    const program = ownProgram(), socket = path.join(folder, 'redis.sock');
    const sign = program === undefined ? socket : path.join(folder, 'redis.conf');
    while (!existsSync(sign)) {
        if (performance.now() >= (waitEnd ??= performance.now() + WAIT_MS))
            return undefined;
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20);
    }
    if (program !== undefined) {
        const started = spawnSync(program, ['embedded', 'start'], {encoding: 'utf8'});
        if (started.status !== 0)
            throw new StintError('INVALID', started.error?.message ??
                                 started.stderr.trim().replace(/^stint: /, ''));
    }
    return `unix://${socket.replace(/[%?#]/g, encodeURIComponent)}`;
}

function embeddedFolder() {
    const {STINT_HOME, XDG_STATE_HOME = '', HOME = '.'} = process.env;
    const state = path.isAbsolute(XDG_STATE_HOME) ? XDG_STATE_HOME
                                                  : path.join(HOME, '.local/state');
    return path.join(STINT_HOME || path.join(state, 'stint'), 'redis');
}

/** Returns the default client, and makes one if there is none.
 * @param {typeof Client} Class */
function defaultClientOf(Class) {
    if (current !== null)
        return current;
    const url = process.env.STINT_URL || embeddedUrl();
    if (url === undefined)
        return new Class(); // it says what is missing
    current = new Class(url, {unref: true});
    return current;
}

/** Returns the client before, or null. It closes neither.
 * @param {{queueTask: Function} | null} client */
function setDefaultClient(client) {
    if (client != null && typeof client.queueTask !== 'function')
        throw new TypeError('setDefaultClient: pass a Client or null');
    const before = current;
    current = client ?? null;
    return before;
}

/** @returns {Client} */
function defaultClient() {
    return defaultClientOf(Client);
}

module.exports = {defaultClient, defaultClientOf, embeddedUrl, setDefaultClient};
