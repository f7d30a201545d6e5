-- Puts off the end of a workflow until its children have ended and its undos have run. That
-- applies if it is stopped, expires, or *gives up*: its function ends with the failure of a step, or
-- with NoRetry. After any other failure it keeps its children and its undos, for a requeue.
--
-- An undo is the part NAME#owed of the journal. The runs of a workflow that undoes do not call its
-- function. They do a step NAME#undo for each undo, newest first (worker/PROTOCOL.md).
--
-- clearing.lua has the wait for the children. task/phases.lua names the phases that follow from these
-- fields of a record:
--   undos       how many undos the journal has, until the workflow has completed or undone them. When
--               it completes, the journal's field `undos` takes the number
--   ending      the status with which the workflow will end. It stays if the workflow ends before
--               it has undone all, so that a requeue goes on. The journal's field `ending` has the
--               outcome that belongs to it
--   is_waived   a user has stopped the workflow at once, so it owes nothing until it is requeued
--   has_undone  all undos have run, so the stored steps stand for nothing any more
--   undo_fence  the fence of the last run whose process has said that it undoes. Any other run
--               may be that of an older package, and counts for nothing
--   undo_lacks  the function that such a run has lacked, or "-" if it could not undo at all
local keys = require 'base.keys'
local num = require('base.numbers').num
local put = require('base.writer').put
local moves = require 'task.moves'
local phases = require 'task.phases'
local recent = require 'task.recent'
local series = require 'task.series'
local batches = require 'features.links.batches'
local callers = require 'features.workflows.callers'
local clearing = require 'features.workflows.clearing'
local journal = require 'features.workflows.journal'
local measures = require 'features.observing.measures'
local open_calls = require 'features.workflows.open_calls'
local undo_waits = require 'features.workflows.undo_waits'
local unique = require 'features.limits.unique'

local undo = {}

-- ---- The end ----------------------------------------------------------------------

-- Returns the status and the outcome with which the workflow was about to end.
local function take_ending(w, id, r)
    local key, status = journal.key(w.base, id), r.ending
    local outcome = r.step_count and redis.call('HGET', key, 'ending') or ''
    put(w, 'HDEL', key, 'ending')
    r.ending, r.undo_fence, r.is_cleared = nil, nil, true
    if r.unclean_child and callers.STOPPING[status] then
        outcome = string.format('{"error":"its child %s has not undone all of its work"}', r.unclean_child)
    end
    return status, outcome
end

-- Queues a workflow that has left its set, and has r.ending.
function undo.go_on(w, id, r, now)
    clearing.before_end(w, id, r, now)
    r.parked, r.doomed_until, r.stop = nil, nil, now
    moves.requeue(w, id, r, now)
end

-- Lets a workflow that has left its set end with `status` and `outcome`, but only later.
function undo.begin(w, id, r, status, now, outcome)
    if r.status == 'RUNNING' and not r.is_in_history then
        moves.add_to_history(w, id, r, status, now, outcome)
    end
    if r.step_count and outcome and outcome ~= '' and not r.discard_results then
        put(w, 'HSET', journal.key(w.base, id), 'ending', outcome)
    end
    if r.undos then
        measures.tally_undo(w)
        series.note_progress(r)
        r.awaits, r.waits_at, r.has_branches, r.is_waking = nil, nil, nil, nil
    end
    if r.has_cronline or r.repeats then -- The keys of its steps contain that time.
        r.planned = r.planned or num(r.next)
    end
    if r.awaits and not r.joins then -- A requeue replays it, and its steps wait again.
        r.awaits, r.waits_at, r.has_branches = nil, nil, nil
    end
    r.ending, r.listens, r.wait_until, r.retry_at, r.call_deadline = status, nil, nil, nil, nil
    undo.go_on(w, id, r, now)
end

