// SPDX-License-Identifier: MIT
// Stint for Node.js: `task` and `serve` run tasks for a worker, `Client` queues them.
// index.d.cts says what each export does.
'use strict';
const {startWorker} = require('./lib/worker/in_application.js');
const {LazyClient: Client} = require('./lib/client/client.js');
const {currentRun, logFields} = require('./lib/runs/current.js');
const {syncSchedules} = require('./lib/client/declared_schedules.js');
const {defaultClientOf, setDefaultClient} = require('./lib/client/default_client.js');
const {idFor} = require('./lib/base/ids.js');
const {limit} = require('./lib/tasks/limit.js');
const {remote} = require('./lib/tasks/remote.js');
const {session} = require('./lib/tasks/session.js');
const {onStart, task} = require('./lib/tasks/task.js');
const {Cancelled, ChildFailed, NoRetry, Refused, Retry, StepFailed, StintError,
       TaskFailed} = require('./lib/base/errors.js');
const {around, onQueue, onStop} = require('./lib/runs/hooks.js');
const {configure} = require('./lib/functions/registry.js');
const {useSentry} = require('./lib/integrations/sentry.js');
const {outbox} = require('./lib/outbox/outbox.js');
const {outboxTable} = require('./lib/outbox/table.js');
const {serve} = require('./lib/worker/process.js');
const {testing} = require('./lib/testing/testing.js');
const {Blob} = require('./lib/workflows/steps/blobs.js');

function defaultClient() {
    return defaultClientOf(Client);
}

// Node.js finds the names for `import` in this text, so it has to stay a plain list.
module.exports = {Blob, Cancelled, ChildFailed, Client, NoRetry, Refused, Retry, StepFailed, StintError,
                  TaskFailed, around, configure, currentRun, defaultClient, idFor, limit, logFields,
                  onQueue, onStart, onStop, outbox, outboxTable, remote, serve, session, setDefaultClient,
                  startWorker, syncSchedules, task, testing, useSentry};
