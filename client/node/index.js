// SPDX-License-Identifier: MIT
// Stint for Node.js: `task` and `serve` run tasks for a worker, `Client` queues them.
// index.d.cts says what each export does.
'use strict';
const {startWorker} = require('./lib/attached.js');
const {LazyClient: Client} = require('./lib/client.js');
const {currentRun, logFields} = require('./lib/current.js');
const {syncSchedules} = require('./lib/declared_tasks.js');
const {defaultClientOf, setDefaultClient} = require('./lib/default_client.js');
const {onStart, task} = require('./lib/define.js');
const {Cancelled, ChildFailed, NoRetry, Refused, Retry, StepFailed, StintError,
       TaskFailed} = require('./lib/errors.js');
const {around, onQueue, onStop} = require('./lib/hooks.js');
const {configure} = require('./lib/registry.js');
const {useSentry} = require('./lib/sentry.js');
const {serve} = require('./lib/serve.js');
const {testing} = require('./lib/testing.js');

function defaultClient() {
    return defaultClientOf(Client);
}

// Node.js finds the names for `import` in this text, so it has to stay a plain list.
module.exports = {Cancelled, ChildFailed, Client, NoRetry, Refused, Retry, StepFailed, StintError,
                  TaskFailed, around, configure, currentRun, defaultClient, logFields, onQueue,
                  onStart, onStop, serve, setDefaultClient, startWorker, syncSchedules, task,
                  testing, useSentry};
