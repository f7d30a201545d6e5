-- Decides what follows when a run has ended: a retry, an end state, or the next run of the
-- task's series. A series is all the runs of a task that repeats.
--
-- r.times_failed counts the failures since the last success. If a series goes on after a run
-- has used up its retries, that count is copied to r.earlier_failures. So the difference of the
-- two is how often the current run has failed.
local ASKED_RETRIES_MAX = require('base.bounds').ASKED_RETRIES_MAX
local keys = require 'base.keys'
local HOUR = require('base.numbers').HOUR
local num = require('base.numbers').num
local put = require('base.writer').put
local failures = require 'task.failures'
local moves = require 'task.moves'
local recent = require 'task.recent'

local PERIOD = 60000 -- the default period, in ms
local LOST_MAX = 3   -- the default of max_crashes

local series = {}

series.PERIOD = PERIOD

-- Returns true if the task has the option missed=all.
function series.runs_each_match(r)
    return r.missed == '1'
end

-- Returns when the next run of the series is due. Lua in Redis knows no time zones, so the
-- worker works out the next match of a cronline, and reports it as `next_match`.
function series.next_run(r, now, next_match)
    local period = tonumber(r.period or PERIOD)
    if r.moved_due then
        -- With missed=all, a match of the old cronline that is due already still gets its run.
        local is_owed = next_match and series.runs_each_match(r) and next_match <= now
            and next_match >= tonumber(r.start_time)
        return math.min(tonumber(r.moved_due), is_owed and next_match or math.huge)
    elseif r.has_cronline and next_match then
        return next_match
    elseif r.prevent_drift then
        local start_time = tonumber(r.start_time)
        if start_time > now then
            return start_time -- run_now has made the task run before its start_time.
        elseif period == 0 then
            return now
        end
        return start_time + period * (math.floor((now - start_time) / period) + 1)
    end
    local start = math.min(r.start, now) -- The clock may have gone back.
    -- The period of a workflow counts from before its first pause.
    local first = r.step_count and tonumber(r.continued_since) or start
    return math.max(math.min(first, start) + period, start)
end

-- Returns when to retry a run that has failed `tries` times. The pause begins at retry_delay, and
-- grows by the factor retry_backoff up to retry_max_delay. If retry_max_delay is lower than
-- retry_delay, the pause is retry_delay. The table `own` has the values that a step sets for itself.
function series.next_try(r, now, tries, own)
    local first = tonumber(own.retry_delay or r.retry_delay or r.period or PERIOD)
    local factor, delay = tonumber(own.retry_backoff or r.retry_backoff or 1), first
    if factor > 1 then
        -- Multiply the pause by 0.75 to 1.25, so that tasks that failed together are not retried
        -- together. Scripts have no random numbers, so the last digits of the fence serve as one.
        delay = delay * factor ^ math.min(tries - 1, 200)
            * (0.75 + tonumber(string.sub(r.fence, -3)) / 2000)
    end
    local longest = math.max(first, tonumber(own.retry_max_delay or r.retry_max_delay or HOUR))
    return math.floor(now + math.min(delay, longest))
end

-- Forgets all failures and losses, after a success or when the task starts over. `status` is how
-- the last run or the task has ended. A schedule that is failing stays so until a run succeeds.
function series.reset_failures(r, status)
    if r.was_failing or r.earlier_failures or status == 'FAILED' or status == 'TIMEOUT' then
        r.was_failing = status ~= 'COMPLETED' and recent.is_schedule(r) and '1' or nil
        r.failed_trials = nil
    end
    -- Test the fields before clearing them. That saves time, because Lua may grow a table even to
    -- store nil in a field that the table does not have.
    if r.times_failed or r.earlier_failures or r.free_failures or r.suspect_losses or r.losses
        or r.blameless_losses or r.runs_alone or r.runs_unshared or r.key_was_missing then
        r.times_failed, r.earlier_failures, r.free_failures = nil, nil, nil
        r.suspect_losses, r.losses, r.blameless_losses = nil, nil, nil
        r.runs_alone, r.runs_unshared, r.key_was_missing = nil, nil, nil
    end
    if r.times_held then
        r.times_held = nil
    end
    if r.was_cut_off then
        r.was_cut_off = nil
    end
    r.planned = false
