// SPDX-License-Identifier: MIT
// Reads and writes frames: a length of four bytes and a JSON object
// (worker/PROTOCOL.md).
'use strict';
const {LARGE_FRAME_BYTES_MAX} = require('../base/generated.js');
const {jsonRead} = require('../base/json.js');

const USUAL_BYTES = 65536;
const UNIT_BYTES_MAX = 3; // of UTF-8, for one unit of a string
const NONE = Buffer.alloc(0);

// Gathers frames for one write. It keeps its buffer, since a new one costs more than a frame.
class FrameWriter {
    #usual = Buffer.allocUnsafe(USUAL_BYTES);
    /** The frames are its first `length` bytes. */
    bytes = this.#usual;
    length = 0;

    /** @param {string} json the text of an object */
    add(json) {
        const start = this.length + 4;
        if (start + UNIT_BYTES_MAX * json.length > this.bytes.length)
            this.#reserve(start + Buffer.byteLength(json));
        const size = this.bytes.write(json, start);
        if (size > LARGE_FRAME_BYTES_MAX)
            throw new RangeError(`a frame of ${size} bytes`);
        this.bytes.writeUInt32BE(size, this.length);
        this.length = start + size;
    }

    /** @param {number} total */
    #reserve(total) {
        if (total <= this.bytes.length)
            return;
        const larger = Buffer.allocUnsafe(total + this.length);
        this.bytes.copy(larger, 0, 0, this.length);
        this.bytes = larger;
    }

    clear() {
        this.bytes = this.#usual;
        this.length = 0;
    }
}

// The bytes are no frame. kind: length, json or type.
class FrameError extends Error {
    name = 'FrameError';

    constructor(kind, text) {
        super(text);
        this.kind = kind;
    }
}

const strict = new TextDecoder('utf-8', {fatal: true, ignoreBOM: true});

/** @param {Buffer} bytes @param {number} start @param {number} end */
function frameRead(bytes, start, end) {
    let frame;
    try {
        const text = bytes.toString('utf8', start, end); // it replaces what is no UTF-8
        frame = jsonRead(text.includes('\ufffd') ? strict.decode(bytes.subarray(start, end))
                                                 : text);
    } catch (err) {
        throw new FrameError('json', `a frame that is not JSON: ${
            err.message}`);
    }
    if (frame === null || typeof frame !== 'object' || Array.isArray(frame))
        throw new FrameError('json', 'a frame that is not an object');
    if (typeof frame.type !== 'string')
        throw new FrameError('type', 'a frame without a type');
    return frame;
}

// Puts frames together from pieces.
class FrameReader {
    #held = NONE; // Its first #length bytes are the beginning of a frame.
    #length = 0;
    #needed = 4; // bytes, before there is something to read

    /** Yields the frames that are complete. Throws FrameError. The caller may use the chunk again.
     * @param {Buffer} chunk @param {number} length how many of its bytes count */
    *push(chunk, length = chunk.length) {
        const end = this.#length += length, isLone = end === length;
        if (!isLone) {
            if (end > this.#held.length) // There is room for the whole frame then, so it is copied once.
                this.#held = Buffer.concat([this.#held], Math.max(end, this.#needed + USUAL_BYTES));
            chunk.copy(this.#held, end - length, 0, length);
            if (end < this.#needed)
                return;
        }
        const all = isLone ? chunk : this.#held;
        let at = 0;
        try {
            for (this.#needed = 4; end - at >= 4; this.#needed = 4) {
                const size = all.readUInt32BE(at);
                if (size === 0 || size > LARGE_FRAME_BYTES_MAX)
                    throw new FrameError('length', `a frame of ${size} bytes`);
                this.#needed += size;
                if (end - at < this.#needed)
                    break;
                at += 4 + size;
                yield frameRead(all, at - size, at);
            }
        } finally {
            this.#held = at < end ? Buffer.from(all.subarray(at, end)) : NONE;
            this.#length = end - at;
        }
    }

    // The beginning of an incomplete frame.
    get rest() {
        return this.#held.subarray(0, this.#length);
    }
}

module.exports = {FrameReader, FrameWriter};
