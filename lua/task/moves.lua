-- The state changes of one task, called moves, from which the verbs are built. leave() takes a
-- task out of its set. Then requeue() or finish() changes the task's record and puts the task
-- into its next set.
--
-- This module calls no feature directly. It calls w.hooks, and features/hooks.lua says what
-- each feature does in each hook.
local bounds = require 'base.bounds'
local keys = require 'base.keys'
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local queued = require 'base.queued'
local records = require 'base.records'
local turns = require 'base.turns'
local writer = require 'base.writer'
local failures = require 'task.failures'
local outcomes = require 'task.outcomes'
local placement = require 'task.placement'
local retention = require 'task.retention'

local put = writer.put

local RUNS_KEPT = 20 -- how many earlier runs the history of a task keeps

local moves = {}

-- Writes the record of a task.
function moves.save(w, id, r)
    w.hooks.on_save(w, id, r)
    put(w, 'HSET', w.base .. keys.STATE, id, records.encode(r))
end

-- Takes a task out of its current set. Call this before you change the record, because the
-- record says which set that is.
function moves.leave(w, id, r, task)
    local key, kind = placement.set_of(w.base, r, task)
    put(w, kind .. 'REM', key, id)
    failures.unindex(w, id, r)
    if (r.stop_time or r.call_deadline) and (r.status == 'QUEUED' or r.status == 'ASSIGNED') then
        put(w, 'ZREM', w.base .. keys.EXPIRY, id)
    end
    if r.times_failed and r.status == 'QUEUED' then
        put(w, 'ZREM', w.base .. keys.RETRIES, id)
    end
end

-- Arranges that a worker wakes when the QUEUED task is due. Does nothing if the task is
-- disabled, waits for its parents or limits, or is the copy of a broadcast.
function moves.wake_for(w, r, task)
    if r.disabled or r.open_parents or r.copy_of
        or r.limits and not r.slot and not r.parked then
        return
    end
    writer.wake(w, r.next, r.parked and payloads.asked_as(r, task)
                or r.suspect_losses and not r.broadcast and placement.SUSPECTS)
end

-- Deletes a task that has left its set, with all that it owns (schema/keys.toml). `record` is a
-- false value if the task has none.
function moves.erase(w, id, record)
    local base, r = w.base, record or {}
    -- begin generated: deletion
    put(w, 'HDEL', base .. keys.TASK, id)
    put(w, 'HDEL', base .. keys.STATE, id)
    put(w, 'HDEL', base .. keys.RUN, id)
    put(w, 'UNLINK', base .. keys.RUN_OF .. id)
    if r.has_state or r.signals_sent or r.named_sent then
        put(w, 'UNLINK', base .. keys.STEP_OF .. id)
    end
    if r.step_count then
        put(w, 'UNLINK', base .. keys.JOURNAL_OF .. id)
    end
    if r.has_taken then
        put(w, 'UNLINK', base .. keys.TAKEN_OF .. id)
    end
    if r.blocks then
        put(w, 'UNLINK', base .. keys.DELETED_OF .. id)
    end
    if r.emitted then
        put(w, 'UNLINK', base .. keys.STREAM_OF .. id)
    end
    if r.result_bytes then
        put(w, 'UNLINK', base .. keys.RESULT_OF .. id)
    end
    if r.values_bytes then
        put(w, 'UNLINK', base .. keys.VALUES_OF .. id)
    end
    if r.open_parents then
        put(w, 'UNLINK', base .. keys.PARENTS_OF .. id)
    end
    if r.has_children then
        put(w, 'UNLINK', base .. keys.CHILDREN_OF .. id)
    end
    if r.pending then
        put(w, 'HDEL', base .. keys.PENDING, id)
    end
    if r.lacked_patch then
        put(w, 'ZREM', base .. keys.PATCH_WAITS, id)
    end
    if r.undo_lacks then
        put(w, 'ZREM', base .. keys.LACKING, id)
    end
    if r.undos then
        put(w, 'HDEL', base .. keys.UNDOERS, id)
    end
    -- end generated: deletion
    if record then
        failures.unindex(w, id, r)
        w.hooks.on_erase(w, id, r)
    end
end

-- Deletes the output that a run has sent while it was going on.
function moves.forget_output(w, id, r)
    if r.has_live_output or r.keeps_progress then
        put(w, 'HDEL', w.base .. keys.RUN, id)
        r.has_live_output, r.keeps_progress, r.run_waits, r.open_step = nil, nil, nil, nil
    end
end

local function may_have_progress(w, id)
    local output = redis.call('HGET', w.base .. keys.RUN, id) or ''
    return payloads.seal_of(output) or string.find(output, '"progress":', 1, true)
end

-- The last progress of a workflow stays between its runs, because a replay does not report it again.
-- With r.run_waits, the progress is only the worker's note on that wait, unless one was kept.
local function keep_or_forget_output(w, id, r)
    if (r.step_count or r.is_starting_over)
        and (r.keeps_progress or not r.run_waits and may_have_progress(w, id)) then
        r.has_live_output, r.keeps_progress, r.run_waits, r.open_step = nil, '1', nil, nil
    else
        moves.forget_output(w, id, r)
    end
end

-- Withdraws the order that the worker stop the task, because the run is over.
local function end_stopping(w, id, r)
    if r.stopping then
        put(w, 'ZREM', w.base .. keys.STOPS_OF .. r.worker, id)
        r.stopping, r.lets_step_end = nil, nil
    end
end

