// SPDX-License-Identifier: MIT
// Stint for Node.js: `task` and `serve` run tasks for a worker, `Client` queues
// them.
import './lib/bundled.js';

export {startWorker} from './lib/attached.js';
export {Client} from './lib/client.js';
export {currentRun, logFields} from './lib/current.cjs';
export {setDefaultClient} from './lib/default_client.cjs';
export {syncSchedules} from './lib/declared_tasks.js';
export {defaultClient, onStart, task} from './lib/define.js';
export {Cancelled, ChildFailed, NoRetry, Refused, Retry, StepFailed, StintError,
        TaskFailed} from './lib/errors.js';
export {around, onQueue, onStop} from './lib/hooks.cjs';
export {configure} from './lib/registry.cjs';
export {useSentry} from './lib/sentry.cjs';
export {serve} from './lib/serve.js';
export {testing} from './lib/testing.js';
