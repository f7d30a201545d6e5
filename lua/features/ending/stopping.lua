-- Stops tasks, for the verbs stop_task and stop_run.
--
-- A RUNNING task gets the field `stopping`, and its worker ends the run. If only that run is to be
-- stopped, the task also gets stops_run. It is then queued for its next run where it would have
-- become STOPPED.
--
-- The run of a workflow with undos is not cancelled, because a request under way could then land
-- after its undo. It gets lets_step_end, and leaves before its next step. A workflow may end only
-- some time after its stop: see features/workflows/undo.lua.
local keys = require 'base.keys'
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local reads = require 'base.reads'
local writer = require 'base.writer'
local put = require('base.writer').put
local moves = require 'task.moves'
local phases = require 'task.phases'
local recent = require 'task.recent'
local series = require 'task.series'
local archive_rounds = require 'features.retention.archive_rounds'
local events = require 'features.observing.events'
local signals = require 'features.workflows.signals'
local slot_return = require 'features.limits.slot_return'
local steps = require 'features.workflows.steps'
local undo = require 'features.workflows.undo'

local stopping = {}

-- Returns a true value if a stop lets the step of the RUNNING task end, and does not cancel its run.
function stopping.lets_step_end(r)
    return phases.owes_undos(r) and (r.lets_step_end or not r.stopping)
end

-- Marks a RUNNING task as stopping, and tells its worker. A broadcast has no worker of its own.
local function stop_running(w, id, r, task, now, only_run)
    local is_gentle = stopping.lets_step_end(r) and '1' or nil
    if r.stopping and is_gentle == r.lets_step_end
        and (only_run or not r.restart_at and not r.stops_run) then
        return
    end
    r.stopping, r.stops_run, r.lets_step_end = '1', only_run and '1' or nil, is_gentle
    r.restart_at = only_run and r.restart_at or nil
    moves.save(w, id, r)
    events.tell(w, id, r, payloads.function_of(task))
    if not r.broadcast and not is_gentle then
        put(w, 'ZADD', w.base .. keys.STOPS_OF .. r.worker, num(now), id)
        writer.signal(w, r.worker)
    end
end

-- Stops a task or the copy of a broadcast. Returns true if it has yet to end.
local function stop_one(w, id, r, task, now, only_run)
    local phase = phases.of(r)
    if phase == 'clearing' or phase == 'undoing' then
        undo.stop_again(w, id, r, only_run)
        return true
    elseif r.status == 'RUNNING' then
        stop_running(w, id, r, task, now, only_run)
        return true
    end
    moves.leave(w, id, r, task)
    r.token = '-'
    if not r.copy_of then
        r.worker = '-'
    end
    r.stops_run = nil
    moves.finish(w, id, r, 'STOPPED', now)
    return phases.is_ending(r)
end

-- Stops a task that has not ended, and all its copies. With `only_run`, a RUNNING task goes on with
-- its next run. Returns true if the task has still to end.
function stopping.stop(w, id, r, task, now, only_run)
    local is_running = false
    for i = 1, tonumber(r.copies or 0) do
        local copy_id = id .. '@' .. num(i)
        local copy, copy_task = reads.look_up(w.base, copy_id)
        is_running = copy and stop_one(w, copy_id, copy, copy_task, now) or is_running
    end
    return stop_one(w, id, r, task, now, only_run) or is_running
end

-- Drops what a schedule has of its unfinished run, and queues it for `due`.
function stopping.leave_run(w, id, r, now, due)
    steps.restart(w, id, r)
    signals.drop_unread(w, id, r)
    if r.limits then
        slot_return.free_slots(w, id, r)
    end
    r.stop = now
    moves.requeue(w, id, r, due)
end

-- Queues a task with stops_run for its next run. Only a worker knows when a cronline matches next.
-- If none has reported that, as when the worker was lost, the task is due at once with dropped_due,
-- and the worker that gets it skips the run. The copies of a broadcast are all skipped.
-- Returns false if the task ends with another `status` than STOPPED, as after its last run.
function stopping.go_on(w, id, r, status, now, outcome, next_match)
    r.stops_run = nil
    if status ~= 'STOPPED' then
        r.continued_since = nil
        return false
    elseif not r.is_in_history and not r.broadcast then
        moves.add_to_history(w, id, r, 'STOPPED', now, outcome)
    end
    local due = now
    if next_match or r.moved_due or not r.has_cronline then
        if not r.ended_round then -- No worker has reported the run.
            recent.end_round(r, status)
            archive_rounds.add(w, id, r, now, outcome)
        end
        due = series.next_run(r, now, next_match)
        r.times_failed, r.planned, r.free_failures = r.earlier_failures, false, nil
    else
        r.dropped_due = num(now)
    end
    stopping.leave_run(w, id, r, now, due)
    return true
end

return stopping
