// SPDX-License-Identifier: MIT
// The test of testing() that is active. All copies of the package share it, because
// jest.resetModules() loads another.
'use strict';

/** @type {{active: import('../testing/testing.js').Worker | null}} */
const memory = globalThis[Symbol.for('stint.memory.1')] ??= {active: null};

module.exports = {memory};
