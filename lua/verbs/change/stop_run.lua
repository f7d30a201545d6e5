-- stop_run: stops the run of a schedule that is under way, but not the schedule. The worker ends
-- the run, which is not retried, and the next run follows as planned. A task that is no schedule
-- has no next run, and ends as with stop_task.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: allow-oom
-- Arguments: <id> [<mark>]
--   ARGV[3] id    The id of a task.
--   ARGV[4] mark  A random number, which is the same for all calls of one bulk change. Such a
--                 change may meet a repeating task again after its next run has begun or ended.
--                 The mark keeps it from changing the task twice.
-- Reply: <now_us> <verdict:OK|AGAIN>
--   verdict  AGAIN means that a call with this mark has changed the task already, and that this
--            call has done nothing.
-- Refuses: INVALID, NOTFOUND, STATE
-- end generated: call
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local records = require 'base.records'
local writer = require 'base.writer'
local recent = require 'task.recent'
local hooks = require 'features.hooks'
local stopping = require 'features.ending.stopping'

return function(KEYS, ARGV)
    local base, id, mark = KEYS[1], ARGV[3], ARGV[4]
    local now, now_us = protocol.enter(ARGV, base)
    if mark and not records.is_mark(mark) then
        return redis.error_reply('INVALID a mark is a number of up to 15 digits')
    end
    local r, task, refusal = reads.live_task(base, id, mark)
    if refusal then
        return refusal
    elseif mark and r.action_mark == mark then
        return {num(now_us), 'AGAIN'}
    elseif r.status == 'QUEUED' and r.awaits and recent.is_schedule(r) then
        return redis.error_reply('STATE its run waits between two steps: to end that run, stop the '
            .. 'schedule and resume it')
    elseif r.status ~= 'RUNNING' then
        return redis.error_reply('STATE no run is under way: it is ' .. r.status)
    end
    local w = hooks.writer(base, 'stop_run')
    r.action_mark = mark or r.action_mark
    stopping.stop(w, id, r, task, now, recent.is_schedule(r))
    writer.flush(w, now)
    return {num(now_us), 'OK'}
end
