// SPDX-License-Identifier: MIT
// Compresses and encrypts with the keys of STINT_KEY_FILE: docs/keys.md,
// Encryption. core/task/seal.c does the same in C (tests/vectors).
'use strict';
const {createCipheriv, createDecipheriv, createHmac} = require('node:crypto');
const {zstdCompressSync, zstdDecompressSync} = require('node:zlib');

const {StintError} = require('../base/errors.js');
const {KEYRING_MAX, SEAL_BYTES_MAX, SEAL_PLAIN_BYTES} = require('../base/generated.js');
const {jsonRead} = require('../base/json.js');
const {fileRead} = require('../base/secret_files.js');

/** The key `id` encrypts, all decrypt.
 * @typedef {{id: string, secrets: Map<string, Buffer>, unique: Buffer}} Keys */

const NONCE = Buffer.alloc(12); // no AES key is used twice
const PIECE_PREFIX = '='; // begins a piece of a large value
const DAMAGED = {locked: 'encrypted, but damaged or the key is wrong'};

/** @param {Buffer} secret @param {string} head @param {Buffer | string} rest */
function mac(secret, head, rest = '') {
    return createHmac('sha256', secret).update(head).update(rest).digest();
}

/** Reads STINT_KEY_FILE as it is now; null: it is not set. Throws StintError.
 * @returns {Keys | null} */
function keysLoad() {
    const file = process.env.STINT_KEY_FILE;
    if (file === undefined)
        return null;
    if (file === '')
        throw new StintError('SYSTEM', 'STINT_KEY_FILE is empty: name a key file, or unset it');
    const wrong = (why) => new StintError('SYSTEM', `the key file ${file} ${why}`);
    const text = fileRead(file, 'key file', 'SYSTEM'), secrets = new Map();
    for (const line of text.match(/[^\r\n]+/g) ?? []) {
        const m = /^(unique|[1-9]\d{0,8}) ([0-9a-fA-F]{64})$/.exec(line);
        if (m === null || secrets.has(m[1]))
            throw wrong(m ? 'has a key twice' : 'was not written by the command ' +
                'stint key');
        secrets.set(m[1], Buffer.from(m[2], 'hex'));
    }
    const unique = secrets.get('unique');
    if (!secrets.delete('unique') || secrets.size === 0)
        throw wrong('was not written by the command stint key');
    if (secrets.size > KEYRING_MAX)
        throw wrong('has too many keys');
    return {id: [...secrets.keys()][0], secrets, unique};
}

/** Returns the member "sealed" for the JSON of an object.
 * @param {Keys} keys @param {string} context @param {string} taskId
 * @param {string} json */
function seal(keys, context, taskId, json) {
    const secret = keys.secrets.get(keys.id), body = compress(Buffer.from(json));
    const salt = mac(secret, `salt ${context} ${taskId} `, body).subarray(0, 16);
    const aes = createCipheriv('aes-256-gcm', mac(secret, 'key ', salt), NONCE);
    aes.setAAD(Buffer.from(context));
    const box = [salt, aes.update(body), aes.final(), aes.getAuthTag()];
    return `${keys.id}.${Buffer.concat(box).toString('base64')}`;
}

/** Returns a digest that only holders of the keys can compute.
 * @param {Keys} keys @param {string} text */
function sealDigest(keys, text) {
    return mac(keys.unique, text).toString('hex', 0, 20);
}

/** @param {Buffer} secret @param {Buffer} box @param {string} context */
function boxOpen(secret, box, context) {
    const aes = createDecipheriv('aes-256-gcm',
        mac(secret, 'key ', box.subarray(0, 16)), NONCE, {authTagLength: 16});
    aes.setAAD(Buffer.from(context)).setAuthTag(box.subarray(-16));
    const body = Buffer.concat([aes.update(box.subarray(16, -16)), aes.final()]);
    const isPlain = ['{', PIECE_PREFIX].includes(body.toString('latin1', 0, 1));
    const json = (isPlain ? body : decompress(body)).toString();
    return json.startsWith('{') ? jsonRead(json)
        : json.startsWith(PIECE_PREFIX) ? {piece: json.slice(1)} : DAMAGED;
}

/** Returns the members in `sealed`, or {locked: why they cannot be read}. Throws
 * StintError if the key file is missing.
 * @param {string} sealed @param {string} context */
function unseal(sealed, context) {
    const id = /^([1-9]\d{0,8})\./.exec(sealed)?.[1];
    if (id === undefined)
        return DAMAGED;
    const secret = keysLoad()?.secrets.get(id);
    if (secret === undefined)
        return {locked: `encrypted with key ${id}, which STINT_KEY_FILE lacks`};
    const box = Buffer.from(sealed.slice(id.length + 1), 'base64');
    try {
        return boxOpen(secret, box, context);
    } catch {
        return DAMAGED;
    }
}

// ---- Compression ------------------------------------------------------------

const MAGIC = 0xfd2fb528;

/** Returns the zstd frame if the data are large and it is smaller, else the data.
 * @param {Buffer} data */
function compress(data) {
    const frame = data.length > SEAL_PLAIN_BYTES
        ? zstdCompressSync(data, {pledgedSrcSize: data.length}) : data;
    return frame.length < data.length ? frame : data;
}

/** Returns the size that a frame's header states, or 0. All clients refuse a frame without one.
 * @param {Buffer} frame */
function contentSize(frame) {
    const flags = frame[4], isSingle = flags >> 5 & 1;
    const bytes = [isSingle, 2, 4, 0][flags >> 6]; // no size of ours needs 8
    const hasDictionary = (flags & 3) !== 0;
    return frame.readUInt32LE(0) !== MAGIC || hasDictionary || bytes === 0 ? 0
        : frame.readUIntLE(6 - isSingle, bytes) + (bytes === 2 ? 256 : 0);
}

/** Throws if the frame is wrong.
 * @param {Buffer} frame */
function decompress(frame) {
    const size = contentSize(frame);
    if (size === 0 || size > SEAL_BYTES_MAX)
        throw new RangeError('the compressed data are invalid or too large');
    return zstdDecompressSync(frame, {maxOutputLength: SEAL_BYTES_MAX});
}

module.exports = {PIECE_PREFIX, keysLoad, seal, sealDigest, unseal};
