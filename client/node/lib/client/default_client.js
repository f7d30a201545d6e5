// SPDX-License-Identifier: MIT
// The client that delay() uses.
'use strict';
const {spawnSync} = require('node:child_process');
const {existsSync} = require('node:fs');
const path = require('node:path');

const {StintError} = require('../base/errors.js');
const {ownProgram} = require('../base/files.js');
const {Client} = require('./client.js');

let current = null;

// Returns the URL of the user's embedded Redis (core/redis/embedded.c), or
// undefined. If the package has the program, that starts it. A run gets only the
// Redis that its worker names.
function embeddedUrl() {
    if (process.env.STINT_WORKER)
        return undefined;
    const program = ownProgram();
    if (program === undefined)
        return runningUrl();
    const started = spawnSync(program, ['embedded', 'start'], {encoding: 'utf8'});
    const url = started.stdout?.trim() || runningUrl();
    if (url === undefined)
        throw new StintError('INVALID', started.error?.message ??
                             started.stderr.trim().replace(/^stint: /, ''));
    return url;
}

function runningUrl() {
    const {STINT_HOME, XDG_STATE_HOME = '', HOME = '.'} = process.env;
    const state = path.isAbsolute(XDG_STATE_HOME) ? XDG_STATE_HOME
                                                  : path.join(HOME, '.local/state');
    const socket = path.join(STINT_HOME || path.join(state, 'stint'),
                             'redis/redis.sock');
    return path.isAbsolute(socket) && existsSync(socket)
        ? `unix://${socket.replace(/[%?#]/g, encodeURIComponent)}` : undefined;
}

/** Returns the default client, and makes one if there is none.
 * @param {typeof Client} Class */
function defaultClientOf(Class) {
    if (current !== null)
        return current;
    const url = process.env.STINT_URL || embeddedUrl();
    if (url === undefined)
        return new Class(); // it says what is missing
    if (process.env.STINT_URL === '')
        process.emitWarning('STINT_URL is empty, so Stint uses the embedded Redis');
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
