-- SPDX-License-Identifier: MIT
-- Generated from schema/ by tools/generate. Do not edit.
-- The actions by name. schema/actions.toml explains their members. `tried` has the `states` and `busy`.
local stop_task = require 'verbs.change.stop_task'
local stop_run = require 'verbs.change.stop_run'
local requeue_task = require 'verbs.change.requeue_task'
local resume_task = require 'verbs.change.resume_task'
local delete_task = require 'verbs.change.delete_task'
local enable_task = require 'verbs.change.enable_task'
local disable_task = require 'verbs.change.disable_task'
local set_priority = require 'verbs.change.set_priority'
local run_now = require 'verbs.change.run_now'

local actions = {}

actions.NAMES = 'stop, stop-run, requeue, resume, delete, enable, disable, priority, run-now'

actions.BY_NAME = {
    ['stop'] = {
        verb = stop_task, postpones = 'doom',
        states = {['QUEUED'] = true, ['ASSIGNED'] = true, ['RUNNING'] = true},
        tried = {['QUEUED'] = true, ['ASSIGNED'] = true, ['RUNNING'] = true}},
    ['stop-run'] = {
        verb = stop_run, takes_mark = true,
        states = {['RUNNING'] = true},
        tried = {['RUNNING'] = true}},
    ['requeue'] = {
        verb = requeue_task,
        states = {['COMPLETED'] = true, ['FAILED'] = true, ['TIMEOUT'] = true, ['STOPPED'] = true,
            ['EXPIRED'] = true},
        tried = {['COMPLETED'] = true, ['FAILED'] = true, ['TIMEOUT'] = true, ['STOPPED'] = true,
            ['EXPIRED'] = true}},
    ['resume'] = {
        verb = resume_task, takes_mark = true,
        states = {['STOPPED'] = true},
        tried = {['STOPPED'] = true}},
    ['delete'] = {
        verb = delete_task, postpones = 'doom',
        states = {['QUEUED'] = true, ['COMPLETED'] = true, ['FAILED'] = true, ['TIMEOUT'] = true,
            ['STOPPED'] = true, ['EXPIRED'] = true},
        tried = {['QUEUED'] = true, ['COMPLETED'] = true, ['FAILED'] = true, ['TIMEOUT'] = true,
            ['STOPPED'] = true, ['EXPIRED'] = true, ['ASSIGNED'] = true, ['RUNNING'] = true}},
    ['enable'] = {
        verb = enable_task, skips_disabled = false, takes_mark = true,
        states = {['QUEUED'] = true, ['ASSIGNED'] = true, ['RUNNING'] = true},
        tried = {['QUEUED'] = true, ['ASSIGNED'] = true, ['RUNNING'] = true}},
    ['disable'] = {
        verb = disable_task, postpones = 'line', skips_disabled = true,
        states = {['QUEUED'] = true, ['ASSIGNED'] = true, ['RUNNING'] = true},
        tried = {['QUEUED'] = true, ['ASSIGNED'] = true, ['RUNNING'] = true}},
    ['priority'] = {
        verb = set_priority,
        states = {['QUEUED'] = true, ['ASSIGNED'] = true, ['RUNNING'] = true},
        tried = {['QUEUED'] = true, ['ASSIGNED'] = true, ['RUNNING'] = true}},
    ['run-now'] = {
        verb = run_now, skips_disabled = true, takes_mark = true,
        states = {['QUEUED'] = true},
        tried = {['QUEUED'] = true, ['RUNNING'] = true}},
}

return actions
