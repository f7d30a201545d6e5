// SPDX-License-Identifier: MIT
// Knows the step within which the calling code runs.
'use strict';
const {AsyncLocalStorage} = require('node:async_hooks');

/** @typedef {{flow: import('../workflow.js').Workflow, name: string, hasEnded?: boolean,
 *     hasCompleted?: boolean, onEnd?: () => void, rest?: Promise<unknown>,
 *     resolve?: Function, reject?: (error: unknown) => void, stray?: {error: unknown},
 *     rules?: import('./retries.js').Rules}} Within */

/** The step that the calling code belongs to.
 * @type {AsyncLocalStorage<Within>} */
const inside = new AsyncLocalStorage();

module.exports = {inside};
