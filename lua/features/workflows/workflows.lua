-- The life of a workflow, which is a task whose function uses named steps. The verbs in
-- verbs/workflows/ store the steps in its journal (features/workflows/journal.lua). Every run
-- replays them.
--
-- A step that has to wait tells the run WAITING, and notes its wait in the record. The run then
-- *pauses*: it ends as CONTINUED, and the task is QUEUED like any task between two steps
-- (features/workflows/steps.lua). A workflow that is woken too early loses nothing, because its
-- step tells it WAITING again.
--
-- A step that has failed waits for its retry in the same way, and the other branches go on. The run
-- in which it has failed is reported as a failure, and still pauses for the other waits.
--
-- Fields of a record:
--   waits_at     the index of the step that waits. If several do, a wait for a signal counts
--                first, then the sleep that ends first, and then a call
--   has_branches several steps wait. None of them may hold up the branch of another. If one waits
--                for a signal, every signal with a name wakes the workflow
--   listens      the workflow has called tasks, but it stands at a sleep or a wait for a signal. So
--                it does not depend on those tasks, and the end of any of them wakes it
--   has_paused   only during the report of a pause. It is not stored
--   is_starting_over  the same for the report of a run that starts over
--   wait_until   during a run, and while it listens: the earliest time at which one of those waits
--                ends
--   retry_at     the earliest time at which a step is to be tried again. The task is then due,
--                whatever its own count of failures says
--   hurried      the fence of a run. The steps that have failed up to that run are due at once
--   failed_step  the index of the step that is due at retry_at. Without one, that of the step that
--                has failed last, unless a step was added since
--   must_replay  see verbs/workflows/fail_step.lua
--   is_waking    the next run goes on from an earlier one, so the rates of limits ignore it
--
-- A step that begins after a failure may undo the work, so a requeue has to keep that failure. Such
-- a step ends a *round*. A requeue opens the FAILED steps of the current round again.
--   round           the number of the current round
--   requeued_round  the round of the last requeue
--   open_failure    the lowest index of a FAILED step in the current round
--   kept_failure    the same for the round before
local bounds = require 'base.bounds'
local keys = require 'base.keys'
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local phases = require 'task.phases'
local callers = require 'features.workflows.callers'
local clearing = require 'features.workflows.clearing'
local declared = require 'features.schedules.declared'
local dependencies = require 'features.links.dependencies'
local journal = require 'features.workflows.journal'
local open_calls = require 'features.workflows.open_calls'
local patch_waits = require 'features.workflows.patch_waits'
local signals = require 'features.workflows.signals'
local slot_return = require 'features.limits.slot_return'
local step_waits = require 'features.limits.step_waits'
local steps = require 'features.workflows.steps'

local workflows = {}

-- A workflow whose wait has no deadline is due after so many ms, which are ten years.
workflows.NO_DEADLINE_MS = 315576000000

local RANK = {call = 1, sleep = 2, signal = 3}

-- Notes that the current run has to wait at `step` until the time `due`. For a call, `due` is nil,
-- or 0 if one of its tasks has ended.
function workflows.note_wait(w, id, r, step, due)
    local is_first = due and due < tonumber(r.wait_until or math.huge)
    local other = journal.at(w.base, id, r, r.waits_at)
    if not other or RANK[step.kind] > RANK[other.kind]
        or is_first and step.kind == 'sleep' and other.kind == 'sleep' then
        r.waits_at = step.index
    end
    r.has_branches = other and other.index ~= step.index and '1' or r.has_branches
    r.wait_until = is_first and num(due) or r.wait_until
end

-- Notes that the current run has to wait for the retry of `step`.
function workflows.note_retry(r, step, now)
    local due = math.max(journal.retry_time(r, step, now), now)
    if due < tonumber(r.retry_at or math.huge) then
        r.retry_at, r.failed_step = num(due), step.index
    end
end

-- Ends the workflow's dependency on its called tasks. They still tell it of their ends.
local function listen(w, id, r, due)
    journal.unjoin(w, id, r)
    r.listens, r.wait_until = '1', num(due)
    if r.limits then -- The called tasks may need them.
        slot_return.free_slots(w, id, r)
    end
end

