// SPDX-License-Identifier: MIT
// While a test of testing() is active, all clients call it instead of Redis.
'use strict';
const {memory} = require('../base/active_test.js');
const {StintError} = require('../base/errors.js');

// The connection of a client that is for tests only.
const NOWHERE = {
    sendCommand() {
        throw new StintError('STATE', 'this client works only within ' +
            'testing(): it was made there, or for the URL memory:');
    }};

module.exports = {NOWHERE, memory};
