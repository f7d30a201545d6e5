// SPDX-License-Identifier: MIT
// The state of a task, the data of a signal and an emitted value, as
// core/task/step_value.c has them.
'use strict';
const {StintError} = require('../base/errors.js');
const {SESSION_BYTES_MAX, SIGNAL_BYTES_MAX, STATE_BYTES_MAX,
       VALUE_BYTES_MAX} = require('../base/generated.js');
const {TooLarge, halfReplace, jsonWrite, lossRefuse} = require('../base/json.js');
const {keysLoad, seal} = require('../queueing/encryption.js');

/** @param {string} name @param {unknown} value @param {number} most
 * @param {typeof halfReplace} [onEscape] */
function textOf(name, value, most, onEscape) {
    let text;
    try {
        text = jsonWrite(value, lossRefuse, onEscape);
    } catch (err) {
        if (err instanceof TooLarge)
            throw new StintError('TOOBIG', `${name} is larger than ${most} bytes`);
        throw new StintError('INVALID', `${name} ${err.message}`, {cause: err});
    }
    if (text === undefined)
        throw new StintError('INVALID', `${name} is not JSON`);
    if (Buffer.byteLength(text) > most)
        throw new StintError('TOOBIG', `${name} is larger than ${most} bytes`);
    return text;
}

/** Returns the text of a frame with a state. Throws StintError.
 * @param {object} frame @param {unknown} state */
function stateFrame(frame, state) {
    return `${JSON.stringify(frame).slice(0, -1)},"state":${
        textOf('the state', state, STATE_BYTES_MAX)}}`;
}

/** Returns the JSON of a session's value. Throws StintError.
 * @param {string} name @param {unknown} value */
function sessionText(name, value) {
    return textOf(`the value of the session ${name}`, value, SESSION_BYTES_MAX);
}

/** Returns the text of a frame with an emitted value. A provider may cut its text within a
 * surrogate pair, so each half becomes U+FFFD. Throws StintError.
 * @param {object} frame @param {unknown} value */
function valueFrame(frame, value) {
    return `${JSON.stringify(frame).slice(0, -1)},"value":${
        textOf('the value', value, VALUE_BYTES_MAX, halfReplace)}}`;
}

/** Returns the text for Redis. Throws StintError.
 * @param {string} id @param {unknown} data */
function signalEncode(id, data = true) {
    const text = `{"signal":${textOf("the signal's data", data, SIGNAL_BYTES_MAX)}}`;
    if (text === '{"signal":null}')
        throw new StintError('INVALID',
                             "the signal's data must not be null, which tells a run that no signal came");
    const keys = keysLoad();
    return keys ? `{"sealed":"${seal(keys, '', id, text)}"}` : text;
}

module.exports = {sessionText, signalEncode, stateFrame, valueFrame};
