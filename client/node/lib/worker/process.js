// SPDX-License-Identifier: MIT
// Serves the tasks of a process that a worker has started, and ends that process.
'use strict';
const {createRequire} = require('node:module');
const net = require('node:net');
const {pathToFileURL} = require('node:url');

const {syncLoaded} = require('../client/declared_schedules.js');
const {registry} = require('../functions/registry.js');
const {dutiesLeave} = require('../outbox/outbox.js');
const {hooksStart, hooksStop} = require('../runs/hooks.js');
const {traceback} = require('../runs/outcome.js');
const {outputFlushed} = require('./output.js');
const {Child, GRACE_S} = require('./protocol.js');
const {handledWatch, uncaughtJudge} = require('./uncaught.js');

const FLUSH_MS = 2000; // should nobody read the pipes any more
const READ_BYTES = 65536;
const SIGTERM_MS = 1000; // see sigtermOutlast

/** @param {number} status */
async function exit(status) {
    setTimeout(() => process.exit(status), FLUSH_MS);
    await outputFlushed();
    process.exit(status);
}

/** The worker kills a process whose hooks take too long, but it may be gone.
 * @param {number} status @param {number} graceMs */
async function leave(status, graceMs) {
    setTimeout(() => exit(1), Math.max(graceMs, GRACE_S * 1000));
    await dutiesLeave();
    await hooksStop((err) => process.stderr.write(`stint: onStop: ${traceback(err)}\n`));
    await exit(status);
}

/** Returns a paused socket. It reads into one buffer and passes by the stream, which is slow. So its
 * event "data" only lends the bytes, and also tells how many there are.
 * @param {number} fd */
function socketOpen(fd) {
    const buffer = Buffer.allocUnsafe(READ_BYTES);
    const options = {fd, readable: true, writable: true,
                     onread: {buffer, callback: (length) => socket.emit('data', buffer, length)}};
    const socket = new net.Socket(options);
    return socket.pause();
}

/** Lets runs finish after a SIGTERM to all processes of a worker. The process cannot see who else
 * has got the signal. So it takes no more runs, and waits for the worker to say that it shuts down.
 * Otherwise the signal was meant for this process alone, and ends it.
 * @param {Child} child @param {() => boolean} isTerminating */
function sigtermOutlast(child, isTerminating) {
    const end = () => {
        if (isTerminating())
            return;
        process.off('SIGTERM', hear);
        process.kill(process.pid, 'SIGTERM');
    };
    const hear = () => {
        if (isTerminating() || process.listenerCount('SIGTERM') > 1) // The application handles it.
            return;
        child.send({type: 'retire', reason: 'it has got SIGTERM'});
        setTimeout(() => setImmediate(end), SIGTERM_MS); // Frames are read between these two.
    };
    process.prependListener('SIGTERM', hear);
}

/** @param {net.Socket} socket @param {number} fd
 * @param {{grace?: number} | null} options null: the worker does not know "retire" */
function childStart(socket, fd, options) {
    const graceMs = (options?.grace ?? GRACE_S) * 1000;
    let status = 0, isSpoilt = false, isTerminating = false;
    const leaveIfSpoilt = () => {
        if (isSpoilt && options === null && child.isIdle) {
            status = 1;
            child.end();
        }
    };
    const child = new Child(socket, {isGuest: false, fd, graceMs, onIdle: leaveIfSpoilt,
        onTerminating: () => { isTerminating = true; },
        async onEnd(fault) {
            if (fault !== undefined)
                process.stderr.write(`stint: from the worker: ${fault}\n`);
            else if (status !== 0)
                await child.flushed();
            await leave(fault === undefined ? status : 1, graceMs);
        }});
    socket.resume();
    sigtermOutlast(child, () => isTerminating);
    handledWatch([child]);
    process.on('uncaughtException', (err, origin) => {
        const isException = origin !== 'unhandledRejection';
        const isBlamed = uncaughtJudge([child], err, !isException);
        // An exception may have left any state behind. A rejection leaves at most a
        // handler that goes on, and the last frame of its run says so.
        if (isException && options !== null && !isSpoilt)
            child.send({type: 'retire', reason: 'an exception that nobody caught'});
        isSpoilt ||= isException || (isBlamed && options === null);
        leaveIfSpoilt();
    });
}

/** @param {string} how 'asked' or 'unasked' */
function serveAs(how) {
    const {STINT_CHILD_FD: fd, STINT_CHILD_OPTIONS: options = 'null'} = process.env;
    if (registry.served !== null)
        throw new Error('serve: is called twice');
    if (fd === undefined || !/^\d+$/.test(fd))
        throw new Error('serve: only a worker can start this program. Put it into ' +
                        'the worker\'s configuration: ' +
            '{"tasks": {"NAME": {"child": ["node", "FILE"]}}}');
    for (const name of ['FD', 'OPTIONS', 'SERVE']) // programs of ours are no children
        delete process.env[`STINT_CHILD_${name}`];
    registry.served = how;
    setImmediate(async () => { // the module may define tasks and hooks below its call of serve()
        if (registry.tasks.size === 0 && registry.hooks.onStart.length === 0)
            throw new Error('serve: there is no task to serve');
        await syncLoaded().catch((err) => {
            process.stderr.write(`stint: syncSchedules: ${traceback(err)}\n`);
            return exit(1);
        });
        const socket = socketOpen(Number(fd));
        const start = () => childStart(socket, Number(fd), JSON.parse(options));
        hooksStart().then(start).catch((err) => {
            process.stderr.write(`stint: onStart: ${traceback(err)}\n`);
            return exit(1);
        });
    });
}

// Runs tasks until the worker has no more, then ends the process.
function serve() {
    if (registry.served !== 'unasked')
        serveAs('asked');
}

// If the worker asks for that, serves once the main module has run to its end,
// awaits included. Importing it again only waits for that.
function serveWhenLoaded() {
    if (process.env.STINT_CHILD_SERVE !== '1')
        return;
    delete process.env.STINT_CHILD_SERVE;
    setImmediate(async () => {
        const main = process.argv[1], load = main && createRequire(main);
        if (registry.served === null && main && load.main === undefined)
            await import(/* webpackIgnore: true */ pathToFileURL(load.resolve(main)).href);
        if (registry.served === null)
            serveAs('unasked');
    });
}

module.exports = {serve, serveWhenLoaded};
