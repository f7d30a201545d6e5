-- run_now: makes a QUEUED task due now. The task still waits for its limits. It is no error if
-- the task is due already.
--
-- If the task has a cronline or prevent_drift, this run is an extra one, and the times of the
-- later runs do not move. For any other task, a start_time in the future is changed to now. A
-- workflow ends the sleep or the wait for a signal at which it stands.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: allow-oom
-- Arguments: <id> [<mark>]
--   ARGV[3] id    The id of a task.
--   ARGV[4] mark  A random number, which is the same for all calls of one bulk change. Such a
--                 change may meet a repeating task again after its next run has begun or ended.
--                 The mark keeps it from changing the task twice.
-- Reply: <now_us> <verdict:QUEUED|AGAIN>
--   verdict  AGAIN means that a call with this mark has changed the task already, and that this
--            call has done nothing.
-- Refuses: INVALID, NOTFOUND, STATE
-- end generated: call
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local queued = require 'base.queued'
local reads = require 'base.reads'
local records = require 'base.records'
local writer = require 'base.writer'
local put = require('base.writer').put
local moves = require 'task.moves'
local placement = require 'task.placement'
local hooks = require 'features.hooks'
local workflows = require 'features.workflows.workflows'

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
    elseif r.status ~= 'QUEUED' then
        return redis.error_reply('STATE it is ' .. r.status)
    elseif r.disabled then
        return redis.error_reply('STATE it is disabled: enable it first')
    elseif r.joins then
        return redis.error_reply('STATE it waits for its children')
    elseif r.open_parents then
        return redis.error_reply('STATE it waits for tasks it depends on')
    end
    local w = hooks.writer(base, 'run_now')
    r.action_mark = mark or r.action_mark
    if r.next > now then
        workflows.end_wait(w, id, r, now)
        local start_time = tonumber(r.start_time or r.next)
        if start_time > now and not r.prevent_drift and not r.has_cronline then
            if r.fence ~= '0' then -- The clock has gone back. The keys of steps must not change.
                queued.keep(id, r)
            end
            start_time = now
        end
        r.start_time, r.slot = num(start_time), r.slot and num(now)
        put(w, 'ZREM', (placement.set_of(base, r, task)), id)
        moves.requeue(w, id, r, now, task, now_us % 1000)
    elseif mark or r.dropped_due then
        r.dropped_due = nil -- Otherwise the run would be skipped (features/ending/stopping.lua).
        moves.save(w, id, r)
    end
    writer.flush(w, now)
    return {num(now_us), 'QUEUED'}
end
