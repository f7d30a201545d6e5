-- stop_task: stops a task. A QUEUED or ASSIGNED task is STOPPED at once. For a RUNNING task, the
-- call tells the worker, which ends the run and reports STOPPED. The task does not run again.
-- Stopping a broadcast stops all its copies. A workflow first waits for its children and runs its
-- undos (features/workflows/undo.lua). That is also how a user undoes one that has failed.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: allow-oom
-- Arguments: <id> [now]
--   ARGV[3] id  The id of a task.
-- Reply: <now_us> <status:STOPPED|STOPPING>
--   status  STOPPING means that the task has yet to end. It is running, or it is a workflow that
--           first waits for its children or runs its undos. With `now`, a workflow does neither.
-- Refuses: NOTFOUND, STATE
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local records = require 'base.records'
local writer = require 'base.writer'
local moves = require 'task.moves'
local phases = require 'task.phases'
local callers = require 'features.workflows.callers'
local dependencies = require 'features.links.dependencies'
local hooks = require 'features.hooks'
local stopping = require 'features.ending.stopping'
local undo = require 'features.workflows.undo'

-- Queues a workflow that has failed, so that it runs the undos that it still owes.
local function undo_failed(w, id, r, now, now_us)
    local status, phase = r.status, phases.of(r)
    undo.reopen(w, id, r, now)
    if r.caller then
        callers.announce_again(w, id, r, now)
    end
    if phase == 'stuck' then
        undo.go_on(w, id, r, now)
    else
        undo.begin(w, id, r, 'STOPPED', now)
    end
    if r.has_children then
        dependencies.end_life(w, id, status, now, now_us)
    end
end

return function(KEYS, ARGV)
    local base, id = KEYS[1], ARGV[3]
    local now, now_us = protocol.enter(ARGV, base)
    local r, task = reads.look_up(base, id)
    if not r or r.copy_of then
        return redis.error_reply('NOTFOUND no such task')
    elseif records.ENDED[r.status] and not phases.owes_undos(r) then
        return redis.error_reply('STATE it is ' .. r.status)
    end
    local w, is_running = hooks.writer(base, 'stop_task'), true
    if ARGV[4] == 'now' and (r.step_count or r.clears or r.status == 'RUNNING') then
        r.is_waived = '1'
        moves.save(w, id, r)
    end
    if not records.ENDED[r.status] then
        is_running = stopping.stop(w, id, r, task, now)
    elseif r.is_waived then
        is_running = false
        writer.put(w, 'ZREM', base .. keys.OWING, id)
    else
        undo_failed(w, id, r, now, now_us)
    end
    writer.flush(w, now)
    if is_running and r.clears then -- The flush may have stopped its children, and ended it.
        is_running = not records.ENDED[reads.read_record(base, id).status]
    end
    return {num(now_us), is_running and 'STOPPING' or 'STOPPED'}
end