-- Begins the waits of the stored steps. Returns when the first of them ends, or `idle` if none does.
local function begin_waits(w, id, r, now, idle)
    local step, retry_at = journal.at(w.base, id, r, r.waits_at), tonumber(r.retry_at)
    local due = math.min(tonumber(r.wait_until or retry_at or idle), retry_at or math.huge)
    local is_call, has_news = not step or step.kind == 'call', r.wait_until
    r.awaits, r.wait_until, r.has_paused = steps.TIME, nil, true
    r.is_waking = due ~= retry_at and r.limits and '1' or nil
    if r.joins and not w.posted then
        -- await_children may have posted links to other parts. Have the worker deliver them now.
        w.posted = redis.call('EXISTS', w.base .. keys.MESSAGES) == 1
    end
    if r.joins and (retry_at or r.wanted or not is_call or has_news and dependencies.wakes_early(r)) then
        listen(w, id, r, due)
    end
    if not step or step.kind ~= 'signal' then
        return math.max(due, now)
    elseif journal.ENDED[step.status] or signals.has(w.base, id, r, step) then
        return now
    end
    r.awaits = steps.SIGNAL
    -- The wait began a moment before the pause. Clients recognize a wait without a deadline by its
    -- length, which they count from the pause.
    local is_endless = step.deadline == 0 and due > now + steps.DORMANT_MS
    return is_endless and now + workflows.NO_DEADLINE_MS or math.max(due, now)
end

-- Begins the wait of a workflow whose run has paused. Returns when the workflow is due.
function workflows.pause(w, id, r, _, now)
    if not r.wanted then
        return begin_waits(w, id, r, now, now)
    end
    local due = begin_waits(w, id, r, now, now + workflows.NO_DEADLINE_MS)
    return step_waits.pause(r, due < now + steps.DORMANT_MS and due or nil, now)
end

-- Lets the workflow go on at once, whatever its steps wait for. Returns when it is due, and true
-- because the run was only interrupted, so that the task's failures still count.
function workflows.go_on(w, id, r, _, now)
    journal.forget_wait(w, id, r)
    r.awaits, r.is_waking = steps.TIME, r.limits and '1'
    return now, true
end

-- Lets the workflow begin again without steps, and with `json` as its payload. Its unread signals
-- stay, and people still see its state and its progress. The worker has made that payload from the
-- one with which the run began. So if the task has been changed since, the workflow first replays
-- with the change. A stop that has come meanwhile still finds the undos of this round.
local function start_over(w, id, r, result, now, json)
    if string.sub(json, 1, 1) ~= '{' then
        error({err = 'INVALID report: a workflow that starts over needs a payload'})
    end
    if r.restart_at or r.lets_step_end then
        return workflows.go_on(w, id, r, result, now)
    end
    local life = r.life
    r.is_starting_over = true
    steps.restart(w, id, r)
    if life then
        clearing.before_round(w, id, r, life, now)
    end
    local fn = payloads.function_of(redis.call('HGET', w.base .. keys.TASK, id))
    declared.store_task(w, id, r, string.format('%s %s', fn, json))
    return now
end

-- Ends a run that has left for a shutdown. The workflow keeps its place, as a released task does.
local function leave(w, id, r, result, now)
    local _, is_interrupted = workflows.go_on(w, id, r, result, now)
    return math.min(r.next, now), is_interrupted
end

-- Ends a run whose code lacks a patch. In place of a time, its result has the index of the marker.
-- The next run finds the workflow's other waits again.
local function await_patch(w, id, r, result, now)
    local _, is_interrupted = workflows.go_on(w, id, r, result, now)
    return patch_waits.begin(r, result.ms, now), is_interrupted
end

-- The ways in which a workflow's run can be CONTINUED, by their words in a report.
workflows.ENDINGS = {flow = workflows.pause, next = workflows.go_on, left = leave,
                     over = start_over, patch = await_patch}

-- Stops the children of the open calls that `fits` accepts, which get `state`. Returns true if
-- there were any. For a task that waits, call moves.follow_expiry afterwards.
function workflows.stop_calls(w, id, r, state, fits)
    local has_any = open_calls.set_state(w, id, r, state, fits)
    if has_any then
        callers.stop_all(w, id, r.life)
    end
    return has_any
end

-- Called when a call has met its deadline or its signal. A detached or shared child is not stopped,
-- and so would not wake the workflow. Returns a true value if the caller has to take the QUEUED
-- workflow out of the set in which it was before this call, and to make it due.
function workflows.end_join(w, id, r, now)
    local joins = r.joins and not r.clears
    if joins then
        journal.unjoin(w, id, r)
        r.wait_until = r.status == 'RUNNING' and '0' or r.wait_until
    end
    return r.status == 'QUEUED' and (joins or r.listens and (r.next > now or r.own_limits))
