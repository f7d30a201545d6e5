// SPDX-License-Identifier: MIT
// Writes what a handler or a step has returned.
'use strict';
const {isError, markFinal} = require('./failure.js');
const {RESULT_BYTES_MAX} = require('./generated.js');
const {jsonWrite} = require('./json.js');
const {isCircular} = require('./loss.js');

/** Returns the JSON, or undefined. What JSON drops is only worth a warning: the work is done, and
 * many functions return a value by accident. Errors are final: another try would repeat the work.
 * @param {unknown} value @param {(loss: string) => void} warn gets what follows "it" */
function resultText(value, warn) {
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

module.exports = {resultText};
