// SPDX-License-Identifier: MIT
// Sends what a run prints to that run's output while other runs share the process.
// It watches process.stdout and stderr, and what loggers such as pino write straight
// to descriptors 1 and 2.
'use strict';
const fs = require('node:fs');
const {syncBuiltinESMExports} = require('node:module');
const {StringDecoder} = require('node:string_decoder');

const {current} = require('../runs/current.js');
const {Run} = require('./run.js');

/** @typedef {{run: Run, isCopy: boolean, decoders: StringDecoder[]}} Tap */

let isWatching = false;

/** @returns {Tap | undefined} */
function tapNow() {
    return Run.tap(current.storage.getStore());
}

/** A character may come in two writes.
 * @param {Tap} tap @param {number} fd @param {Buffer} bytes */
function tapWrite(tap, fd, bytes) {
    tap.run.log((tap.decoders[fd] ??= new StringDecoder()).write(bytes));
}

/** Returns the bytes that fs.writeSync(fd, data, second, third) means.
 * @param {any} data */
function bytesOf(data, second, third) {
    if (typeof data === 'string') // second is a position, but callers leave it out
        return Buffer.from(data, [third, second].find(Buffer.isEncoding));
    const {offset, length} = typeof second === 'object' && second !== null
        ? second : {offset: second, length: third};
    const rest = Buffer.from(data.buffer, data.byteOffset, data.byteLength)
        .subarray(offset ?? 0);
    return typeof length === 'number' ? rest.subarray(0, length) : rest;
}

/** @param {unknown} data @returns {boolean} */
function isData(data) {
    return typeof data === 'string' || ArrayBuffer.isView(data);
}

/** @param {NodeJS.WriteStream} stream @param {number} fd */
function streamWatch(stream, fd) {
    const plain = stream.write.bind(stream);
    stream.write = (chunk, ...rest) => {
        const tap = tapNow();
        if (tap === undefined || chunk === '' || !isData(chunk))
            return plain(chunk, ...rest);
        tapWrite(tap, fd, bytesOf(chunk, typeof chunk === 'string' ? rest[0] : 0));
        if (tap.isCopy)
            return plain(chunk, ...rest);
        if (typeof rest.at(-1) === 'function')
            process.nextTick(rest.at(-1), null);
        return true;
    };
}

function descriptorsWatch() {
    const {writeSync} = fs;
    const isOutput = (args) => (args[0] === 1 || args[0] === 2) && isData(args[1]);
    const write = (fd, data, ...rest) => {
        const tap = tapNow(), bytes = bytesOf(data, rest[0], rest[1]);
        const n = tap === undefined || tap.isCopy ? writeSync(fd, bytes) : bytes.length;
        if (tap !== undefined)
            tapWrite(tap, fd, bytes.subarray(0, n));
        return n;
    };
    fs.writeSync = new Proxy(writeSync, {apply: (plain, self, args) =>
        Reflect.apply(isOutput(args) ? write : plain, self, args)});

    // While a write is under way, pino joins the lines of all runs for the next one.
    // So a write ends, with its callback, before it returns. The exception is a write
    // by that callback, which could overflow the stack.
    let isCallingBack = false;
    fs.write = new Proxy(fs.write, {apply(plain, self, args) {
        const callback = args.at(-1);
        if (!isOutput(args) || typeof callback !== 'function')
            return Reflect.apply(plain, self, args);
        let outcome;
        try {
            outcome = [null, Reflect.apply(write, self, args.slice(0, -1)), args[1]];
        } catch { // a full pipe, say: the caller hears of it as usual
            return Reflect.apply(plain, self, args);
        }
        if (isCallingBack)
            return process.nextTick(callback, ...outcome);
        isCallingBack = true;
        try {
            return void callback(...outcome);
        } finally {
            isCallingBack = false;
        }
    }});
    syncBuiltinESMExports();
}

// Begins to watch. Output without a tap goes its usual way.
function outputWatch() {
    if (isWatching)
        return;
    isWatching = true;
    streamWatch(process.stdout, 1);
    streamWatch(process.stderr, 2);
    descriptorsWatch();
}

/** @param {Run} run @param {boolean} isCopy the output also goes its usual way */
function outputTap(run, isCopy) {
    Run.tapSet(run, {run, isCopy, decoders: []});
}

/** @param {Run} run */
function outputUntap(run) {
    Run.tapSet(run, undefined);
}

/** Waits until the stream has written all that it was given.
 * @param {import('node:stream').Writable} stream @returns {Promise<void>} */
function flushed(stream) {
    return new Promise((resolve) => {
        if (stream.destroyed || stream.writableLength === 0)
            resolve();
        else
            stream.write('', () => resolve());
    });
}

function outputFlushed() {
    return Promise.all([flushed(process.stdout), flushed(process.stderr)]);
}

module.exports = {flushed, outputFlushed, outputTap, outputUntap, outputWatch};