end

-- Returns a true value if the workflow has paused for called tasks, alone or beside other waits. Its
-- r.next may still lie ahead, because a change of many tasks postpones it.
function workflows.waits_for_call(base, id, r)
    local step = r.awaits and journal.at(base, id, r, r.waits_at)
    return r.listens or step and step.kind == 'call'
end

-- Returns the step whose signal would wake the workflow now, or a false value.
function workflows.wakable_step(base, id, r, now)
    local step = r.awaits == steps.SIGNAL and journal.at(base, id, r, r.waits_at)
    return step and (step.deadline == 0 or now <= step.deadline) and step
end

-- Returns a true value if a QUEUED task stands at a wait for a signal, even if an edit holds it.
function workflows.awaits_signal(base, id, r)
    local step = r.awaits and r.waits_at and journal.at(base, id, r, r.waits_at)
    return r.awaits == steps.SIGNAL or step and step.kind == 'signal' and step.status == 'WAITING'
end

-- Returns true if a branch of the workflow waits for the signal, or if there are too many steps to
-- search.
function workflows.has_branch_for(base, id, r, name)
    local count = tonumber(r.step_count)
    local all = count <= bounds.STEP and journal.range(base, id, r, 0, count)
    for _, step in ipairs(all or {}) do
        if step.kind == 'signal' and step.status == 'WAITING' and signals.names_for(step)[name] then
            return true
        end
    end
    return not all
end

-- Called for a signal with a name. A wait of the current run may just have missed it. The pause
-- looks only at the signals for r.waits_at, so with several waits it has to be due at once. For a
-- workflow that listens, this notes that its wait has ended.
function workflows.note_signal(w, id, r, now)
    local step = r.has_branches and (r.status == 'RUNNING' or r.listens)
        and journal.at(w.base, id, r, r.waits_at)
    if step and step.kind == 'signal' then
        r.wait_until = num(math.min(now, tonumber(r.wait_until or now)))
    end
end

-- Ends the delays of the retries for which a QUEUED workflow waits. If there are none, it ends the
-- sleep or the wait for a signal at which the workflow stands.
function workflows.end_wait(w, id, r, now)
    local step = not journal.hurry(r) and r.awaits and journal.at(w.base, id, r, r.waits_at)
    if step and step.kind ~= 'call' and step.status == 'WAITING'
        and (step.deadline == 0 or step.deadline > now) then
        step.deadline = now
        journal.save(w, id, step)
    end
end

-- Moves the wait at which a QUEUED workflow stands, because Redis's clock has gone back by `jump`.
-- Its retries are then due when it runs.
function workflows.rewind(w, id, r, jump)
    journal.hurry(r)
    local step = r.awaits and journal.at(w.base, id, r, r.waits_at)
    if step and step.status == 'WAITING' and step.deadline > 0 then
        step.start = math.max(step.start - jump, 0)
        step.deadline = math.max(step.deadline - jump, 1)
        journal.save(w, id, step)
    end
end

-- Called when a task with a state or a journal has done with one run of its series, which ended
-- with `status`. `ended` is the task's end state, or nil if the series goes on. A COMPLETED
-- workflow keeps its journal and its state, for people to look at.
function workflows.end_run(w, id, r, status, ended)
    if ended == 'COMPLETED' and not r.discard_results then
        local forget = r.step_count and steps.forget_signal or steps.forget_state
        forget(w, id, r)
        r.failed_step = nil
    else
        if status == 'COMPLETED' then
            callers.forget(w, id, r)
        end
        steps.restart(w, id, r)
    end
end

-- Deletes the step with this name, and all later ones. Returns an error reply or nil.
function workflows.repeat_from(w, id, r, name)
    if phases.has_turned_back(r) then
        return redis.error_reply('STATE from_step: it has undone earlier steps, so requeue it '
            .. 'without that option')
    end
    local step = journal.find(w.base, id, r, name)
    if not step or step.kind == 'part' then
        return redis.error_reply('INVALID from_step: the task has no step with this name')
    elseif not journal.cut(w, id, r, step) then
        return redis.error_reply('INVALID from_step: an earlier call was under way when this step '
            .. 'was stored, so name that call')
    end
end

return workflows
