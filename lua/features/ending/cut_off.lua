-- What follows a run that was cut off, if its task has max_crashes=1. Such a run is never
-- repeated. It counts as a failure without a retry, so the task is FAILED, or a schedule with
-- on_failure=next goes on with its next run.
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local moves = require 'task.moves'
local recent = require 'task.recent'
local series = require 'task.series'
local archive_rounds = require 'features.retention.archive_rounds'
local events = require 'features.observing.events'
local measures = require 'features.observing.measures'
local stopping = require 'features.ending.stopping'

local cut_off = {}

-- Returns true if the run of this RUNNING task must not be repeated. A run that its worker only has
-- to skip (features/ending/stopping.lua) does no work, and a task that was replaced is a new one.
function cut_off.is_final(r)
    return r.max_crashes == '1' and not r.stopping and not r.renew_at
        and r.dropped_due ~= num(r.next)
end

-- Returns true if the schedule has a next run.
function cut_off.goes_on(r, now)
    return r.continue_after_failure and not r.undos and recent.is_schedule(r)
        and (r.has_cronline and now or series.next_run(r, now)) <= tonumber(r.stop_time or math.huge)
end

-- Gives up the run of a task that has left its set. `outcome` says why.
function cut_off.give_up(w, id, r, task, now, outcome)
    r.token = '-'
    if recent.is_schedule(r) then
        recent.end_round(r, 'FAILED')
        archive_rounds.add(w, id, r, now, outcome)
    end
    if not cut_off.goes_on(r, now) then
        moves.finish(w, id, r, 'FAILED', now, outcome)
        return
    end
    r.times_failed = num(tonumber(r.times_failed or 0) + 1)
    r.earlier_failures, r.free_failures, r.times_held = r.times_failed, nil, nil
    r.suspect_losses, r.losses, r.blameless_losses = nil, nil, nil
    r.given_up_fence = r.fence
    events.tell_failed(w, id, r, 'FAILED')
    local fn = payloads.function_of(task)
    r.settled_as = 'FAILED'
    measures.tally_requeued(w, r, fn ~= '*' and fn or measures.OTHER)
    -- The worker that skips the dropped run reports the first match after its time.
    local after = series.runs_each_match(r) and tonumber(r.planned or r.next)
        or math.max(now, r.next)
    local due = after
    if r.has_cronline and not r.moved_due then
        r.dropped_due = num(after)
    else
        due = series.next_run(r, now)
    end
    r.planned, r.continued_since = false, nil
    stopping.leave_run(w, id, r, now, due)
end

return cut_off
