-- stop_run: stops the run of a schedule that is under way, but not the schedule. The worker ends
-- the run, which is not retried, and the next run follows as planned. A task that is no schedule
-- has no next run, and ends as with stop_task.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: allow-oom
-- Arguments: <id>
--   ARGV[3] id  The id of a task.
-- Reply: <now_us> OK
-- Refuses: NOTFOUND, STATE
-- end generated: call
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local writer = require 'base.writer'
local recent = require 'task.recent'
local hooks = require 'features.hooks'
local stopping = require 'features.stopping'

return function(KEYS, ARGV)
    local base, id = KEYS[1], ARGV[3]
    local now, now_us = protocol.enter(ARGV, base)
    local r, task, refusal = reads.live_task(base, id)
    if refusal then
        return refusal
    elseif r.status ~= 'RUNNING' then
        return redis.error_reply('STATE no run is under way: it is ' .. r.status)
    end
    local w = hooks.writer(base, 'stop_run')
    stopping.stop(w, id, r, task, now, recent.is_schedule(r))
    writer.flush(w, now)
    return {num(now_us), 'OK'}
end
