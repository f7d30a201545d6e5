-- run_now: makes a QUEUED task due now. The task still waits for its limits. It is no error if
-- the task is due already.
--
-- If the task has a cronline or prevent_drift, this run is an extra one, and the times of the
-- later runs do not move. For any other task, a start_time in the future is changed to now.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: allow-oom
-- Arguments: <id>
--   ARGV[3] id  The id of a task.
-- Reply: <now_us> QUEUED
-- Refuses: NOTFOUND, STATE
-- end generated: call
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local writer = require 'base.writer'
local put = require('base.writer').put
local moves = require 'task.moves'
local placement = require 'task.placement'
local hooks = require 'features.hooks'

return function(KEYS, ARGV)
    local base, id = KEYS[1], ARGV[3]
    local now, now_us = protocol.enter(ARGV, base)
    local r, task, refusal = reads.live_task(base, id)
    if refusal then
        return refusal
    elseif r.status ~= 'QUEUED' then
        return redis.error_reply('STATE it is ' .. r.status)
    elseif r.disabled then
        return redis.error_reply('STATE it is disabled: enable it first')
    elseif r.open_parents then
        return redis.error_reply('STATE it waits for tasks it depends on')
    end
    local w = hooks.writer(base, 'run_now')
    if r.next > now then
        local start_time = tonumber(r.start_time or r.next)
        if start_time > now and not r.prevent_drift and not r.has_cronline then
            start_time = now
        end
        r.start_time, r.slot = num(start_time), r.slot and num(now)
        put(w, 'ZREM', (placement.set_of(base, r, task)), id)
        moves.requeue(w, id, r, now, task, now_us % 1000)
    end
    writer.flush(w, now)
    return {num(now_us), 'QUEUED'}
end
