// SPDX-License-Identifier: MIT
// The package for `import`. It has the same objects as index.cjs, except that a client throws at
// once if its settings are wrong.
import './lib/base/esm_bundle.mjs';

export {Blob, Cancelled, ChildFailed, NoRetry, Refused, Retry, StepFailed, StintError, TaskFailed, around,
        configure, currentRun, idFor, limit, logFields, onQueue, onStart, onStop, outbox, outboxTable,
        remote, serve, session, setDefaultClient, startWorker, syncSchedules, task, testing,
        useSentry} from './index.cjs';
export {Client} from './lib/client/client.js';
export {defaultClient} from './lib/client/default_client.js';
