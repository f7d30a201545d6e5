// SPDX-License-Identifier: MIT
// While a test of testing() is active, all clients call it instead of Redis. All copies of the
// package share that, because jest.resetModules() loads another.
'use strict';
const {StintError} = require('../base/errors.js');

/** @type {{active: import('../testing/testing.js').Worker | null}} */
const memory = globalThis[Symbol.for('stint.memory.1')] ??= {active: null};

// The connection of a client that is for tests only.
const NOWHERE = {
    sendCommand() {
        throw new StintError('STATE', 'this client works only within ' +
            'testing(): it was made there, or for the URL memory:');
    }};

module.exports = {NOWHERE, memory};
