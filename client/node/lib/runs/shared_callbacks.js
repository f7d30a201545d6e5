// SPDX-License-Identifier: MIT
// Tells whether the calling code comes from a callback that may serve any run: one of a
// connection, of a worker thread or of an interval. Node.js gives such a callback the context
// of the run that has opened the connection or started the interval, which may mislead.
'use strict';
const {AsyncLocalStorage} = require('node:async_hooks');
const {syncBuiltinESMExports} = require('node:module');
const {Socket} = require('node:net');
const timers = require('node:timers');
const {Worker} = require('node:worker_threads');

const {current} = require('./current.js');

const INTERVAL = {};
/** @type {AsyncLocalStorage<object | undefined>} has the connection, or INTERVAL */
const calling = new AsyncLocalStorage();
const ownSockets = new WeakSet(), usedByRuns = new WeakSet();
/** @type {WeakSet<object> | undefined} the connections used since the last run began */
let usedLately;
let isWrapped = false, isWatching = false;

/** @param {any} prototype @param {string} writing the name of the method that writes */
function connectionsWrap(prototype, writing) {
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
        (usedLately ??= new WeakSet()).add(this);
        if (current.storage.getStore() !== undefined)
            usedByRuns.add(this);
        return write.apply(this, args);
    };
}

/** @param {any} owner of the function setInterval */
function intervalsWrap(owner) {
    const marked = (callback) => /** @this {unknown} */ function (...args) {
        if (isWatching)
            calling.enterWith(INTERVAL);
        return callback.apply(this, args);
    };
    owner.setInterval = new Proxy(owner.setInterval, {apply(plain, self, [callback, ...rest]) {
        const isOfRun = typeof callback === 'function' && current.storage.getStore() !== undefined;
        return Reflect.apply(plain, self, [isOfRun ? marked(callback) : callback, ...rest]);
    }});
}

/** Begins to watch all intervals of runs, and all connections but the one to the worker.
 * @param {object} ownSocket */
function sharedWatch(ownSocket) {
    ownSockets.add(ownSocket);
    isWatching = true;
    if (isWrapped)
        return;
    isWrapped = true;
    connectionsWrap(Socket.prototype, 'write');
    connectionsWrap(Worker.prototype, 'postMessage');
    [globalThis, timers].forEach(intervalsWrap);
    syncBuiltinESMExports();
}

function sharedUnwatch() {
    isWatching = false;
}

/** Is it the connection to the worker?
 * @param {object} socket */
function isOwnSocket(socket) {
    return ownSockets.has(socket);
}

// Is called when a run begins.
function sharedUseForget() {
    usedLately = undefined;
}

/** Returns undefined unless the calling code comes from such a callback. Otherwise it tells
 * whether the connection was used since the last run began, and whether any run has used it.
 * @returns {{isUsedLately: boolean, isUsedByRun: boolean} | undefined} */
function sharedCaller() {
    const source = calling.getStore();
    return source && {isUsedLately: usedLately?.has(source) === true,
                      isUsedByRun: usedByRuns.has(source)};
}

module.exports = {isOwnSocket, sharedCaller, sharedUnwatch, sharedUseForget, sharedWatch};
