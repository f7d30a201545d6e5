// SPDX-License-Identifier: MIT
// Stint for Node.js: `task` and `serve` run tasks for a worker, `Client` queues
// them.
import './lib/bundled.js';

export {serve} from './lib/child.js';
export {Client} from './lib/client.js';
export {logFields} from './lib/current.cjs';
export {setDefaultClient} from './lib/default_client.cjs';
export {defaultClient, task} from './lib/define.js';
export {Cancelled, NoRetry, Refused, Retry, StintError,
        TaskFailed} from './lib/errors.js';
export {testing} from './lib/testing.js';
