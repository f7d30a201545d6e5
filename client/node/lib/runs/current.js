// SPDX-License-Identifier: MIT
// Which run the calling code belongs to.
'use strict';
const {AsyncLocalStorage} = require('node:async_hooks');

// `sole` is a run that has the process to itself. All copies of the package in a
// process share it and `storage`.
const current = globalThis[Symbol.for('stint.current.1')] ??=
    {storage: new AsyncLocalStorage(), sole: null};

// The method that tells a run that it queues a task without a key of its own.
const DELAY_NOTE = Symbol.for('stint.delayNote.1');

// Returns the run that the calling code belongs to, or undefined.
function currentRun() {
    return current.storage.getStore() ?? current.sole ?? undefined;
}

// Returns the fields for a log record; none outside a run.
function logFields() {
    const run = currentRun();
    return run ? {stint_task_id: run.id, stint_attempt: run.attempt} : {};
}

module.exports = {DELAY_NOTE, current, currentRun, logFields};