end

-- Forgets the failures and losses of the current run of the series, because the task has finished
-- a step. So each step has all the retries.
function series.note_progress(r)
    if r.times_held then
        r.times_held = nil
    end
    if r.times_failed or r.free_failures or r.suspect_losses or r.losses or r.was_cut_off then
        r.times_failed, r.free_failures, r.was_cut_off = r.earlier_failures, nil, nil
        r.suspect_losses, r.losses, r.blameless_losses = nil, nil, nil
    end
end

-- Returns how often the current run of the series has failed. A step that ends begins a new count.
function series.failures(r)
    return tonumber(r.times_failed or 0) - tonumber(r.earlier_failures or 0)
end

-- Returns true if the task is tried again when its current run fails. `is_asked` says that
-- the run asks for a retry.
function series.has_retry(r, is_asked)
    local retry = tonumber(r.retry_failed or is_asked and ASKED_RETRIES_MAX or 0)
    return retry == -1 or series.failures(r) < retry
end

-- Prepares an ended task to be queued again, and moves its last run to its history. If the task
-- has failed or expired without a run, the history gets an entry with the fence 0.
function series.reopen(w, id, r)
    local last = redis.call('HGET', w.base .. keys.RUN, id)
    local entry = redis.call('LINDEX', w.base .. keys.RUN_OF .. id, 0)
    if r.start > 0 and r.token ~= '-' and r.status ~= 'EXPIRED' and not r.broadcast
        and (not entry or string.match(entry, '^%u+ (%d+)') ~= r.fence) then
        moves.add_to_history(w, id, r, r.status, r.stop, last)
    elseif r.worker == '-' and not r.broadcast
        and (r.status == 'FAILED' or r.status == 'EXPIRED') then
        local no_run = {fence = '0', worker = '-', start = 0, discard_results = r.discard_results}
        moves.add_to_history(w, id, no_run, r.status, r.stop, last)
    end
    if last then
        put(w, 'HDEL', w.base .. keys.RUN, id)
    end
    put(w, 'ZREM', w.base .. keys.FINISHED, id)
    failures.unindex(w, id, r)
    series.reset_failures(r, r.status)
    r.token, r.woke, r.late_stop = '-', nil, nil
end

local function judge_success(r, now, next_match)
    r.times_run = num(tonumber(r.times_run or 0) + 1)
    series.reset_failures(r, 'COMPLETED')
    local due, repeats = series.next_run(r, now, next_match), tonumber(r.repeats or 1)
    if repeats ~= 0 and tonumber(r.times_run) >= repeats then
        -- If the record has no start_time, clients show r.next as the task's start time. So
        -- r.next must not change in such a record.
        r.next = r.start_time and due or r.next
        return 'COMPLETED'
    elseif r.stopping then
        return 'STOPPED'
    elseif r.stop_time and due > tonumber(r.stop_time) then
        r.next = due
        return 'EXPIRED'
    end
    return nil, due
end

local function judge_failure(r, status, now, next_match, advice)
    local wait = tonumber(string.sub(advice or '', 2))
    local has_retry = series.has_retry(r, wait)
    r.times_failed = num(tonumber(r.times_failed or 0) + 1)
    if r.retry_at or has_retry and advice ~= '!never' then
        return nil, r.retry_at and math.max(tonumber(r.retry_at), now) or wait and now + wait
            or series.next_try(r, now, series.failures(r), r)
    end
    -- No retry is left. With on_failure=next, the series goes on with its next run. For a task
    -- with a cronline, that needs the next matching time, which only a worker can work out. That
    -- time is missing if no worker has run the task, as can happen to a broadcast.
    local due = r.continue_after_failure and not r.undos
        and (next_match or r.moved_due or not r.has_cronline)
        and series.next_run(r, now, next_match)
    if due and due <= tonumber(r.stop_time or due) then
        r.earlier_failures, r.planned, r.free_failures = r.times_failed, false, nil
        r.times_held = nil
        return nil, due
    end
    return status
end

