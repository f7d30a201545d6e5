// SPDX-License-Identifier: MIT
// Tells whether `stint check` has started this process. It then changes nothing in Redis or in an
// outbox (worker/PROTOCOL.md, Checks).
'use strict';

const checkMode = {
    isOn: globalThis.process?.env.STINT_CHECK === '1',
    /** @type {Record<string, object[]>} the schedules that the code would have synchronized, by owner */
    schedules: Object.create(null)};

module.exports = {checkMode};
