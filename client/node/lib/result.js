// SPDX-License-Identifier: MIT
// Writes what a handler or a step has returned.
import {isError, markFinal} from './failure.js';
import {RESULT_BYTES_MAX} from './generated.js';
import {jsonWrite} from './json.js';
import {isCircular} from './loss.cjs';

/** Returns the JSON, or undefined. What JSON drops is only worth a warning: the work is done, and
 * many functions return a value by accident. Errors are final: another try would repeat the work.
 * @param {unknown} value @param {(loss: string) => void} warn gets what follows "it" */
export function resultText(value, warn) {
    let text, loss;
    if (isError(value))
        loss = `is an error (${value}). To fail the run, throw it`;
    try {
        text = jsonWrite(value, (found) => { loss ??= found; });
        if (text === undefined && value !== undefined)
            loss = `is a ${typeof value}`;
    } catch (err) {
        if (!isCircular(value))
            throw markFinal(new TypeError(`the result ${err.message}`, {cause: err}));
        loss = 'refers to itself, as a timer or a connection does';
    }
    const bytes = Buffer.byteLength(text ?? '');
    if (bytes > RESULT_BYTES_MAX)
        throw markFinal(new RangeError(`the result has ${bytes} bytes, more than ${
            RESULT_BYTES_MAX}`));
    if (loss !== undefined)
        warn(loss);
    return text;
}