local function judge_run(r, status, now, next_match, advice)
    if r.renew_at and not r.stopping and (status ~= 'STOPPED' or advice == '!missed') then
        -- The task was replaced during this run, so the run does not count for the new one.
        series.reset_failures(r, status)
        r.times_run = nil
        return nil, now
    elseif status == 'COMPLETED' then
        return judge_success(r, now, next_match)
    elseif advice == '!missed' and not r.stopping and not r.copy_of then
        r.next, r.planned = series.next_run(r, now, next_match), false
        r.times_failed, r.free_failures = r.earlier_failures, nil
        return r.next > tonumber(r.stop_time or r.next) and 'EXPIRED' or nil, r.next
    elseif status == 'STOPPED' or r.stopping then
        return 'STOPPED'
    end
    return judge_failure(r, status, now, next_match, advice)
end

-- Counts a run that has ended with `status`. Returns the task's end state, or nil and the
-- time when the task runs again. `advice` comes from the worker, and may be:
--   !MS      retry after so many ms, if a retry is left
--   !never   do not retry this run
--   !missed  with STOPPED: the worker has skipped a run of a cronline that was too late, or
--            that has dropped_due (features/ending/stopping.lua)
--   !skipped the same for a run that had nothing to do, so that the schedule is in no trouble
function series.judge(r, status, now, next_match, advice)
    local is_skipped = advice == '!skipped'
    if not (is_skipped or r.repeats or r.has_cronline) then
        return judge_run(r, status, now, next_match, advice)
    end
    if is_skipped then
        series.reset_failures(r, 'COMPLETED')
        advice = '!missed'
    end
    -- The skip that follows resume_task stands for no planned run.
    local is_no_run = advice == '!missed' and r.dropped_due == num(r.next) and not r.planned
    local planned = r.planned or r.next
    local ended, due = judge_run(r, status, now, next_match, advice)
    if (r.repeats or r.has_cronline) and recent.is_schedule(r) then
        local has_failed = status == 'FAILED' or status == 'TIMEOUT'
        local is_retried = has_failed and not ended and r.times_failed ~= r.earlier_failures
        if not is_no_run then
            recent.note(r, status, now, is_retried)
        end
        if not is_no_run and not is_retried then
            recent.end_round(r, status, planned)
        end
        r.settled_as = not is_retried and status -- see measures.tally_requeued
        r.dropped_due = nil
        -- In the history, the skip would hide the error of the run before it.
        r.leaves_no_history = is_no_run and r.times_failed
        if is_skipped then
            r.owed_since = nil
        end
    end
    return ended, due
end

-- Counts a run that was lost with its worker. Returns true if the task has now been lost
-- too often, and has to fail. `blame` says how the worker ended:
--   'crash'  it was seen to crash
--   'maybe'  the task may have been the cause
--   false    nothing points to the task
--
-- A suspect (task/placement.lua) is a task that may have killed a worker. Most lost tasks are
-- innocent, so a task becomes a suspect only after a 'crash', or after its second *doubtful*
-- loss. Each 'maybe' is a doubtful loss. Every ten losses without blame also count as one
-- doubtful loss, because a task may run for a long time before it kills its worker.
function series.lose_run(r, blame, now)
    if recent.is_schedule(r) then
        recent.note(r, 'LOST', now)
    end
    local n = tonumber(r.suspect_losses or r.losses or 0) + 1
    local blameless = tonumber(r.blameless_losses or 0) + (blame and 0 or 1)
    local doubtful = n - blameless + math.floor(blameless / 10)
    r.blameless_losses = blameless > 0 and num(blameless) or nil
    if r.suspect_losses or doubtful > 1 or blame == 'crash' then
        r.suspect_losses, r.losses = num(n), nil
    else
        r.losses = num(n)
    end
    local most = tonumber(r.max_crashes or LOST_MAX)
    return not r.stopping and most >= 0 and (r.max_crashes and n or doubtful) >= most
end

-- Returns how often the task was lost, in words for an error message.
function series.times_lost(r)
    local n = r.suspect_losses or r.losses
    return n .. (n == '1' and ' time' or ' times')
end

-- Returns when a run has begun that the worker reports as `late` ms behind its recorded `start`.
function series.real_start(start, late, now)
    return math.max(start, math.min(start + late, now))
end

return series
