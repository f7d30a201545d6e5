// SPDX-License-Identifier: MIT
// The state of a task and the data of a signal, as core/task/step_value.c has
// them.
'use strict';
const {StintError} = require('../base/errors.js');
const {SIGNAL_BYTES_MAX, STATE_BYTES_MAX} = require('../base/generated.js');
const {jsonWrite} = require('../base/json.js');
const {warnOnce} = require('../base/warn.js');
const {keysLoad, seal, sealReady} = require('../queueing/encryption.js');

/** @param {string} name @param {unknown} value @param {number} most */
function textOf(name, value, most) {
    let text;
    try {
        text = jsonWrite(value, (loss) => warnOnce(`${name} ${loss}: convert it first`));
    } catch (err) {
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

/** Returns the text for Redis. To a run, null means that no signal came.
 * @param {string} id @param {unknown} data */
async function signalEncode(id, data) {
    const text = `{"signal":${
        textOf('the signal\'s data', data ?? true, SIGNAL_BYTES_MAX)}}`;
    await sealReady();
    const keys = keysLoad();
    return keys ? `{"sealed":"${seal(keys, '', id, text)}"}` : text;
}

module.exports = {signalEncode, stateFrame};
