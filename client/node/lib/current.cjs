// SPDX-License-Identifier: MIT
// Which run the calling code belongs to.
'use strict';
const {AsyncLocalStorage} = require('node:async_hooks');

// `storage` makes all promises slower, so only concurrent runs use it. `sole` is
// a run that has the process to itself.
const current = {storage: new AsyncLocalStorage(), sole: null};

// Returns the fields for a log record; none outside a run.
function logFields() {
    const run = current.sole ?? current.storage.getStore();
    return run ? {stint_task_id: run.id, stint_attempt: run.attempt} : {};
}

module.exports = {current, logFields};
