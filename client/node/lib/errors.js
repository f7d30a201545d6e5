// SPDX-License-Identifier: MIT
export {Cancelled, ChildFailed, NoRetry, Refused, Retry, StepFailed, StintError,
        TaskFailed} from './errors.cjs';
