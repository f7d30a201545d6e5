// SPDX-License-Identifier: MIT
// Reads and writes frames: a length of four bytes and a JSON object
// (worker/PROTOCOL.md).
import {HALVES, jsonRead} from './json.js';
import {FRAME_BYTES_MAX} from './generated.js';

// Makes a frame of the text of a JSON object.
export function frameBytes(json) {
    const length = Buffer.byteLength(json);
    if (length > FRAME_BYTES_MAX)
        throw new RangeError(`a frame of ${length} bytes`);
    const bytes = Buffer.allocUnsafe(4 + length);
    bytes.writeUInt32BE(length, 0);
    bytes.write(json, 4);
    return bytes;
}

// Replaces what JSON of the worker cannot hold: NUL and halves of surrogate
// pairs.
export function textClean(text) {
    return text.replace(HALVES, '\ufffd').replaceAll('\0', '\ufffd');
}

// The bytes are no frame. kind: length, json or type.
export class FrameError extends Error {
    name = 'FrameError';

    constructor(kind, text) {
        super(text);
        this.kind = kind;
    }
}

function frameRead(bytes) {
    let frame;
    try {
        frame = jsonRead(new TextDecoder('utf-8', {fatal: true,
                                                   ignoreBOM: true})
            .decode(bytes));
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
export class FrameReader {
    #chunks = [];
    #length = 0;

    // Yields the frames that are complete. Throws FrameError.
    *push(chunk) {
        this.#chunks.push(chunk);
        this.#length += chunk.length;
        while (this.#length >= 4) {
            const size = this.#head().readUInt32BE(0);
            if (size === 0 || size > FRAME_BYTES_MAX)
                throw new FrameError('length', `a frame of ${size} bytes`);
            if (this.#length < 4 + size)
                break;
            const all = this.rest;
            this.#chunks = [all.subarray(4 + size)];
            this.#length = all.length - 4 - size;
            yield frameRead(all.subarray(4, 4 + size));
        }
    }

    // The beginning of an incomplete frame.
    get rest() {
        return this.#chunks.length === 1 ? this.#chunks[0]
                                         : Buffer.concat(this.#chunks);
    }

    // Returns at least four bytes in one piece.
    #head() {
        if (this.#chunks[0].length < 4)
            this.#chunks = [this.rest];
        return this.#chunks[0];
    }
}
