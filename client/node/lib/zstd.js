// SPDX-License-Identifier: MIT
// zstd: that of Node.js (since 22.15), or else that of an optional package.
'use strict';
const zlib = require('node:zlib');

const {StintError} = require('./errors.js');
const {optionalPackage} = require('./files.js');
const {SEAL_BYTES_MAX, SEAL_PLAIN_BYTES} = require('./generated.js');

const PACKAGE = '@bokuweb/zstd-wasm';
const MAGIC = 0xfd2fb528;

/** @type {Record<'compress' | 'decompress', (b: Buffer) => Uint8Array>} */
let codec;
/** @type {Promise<void>} */
let loading;

async function load() {
    const own = /** @type {any} */ (zlib);
    if (own.zstdCompressSync !== undefined) {
        codec = {
            compress: (data) =>
                own.zstdCompressSync(data, {pledgedSrcSize: data.length}),
            decompress: (frame) => own.zstdDecompressSync(
                frame, {maxOutputLength: SEAL_BYTES_MAX})};
        return;
    }
    const wasm = optionalPackage(PACKAGE);
    await wasm?.init();
    codec = wasm;
}

/** Wait for this before the functions below. */
function zstdLoad() {
    return loading ??= load();
}

/** Returns the frame if the data are large and it is smaller; else the data,
 * also without zstd: all can read that, too.
 * @param {Buffer} data */
function compress(data) {
    const frame = codec && data.length > SEAL_PLAIN_BYTES
        ? codec.compress(data) : data;
    return frame.length < data.length ? Buffer.from(frame) : data;
}

/** The size in a frame's header, which the package allocates; 0: none.
 * @param {Buffer} frame */
function contentSize(frame) {
    const flags = frame[4], isSingle = flags >> 5 & 1;
    const bytes = [isSingle, 2, 4, 0][flags >> 6]; // no size of ours needs 8
    const hasDictionary = (flags & 3) !== 0;
    return frame.readUInt32LE(0) !== MAGIC || hasDictionary || bytes === 0 ? 0
        : frame.readUIntLE(6 - isSingle, bytes) + (bytes === 2 ? 256 : 0);
}

/** Throws StintError without zstd, other errors for a wrong frame.
 * @param {Buffer} frame */
function decompress(frame) {
    const size = contentSize(frame);
    if (size === 0 || size > SEAL_BYTES_MAX)
        throw new RangeError('the compressed data are invalid or too large');
    if (!codec)
        throw new StintError('SYSTEM', 'a compressed payload needs Node.js ' +
                             `22.15, or a package: npm install ${PACKAGE}`);
    return Buffer.from(codec.decompress(frame));
}

module.exports = {compress, decompress, zstdLoad};
