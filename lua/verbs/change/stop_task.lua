-- stop_task: stops a task. A QUEUED or ASSIGNED task is STOPPED at once. For a RUNNING task, the
-- call tells the worker, which ends the run and reports STOPPED. The task does not run again.
-- Stopping a broadcast stops all its copies.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: allow-oom
-- Arguments: <id>
--   ARGV[3] id  The id of a task.
-- Reply: <now_us> <status:STOPPED|STOPPING>
--   status  STOPPING means that the task is running, and that its worker has been told.
-- Refuses: NOTFOUND, STATE
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local records = require 'base.records'
local writer = require 'base.writer'
local moves = require 'task.moves'
local hooks = require 'features.hooks'
local stopping = require 'features.stopping'

-- A client that stops many tasks first sets doomed_until on each of them (postpone_task.lua).
-- When the client then stops a parent, the child becomes STOPPED too, before the client has
-- called stop_task for the child. That call must still succeed, but only once. Returns true if
-- this is the first call for such a child.
local function confirm_doomed(w, id)
    local r = records.decode(redis.call('HGET', w.base .. keys.STATE, id) or '')
    if r.status ~= 'STOPPED' or not r.doomed_until then
        return false
    end
    r.doomed_until = nil
    moves.save(w, id, r)
    return true
end

return function(KEYS, ARGV)
    local base, id = KEYS[1], ARGV[3]
    local now, now_us = protocol.enter(ARGV, base)
    local r, task, refusal = reads.live_task(base, id)
    local w, is_running = hooks.writer(base, 'stop_task'), false
    if r then
        is_running = stopping.stop(w, id, r, task, now)
    elseif not confirm_doomed(w, id) then
        return refusal
    end
    writer.flush(w, now)
    return {num(now_us), is_running and 'STOPPING' or 'STOPPED'}
end