-- Returns how many ms the task had from its start until its stop_time. If it is requeued after its
-- stop_time, it gets that time again, from the start of its first run.
local function time_allowed(id, r)
    local since = math.max(tonumber(r.start_time or 0),
                           tonumber(r.queued_time or queued.time_in_id(id) or 0))
    return math.max(tonumber(r.stop_time) - since, 0)
end

-- Updates keys.EXPIRY for a QUEUED or ASSIGNED workflow whose call_deadline may have changed.
function moves.follow_expiry(w, id, r)
    local at = records.expiry(r)
    if at then
        put(w, 'ZADD', w.base .. keys.EXPIRY, num(at), id)
        writer.wake(w, at + 1)
    else
        put(w, 'ZREM', w.base .. keys.EXPIRY, id)
    end
end

-- Makes a task QUEUED and due at `due`. `turn` orders it among the tasks that are due in the
-- same ms (base/turns.lua), and may be nil. The payload `task` may be nil unless the task is
-- parked (task/priorities.lua).
function moves.requeue(w, id, r, due, task, turn)
    end_stopping(w, id, r)
    -- A run of a schedule has to know for which time it was planned.
    -- A retry belongs to the same planned time as the run that failed, so remember that
    -- time in r.planned. If the task goes on to its next scheduled run instead, task/series.lua
    -- has already set r.planned to false, and nothing is remembered.
    if r.status == 'RUNNING' and (r.has_cronline or r.repeats) and r.planned == nil then
        r.planned = not r.renew_at and num(r.next)
    end
    if r.began_unscheduled and r.planned == false then
        r.began_unscheduled = nil
    end
    if r.late and r.status == 'RUNNING' and r.stop > 0 and not r.late_stop then -- It was reported.
        r.late_stop = num(r.start + time_allowed(id, r))
    end
    due, turn = w.hooks.on_requeue(w, id, r, due, task, turn)
    if r.has_live_output or r.keeps_progress then
        keep_or_forget_output(w, id, r)
    end
    r.status, r.next = 'QUEUED', due
    if not r.copy_of then -- The copy of a broadcast stays with its worker.
        r.worker = '-'
    end
    local key, level = placement.queued_set(w.base, r, task)
    put(w, 'ZADD', key, turns.score_of(placement.score_of(r), turn), id)
    if level then
        put(w, 'ZADD', w.base .. keys.LEVELS, r.priority or '0', level)
    end
    if r.call_deadline then
        moves.follow_expiry(w, id, r)
    elseif records.deadline(r) then
        put(w, 'ZADD', w.base .. keys.EXPIRY, num(records.deadline(r)), id)
    end
    if r.times_failed ~= r.earlier_failures then
        put(w, 'ZADD', w.base .. keys.RETRIES, num(due), id)
    end
    moves.save(w, id, r)
    moves.wake_for(w, r, task)
end

-- Adds a run to the task's history of earlier runs. `outcome` is the JSON that the worker has
-- reported. If the task is the copy of a broadcast, the run goes to the broadcast's history.
function moves.add_to_history(w, id, r, status, now, outcome)
    r.is_in_history = true
    if not r.discard_results then
        outcomes.note_entry(r)
        local entry = status .. ' ' .. r.fence .. ' ' .. r.worker .. ' ' .. num(r.start)
            .. ' ' .. num(now) .. ' ' .. (outcome or '')
        w.runs[#w.runs + 1] = {w.base .. keys.RUN_OF .. (r.copy_of or id), entry,
                               r.copy_of and bounds.COPIES_MAX or RUNS_KEPT}
    end
end

-- Ends a task with `status`. `outcome` is the JSON of its last run, if it has one.
-- `next_match` is the next time that its cronline matches, if a worker has reported one.
function moves.finish(w, id, r, status, now, outcome, next_match)
    end_stopping(w, id, r)
    if w.hooks.instead_of_end(w, id, r, status, now, outcome, next_match) then
        return
    end
    w.hooks.before_end(w, id, r, status)
    if status == 'EXPIRED' and r.runs_alone and r.times_failed == r.earlier_failures then
        outcome = '{"error":"its call of many tasks failed, perhaps because of another task, '
            .. 'and its stop_time passed before it could be tried alone"}'
    end
    if outcome and outcome ~= '' and not r.discard_results then
        put(w, 'HSET', w.base .. keys.RUN, id, outcome)
    else
        moves.forget_output(w, id, r)
    end
    r.status, r.stop = status, now
    if r.parked or r.zone_was_missing or r.has_live_output or r.keeps_progress or r.is_cut then
        r.parked, r.zone_was_missing, r.has_live_output, r.run_waits = nil, nil, nil, nil
        r.keeps_progress, r.open_step, r.is_cut = nil, nil, nil
    end
    moves.save(w, id, r)
    put(w, 'ZADD', w.base .. keys.FINISHED, num(retention.ordinary_score(r)), id)
    failures.index(w, id, r)
    w.counts[status] = (w.counts[status] or 0) + 1
    w.gone[id] = true
    w.hooks.after_end(w, id, r)
end

-- Takes a task from its worker and queues it again, which costs no attempt. If a user has
-- asked to stop the task, it ends as STOPPED instead.
function moves.give_back(w, id, r, now, task, turn)
    r.token = '-'
    if r.stopping then
        moves.finish(w, id, r, 'STOPPED', now, '{"error":"stopped"}')
    else
        moves.requeue(w, id, r, math.min(r.next, now), task, turn)
    end
end

return moves
