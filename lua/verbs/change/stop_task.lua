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
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local writer = require 'base.writer'
local hooks = require 'features.hooks'
local stopping = require 'features.ending.stopping'

return function(KEYS, ARGV)
    local base, id = KEYS[1], ARGV[3]
    local now, now_us = protocol.enter(ARGV, base)
    local r, task, refusal = reads.live_task(base, id)
    if refusal then
        return refusal
    end
    local w = hooks.writer(base, 'stop_task')
    local is_running = stopping.stop(w, id, r, task, now)
    writer.flush(w, now)
    return {num(now_us), is_running and 'STOPPING' or 'STOPPED'}
end
