// SPDX-License-Identifier: MIT
// The timers with which the package schedules its own work, whatever a test fakes. Jest may fake
// them before the package loads, but only within the context in which it runs the test.
'use strict';
const {runInThisContext} = require('node:vm');

const {clearTimeout, process: {nextTick}, setTimeout} = runInThisContext('globalThis');

module.exports = {clearTimeout, nextTick, setTimeout};
