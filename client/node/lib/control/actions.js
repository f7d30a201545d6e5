// SPDX-License-Identifier: MIT
// Generated from schema/ by tools/generate. Do not edit.
'use strict';
/** The actions by name. schema/actions.toml explains their members.
 * @type {Record<string, {verb: import('../connection/verbs.js').Verb,
 *     doneIn: string[]}>} */
const ACTIONS = {
    'stop': {
        verb: 'stop_task',
        doneIn: ['STOPPED'],
    },
    'stop-run': {
        verb: 'stop_run',
        doneIn: [],
    },
    'requeue': {
        verb: 'requeue_task',
        doneIn: ['QUEUED', 'ASSIGNED', 'RUNNING'],
    },
    'resume': {
        verb: 'resume_task',
        doneIn: [],
    },
    'delete': {
        verb: 'delete_task',
        doneIn: ['GONE'],
    },
    'enable': {
        verb: 'enable_task',
        doneIn: [],
    },
    'disable': {
        verb: 'disable_task',
        doneIn: [],
    },
    'priority': {
        verb: 'set_priority',
        doneIn: [],
    },
    'run-now': {
        verb: 'run_now',
        doneIn: [],
    },
};

module.exports = {ACTIONS};
