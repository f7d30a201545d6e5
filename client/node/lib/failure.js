// SPDX-License-Identifier: MIT
// Makes the frame "failed" of what a handler threw.
import {inspect} from 'node:util';

import {NoRetry, Retry} from './errors.js';
import {OWN_FOLDER} from './files.cjs';
import {textClean} from './frames.js';
import {ERROR_BYTES_MAX, OUTPUT_BYTES_MAX} from './generated.js';

// Returns at most so many bytes of UTF-8, without a broken character.
function cut(text, bytes) {
    const all = Buffer.from(textClean(text));
    if (all.length <= bytes)
        return all.toString();
    let end = bytes;
    while ((all[end] & 0xc0) === 0x80)
        end--;
    return all.toString('utf8', 0, end);
}

export function isError(thrown) {
    return thrown instanceof Error ||
        Object.prototype.toString.call(thrown) === '[object Error]';
}

function errorText(thrown) {
    if (thrown instanceof NoRetry || thrown instanceof Retry)
        return thrown.message;
    if (isError(thrown))
        return thrown.message ? `${thrown.name}: ${thrown.message}`
                              : String(thrown.name);
    return typeof thrown === 'string' && thrown !== '' ? thrown
        : `thrown: ${inspect(thrown, {depth: 1, breakLength: Infinity})}`;
}

// Returns the stack with causes and members of the error, without the frames of
// this package and of Node.js.
export function traceback(thrown) {
    const text = inspect(thrown, {depth: 3, maxArrayLength: 20,
                                  maxStringLength: 10000});
    return text.split('\n').filter((line) =>
        !/^\s+at /.test(line) ||
        !((OWN_FOLDER !== null && line.includes(OWN_FOLDER)) ||
          line.includes('node:internal/'))).join('\n');
}

// Returns the frame without its run.
export function failureFrame(thrown) {
    const frame = {type: 'failed'};
    try {
        frame.error = cut(errorText(thrown), ERROR_BYTES_MAX);
        if (thrown instanceof NoRetry)
            frame.retry = 'never';
        else if (thrown instanceof Retry)
            frame.retry = thrown.after > 0 ? thrown.after : 'now';
        else if (isError(thrown))
            frame.traceback = cut(traceback(thrown), OUTPUT_BYTES_MAX);
    } catch (err) { // a getter of the error threw
        frame.error = `an error that cannot be shown: ${err?.name}`;
    }
    return frame;
}
