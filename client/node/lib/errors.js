// SPDX-License-Identifier: MIT
export {Cancelled, NoRetry, Refused, Retry, StintError, TaskFailed} from './errors.cjs';
