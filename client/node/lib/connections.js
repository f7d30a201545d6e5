// SPDX-License-Identifier: MIT
// Tells whether the calling code comes from a callback of a connection, and which run
// has last written to that connection. Node.js gives such a callback the context of
// whoever opened the connection, whichever run it serves. A worker thread counts as a
// connection.
import {AsyncLocalStorage} from 'node:async_hooks';
import {Socket} from 'node:net';
import {Worker} from 'node:worker_threads';

import {current} from './current.cjs';

/** @typedef {import('./run.js').Run} Run */

/** @type {AsyncLocalStorage<object | undefined>} */
const calling = new AsyncLocalStorage();
/** @type {WeakMap<object, {run: Run | undefined}>} */
const writers = new WeakMap();
const ownSockets = new WeakSet();
let isWrapped = false, isWatching = false;

/** @param {any} prototype @param {string} writing the name of the method that writes */
function wrap(prototype, writing) {
    const {emit, [writing]: write} = prototype;
    prototype.emit = function (...args) {
        const outer = calling.getStore(), inner = ownSockets.has(this) ? undefined : this;
        if (!isWatching || inner === outer)
            return emit.apply(this, args);
        // run() would restore the context before an uncaught exception is reported.
        calling.enterWith(inner);
        const isHeard = emit.apply(this, args);
        calling.enterWith(outer);
        return isHeard;
    };
    prototype[writing] = function (...args) {
        if (isWatching && calling.getStore() === undefined)
            writers.set(this, {run: current.storage.getStore()});
        return write.apply(this, args);
    };
}

/** Begins to watch all connections but the one to the worker.
 * @param {object} ownSocket */
export function connectionsWatch(ownSocket) {
    ownSockets.add(ownSocket);
    isWatching = true;
    if (isWrapped)
        return;
    isWrapped = true;
    wrap(Socket.prototype, 'write');
    wrap(Worker.prototype, 'postMessage');
}

/** Is it the connection to the worker?
 * @param {object} socket */
export function isOwnSocket(socket) {
    return ownSockets.has(socket);
}

export function connectionsUnwatch() {
    isWatching = false;
    calling.disable();
}

/** Returns the run that the calling code most likely serves, and whether that code
 * comes from a callback of a connection.
 * @returns {{run: Run | undefined, isConnection: boolean}} */
export function callerGuess() {
    const connection = calling.getStore();
    const {run} = writers.get(connection) ?? {run: current.storage.getStore()};
    return {run, isConnection: connection !== undefined};
}
