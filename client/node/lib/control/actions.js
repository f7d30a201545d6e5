// SPDX-License-Identifier: MIT
// Generated from schema/ by tools/generate. Do not edit.
'use strict';
/** The actions by name. schema/actions.toml explains their members.
 * @type {Record<string, {verb: import('../connection/verbs.js').Verb,
 *     states: string[], doneIn: string[], skips: object, postpones?: string,
 *     busy?: string[]}>} */
const ACTIONS = {
    'stop': {
        verb: 'stop_task',
        states: ['QUEUED', 'ASSIGNED', 'RUNNING'],
        doneIn: ['STOPPED'],
        skips: {},
        postpones: 'doom',
    },
    'stop-run': {
        verb: 'stop_run',
        states: ['RUNNING'],
        doneIn: ['QUEUED', 'STOPPED'],
        skips: {},
    },
    'requeue': {
        verb: 'requeue_task',
        states: ['COMPLETED', 'FAILED', 'TIMEOUT', 'STOPPED', 'EXPIRED'],
        doneIn: ['QUEUED', 'ASSIGNED', 'RUNNING'],
        skips: {},
    },
    'resume': {
        verb: 'resume_task',
        states: ['STOPPED'],
        doneIn: ['QUEUED', 'ASSIGNED', 'RUNNING'],
        skips: {},
    },
    'delete': {
        verb: 'delete_task',
        states: ['QUEUED', 'COMPLETED', 'FAILED', 'TIMEOUT', 'STOPPED', 'EXPIRED'],
        doneIn: ['GONE'],
        skips: {},
        postpones: 'doom',
        busy: ['ASSIGNED', 'RUNNING'],
    },
    'enable': {
        verb: 'enable_task',
        states: ['QUEUED', 'ASSIGNED', 'RUNNING'],
        doneIn: [],
        skips: {disabled: false},
    },
    'disable': {
        verb: 'disable_task',
        states: ['QUEUED', 'ASSIGNED', 'RUNNING'],
        doneIn: [],
        skips: {disabled: true},
        postpones: 'line',
    },
    'priority': {
        verb: 'set_priority',
        states: ['QUEUED', 'ASSIGNED', 'RUNNING'],
        doneIn: [],
        skips: {},
    },
    'run-now': {
        verb: 'run_now',
        states: ['QUEUED'],
        doneIn: ['ASSIGNED', 'RUNNING', 'COMPLETED', 'FAILED', 'TIMEOUT'],
        skips: {disabled: true},
        busy: ['RUNNING'],
    },
};

module.exports = {ACTIONS};
