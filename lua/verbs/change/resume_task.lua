-- resume_task: queues a STOPPED schedule for its next planned run. Unlike requeue_task, it causes
-- no extra run. Only a worker knows when a cronline matches next. So if the record has no such
-- time, the task is due at once with dropped_due, and its worker skips that run
-- (features/ending/stopping.lua).
--
-- begin generated: call
-- FLAGS: allow-oom
-- Arguments: <id> [<mark>]
--   ARGV[3] id    The id of a task.
--   ARGV[4] mark  A random number, by which the verb recognizes a repeated call, even if the task
--                 has ended since.
-- Reply: <now_us> <verdict:OK|AGAIN>
--   verdict  AGAIN means that a call with this mark has succeeded already, and that this call has
--            done nothing.
-- Refuses: INVALID, NOTFOUND, STATE
-- end generated: call
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local records = require 'base.records'
local writer = require 'base.writer'
local moves = require 'task.moves'
local phases = require 'task.phases'
local recent = require 'task.recent'
local series = require 'task.series'
local batches = require 'features.links.batches'
local dependencies = require 'features.links.dependencies'
local hooks = require 'features.hooks'
local steps = require 'features.workflows.steps'

local function refusal_of(r, task, now)
    if phases.is_stopping(r) and not r.stops_run then
        return 'STATE it is still stopping: try again when its run has ended'
    elseif r.status ~= 'STOPPED' then
        return 'STATE it is ' .. r.status
    elseif not recent.is_schedule(r) then
        return 'STATE it is no schedule: requeue it instead'
    elseif r.parents or r.batch or r.unique or r.caller or batches.awaited_by(task) then
        return 'STATE it has parents, a batch, a caller or a unique key: requeue it instead'
    elseif tonumber(r.stop_time or now) < now then
        return 'STATE its stop_time has passed'
    end
end

-- Returns when the next run is due, or nil if a worker has to find that out.
local function next_due(r, now)
    local is_between_runs = r.times_failed == r.earlier_failures and not r.awaits
    if r.next > now and is_between_runs then
        return r.next
    elseif not r.has_cronline then
        return math.max(now, series.next_run(r, now), tonumber(r.start_time or 0))
    end
end

return function(KEYS, ARGV)
    local base, id, mark = KEYS[1], ARGV[3], ARGV[4]
    local now, now_us = protocol.enter(ARGV, base)
    if mark and not records.is_mark(mark) then
        return redis.error_reply('INVALID a mark is a number of up to 15 digits')
    end
    local r, task = reads.look_up(base, id)
    if r and mark and r.action_mark == mark then
        return {num(now_us), 'AGAIN'}
    end
    local refusal = not r and 'NOTFOUND no such task' or refusal_of(r, task, now)
    if refusal then
        return redis.error_reply(refusal)
    end
    local w, due = hooks.writer(base, 'resume_task'), next_due(r, now)
    series.reopen(w, id, r)
    steps.drop(w, id, r)
    r.action_mark = mark or r.action_mark
    r.doomed_until, r.is_waived, r.late, r.dropped_due = nil, nil, nil, not due and num(now) or nil
    moves.requeue(w, id, r, due or now, task)
    if r.has_children then
        dependencies.end_life(w, id, 'STOPPED', now, now_us)
    end
    writer.flush(w, now)
    return {num(now_us), 'OK'}
end