-- Called when a workflow is about to end with `status`. Returns true if it ends later instead.
function undo.puts_off(w, id, r, status, now, outcome)
    if r.is_waived or r.is_cleared or r.ending then
        return false
    end
    local is_due, life = callers.STOPPING[status], r.clears or r.life
    if not r.undos then -- A task that goes on with another run stops them without waiting.
        is_due = life and not (r.stops_run or r.restart_at or r.has_outdated_state)
            and (is_due or r.gives_up and open_calls.read(w.base, id, r)[1])
            and clearing.has_work(w.base, id, life)
    end
    if is_due then
        undo.begin(w, id, r, status, now, outcome)
    end
    return is_due
end

-- Takes a workflow that has failed out of the ended tasks, so that it can undo its work.
function undo.reopen(w, id, r, now)
    series.reopen(w, id, r)
    journal.note_requeue(r)
    if r.unique then -- If another task has its key by now, it undoes without the key.
        unique.take_again(w, id, r, now)
    end
    if r.batch then
        batches.requeue_member(w, r, now)
    end
end

-- Called for an ended child of a workflow that is ending. If the child has kept work for a requeue, it
-- now stops its own children and runs its undos, and then ends as it did before. Returns true if so.
function undo.follow_caller(w, id, r, now)
    if not phases.has_kept_work(r) or not r.undos and not clearing.has_work(w.base, id, r.life) then
        return false
    end
    local status = recent.is_schedule(r) and 'STOPPED' or r.status
    local outcome = redis.call('HGET', w.base .. keys.RUN, id)
    for i = #w.ended, 1, -1 do -- Whoever has not heard of its first end hears of the second.
        if w.ended[i][1] == id and not w.ended[i][3] then
            table.remove(w.ended, i)
        end
    end
    undo.reopen(w, id, r, now)
    undo.begin(w, id, r, status, now, outcome)
    return true
end

-- Called when the last child for which a workflow with r.clears waits has ended.
function undo.after_children(w, id, r, now)
    moves.leave(w, id, r)
    clearing.end_wait(r)
    if r.ending and not r.undos then
        local status, outcome = take_ending(w, id, r)
        moves.finish(w, id, r, status, now, outcome)
    else
        moves.requeue(w, id, r, now)
    end
end

-- Called for each workflow that ends.
function undo.before_end(w, id, r, status)
    if status == 'COMPLETED' then
        if r.undos and r.step_count then -- A requeue from one of its steps owes them again.
            put(w, 'HSET', journal.key(w.base, id), 'undos', r.undos)
        end
        journal.drop_undos(w, id, r)
        if open_calls.set_state(w, id, r, open_calls.STOPPED, function() return true end) then
            callers.stop_all(w, id, r.life)
        end
    elseif callers.STOPPING[status] and not r.is_cleared then
        callers.abandon(w, id, r)
    end
    r.ending, r.clears = r.undos and r.ending, nil
    undo_waits.end_pause(w, id, r)
    r.call_deadline, r.undo_fence, r.undo_lacks = nil, nil, nil
end

-- ---- The runs that undo -----------------------------------------------------------

-- Takes the report of a run of a workflow with r.ending. Returns true if the run could not undo,
-- and the task has been queued for another process.
function undo.sends_back(w, id, r, now)
    if r.undo_fence == r.fence or r.stopping then
        return false
    end
    r.undo_lacks, r.stop = r.undo_lacks or '-', now
    moves.requeue(w, id, r, now + undo_waits.LACK_MS)
    undo_waits.begin_pause(w, id, r.next)
    return true
end

-- Called when such a run has completed. Returns the status and the outcome of the workflow.
function undo.complete(w, id, r)
    journal.drop_undos(w, id, r)
    r.has_undone, r.failed_step = '1', nil
    return take_ending(w, id, r)
end

-- Called when a user stops a workflow that is ending already. That only keeps a schedule from going
-- on with its next run.
function undo.stop_again(w, id, r, only_run)
    if recent.is_schedule(r) and not only_run and (r.stops_run or r.ending ~= 'STOPPED') then
        r.ending, r.stops_run, r.restart_at = 'STOPPED', nil, nil
        moves.save(w, id, r)
    end
end

return undo
