-- What each feature does when a task is queued, requeued, assigned, ended or erased, and
-- when a call writes.
--
-- The features use the moves (task/moves.lua) and the writer (base/writer.lua), so those two
-- modules cannot require the features. They reach the features through this module, which they
-- find in w.hooks. A feature that has to follow the life of tasks is called from here, and never
-- from base/ or task/. The order of the calls in a hook matters.
--
-- The hooks test whether a field is set before they clear it. That saves time, because Lua may
-- grow a table even to store nil in a field that the table does not have.
local keys = require 'base.keys'
local payloads = require 'base.payloads'
local ENDED = require('base.records').ENDED
local writer = require 'base.writer'
local outcomes = require 'task.outcomes'
local phases = require 'task.phases'
local recent = require 'task.recent'
local archive = require 'features.retention.archive'
local batch_mail = require 'features.links.batch_mail'
local batches = require 'features.links.batches'
local broadcasts = require 'features.links.broadcasts'
local call_stops = require 'features.workflows.call_stops'
local callers = require 'features.workflows.callers'
local declarations = require 'features.schedules.declarations'
local declared = require 'features.schedules.declared'
local dependencies = require 'features.links.dependencies'
local events = require 'features.observing.events'
local indexes = require 'features.observing.indexes'
local kept_ids = require 'features.retention.kept_ids'
local journal = require 'features.workflows.journal'
local large = require 'features.values.large'
local limit_work = require 'features.limits.limit_work'
local lines = require 'features.limits.lines'
local measures = require 'features.observing.measures'
local memory_waits = require 'features.values.memory_waits'
local owners = require 'features.schedules.owners'
local parents = require 'features.links.parents'
local patch_waits = require 'features.workflows.patch_waits'
local pending = require 'features.schedules.pending'
local schedules = require 'features.schedules.schedules'
local sessions = require 'features.limits.sessions'
local slot_return = require 'features.limits.slot_return'
local slot_taking = require 'features.limits.slot_taking'
local step_slots = require 'features.limits.step_slots'
local step_waits = require 'features.limits.step_waits'
local steps = require 'features.workflows.steps'
local stopping = require 'features.ending.stopping'
local streams = require 'features.observing.streams'
local undo = require 'features.workflows.undo'
local unique = require 'features.limits.unique'
local watch = require 'features.observing.watch'

local hooks = {}

-- Returns the writer for a call. The events that the call records carry the name `verb`.
function hooks.writer(base, verb)
    local w = writer.new(base, verb or 'change', hooks)
    w.ended, w.ended_copies = {}, {}
    return w
end

-- ---- The life of a task -----------------------------------------------------------

-- Called when queue_task creates task i of the call `q` (task/request.lua) with the record `r`.
-- It is not called for a task that needs no record. Returns the JSON of an error if the task has
-- to fail at once. Otherwise the task is queued next, which calls on_requeue.
function hooks.on_queue(w, q, i, r)
    r.has_children, r.limits, r.batch = q.has_children[i], q.lines[i], q.batches[i]
    r.costs = r.limits and q.costs[i]
    if q.declaration then
        declared.note(r, q.declaration)
        owners.on_create(r, q.declaration)
        kept_ids.free_id(w, q.kept_hours, q.ids[i])
    end
    if q.unique_keys[i] then
        unique.take_key(w, q, i, r, q.now)
    end
    local failure = q.parents[i] and parents.wait_for(w, q, i, r)
    if r.unique and (r.unique_for or not failure) then
        writer.put(w, 'HSET', w.base .. keys.UNIQUE, r.unique, q.ids[i])
    end
    return failure
end

-- Applies what a declaration has changed during the task's run. Returns when the task is due.
local function follow_declaration(w, id, r, due)
    if r.moved_due then -- A declaration has changed the task's times during its run.
        local start_time = tonumber(r.start_time)
        local may_wake = r.has_paused and (r.awaits == steps.SIGNAL or r.listens)
        -- Not even a retry runs before the new start.
        if due < start_time or may_wake and r.stop < start_time then
            due = tonumber(r.moved_due)
            steps.put_off(r)
            if r.limits then
                slot_return.free_slots(w, id, r)
            end
        end
        r.moved_due = nil
    end
    if r.has_outdated_state then -- The saved state belongs to other arguments.
        steps.restart(w, id, r)
    end
    if r.restart_at or r.prior_declaration or r.has_outdated_state then
        r.restart_at, r.prior_declaration, r.has_outdated_state = nil, nil, nil
    end
    return due
end

-- Called when a new or an existing task becomes QUEUED. `r` still has the status that it had
-- before. Returns when the task is due, and its turn. A feature may have changed both.
function hooks.on_requeue(w, id, r, due, task, turn)
    if w.archives ~= false and ENDED[r.status] then
        archive.forget(w, id)
    end
    -- A waiting workflow that is stopped may still end in this call.
    if w.events ~= false and not (r.clears and r.status == 'QUEUED') then
        local has_worker = r.copy_of or r.status == 'ASSIGNED' or r.status == 'RUNNING'
        local ids = events.id_list(w, 'QUEUED', has_worker and r.worker or '-', r.fence,
                                task and payloads.function_of(task))
        if ids then
            ids[#ids + 1] = id
        end
    end
    local caller = r.caller and r.has_children and r.status == 'RUNNING'
        and callers.is_near(w.base, r)
    if caller then -- It may now pass its other called tasks: see dependencies.settle.
        w.callers_of_runs, w.must_settle = w.callers_of_runs or {}, true
        table.insert(w.callers_of_runs, caller)
    end
    if r.joins and r.status ~= 'QUEUED' and not r.has_paused then
        -- After a failure or a loss, a step beside the workflow's call may have work to do.
        journal.unjoin(w, id, r)
    end
    if r.edit_mark then
        due = follow_declaration(w, id, r, due)
    end
    if r.renew_at then -- The task was replaced during its run, and starts over.
        due, r.renew_at, r.start, r.stop = tonumber(r.renew_at), nil, 0, 0
        r.restart_at = nil
        steps.restart(w, id, r)
        if r.slot then
            slot_return.free_slots(w, id, r)
        end
    end
    if r.values_bytes and ENDED[r.status] then
        large.follow_end(w, id, false)
    elseif r.first_due and due ~= r.next then -- It has got another time while it waited for memory.
        r.first_due = nil
    end
    if r.emitted then
        streams.on_requeue(w, id, r)
    end
    if r.has_taken then
        step_slots.end_run(w, id, r)
    end
    if r.wanted_by then
        step_waits.on_requeue(w, id, r)
    end
    if r.limits then
        if r.sessions or r.status == 'RUNNING' then
            sessions.on_requeue(w, id, r)
        end
        turn = slot_return.line_up(w, id, r, due, turn)
    end
    return due, turn
end

-- Called when assign gives a task with a record to a worker. `r` is RUNNING or ASSIGNED already.
function hooks.on_assign(w, id, r, now)
    if r.awaits then -- The wait between two steps is over.
        r.awaits = nil
    end
    if r.waits_at then
        r.waits_at, r.wait_until, r.has_branches, r.listens = nil, nil, nil, nil
    end
    if r.retry_at or r.must_replay then
        r.retry_at, r.must_replay = nil, nil
    end
    if r.lacked_patch then
        patch_waits.follow(w, id, r)
    end
    if r.sought_by then
        slot_return.end_seeking(w, id, r)
    end
    if r.own_limits and r.status == 'RUNNING' then
        step_waits.wake(w, id, r)
    end
    if r.limits and r.status == 'RUNNING' then
        slot_taking.note_start(w, id, r, now)
    elseif r.limits and not r.slot then
        slot_taking.promise(w, id, r, r.score_in_line, now)
    end
    if r.watch then
        watch.note(w, id, r)
    end
end

-- Called when a task is about to end. Returns true if a feature has done something else with the
-- task, so that the caller must not end it.
function hooks.instead_of_end(w, id, r, status, now, outcome, next_match)
    if r.copy_of then -- A copy becomes one run of its broadcast, and is erased.
        broadcasts.gather(w, id, r, status, now, outcome, next_match)
        return true
    elseif (r.step_count or r.clears) and undo.puts_off(w, id, r, status, now, outcome) then
        return true
    elseif r.undos and status ~= 'COMPLETED' and phases.owes_undos(r) then -- Another run drops them.
        r.stops_run, r.restart_at = nil, nil
    elseif r.stops_run and stopping.go_on(w, id, r, status, now, outcome, next_match) then
        return true -- Only this run of the schedule has ended.
    elseif r.restart_at then -- The task was changed during its run, and starts over.
        declared.begin_anew(w, id, r, status, now, outcome)
        return true
    end
    return false
end

-- Called when a task ends with `status`. `r` still has the status that it had before. Each
-- feature lets go of what it holds for the task, and clears its fields.
function hooks.before_end(w, id, r, status)
    if r.open_parents then
        writer.put(w, 'UNLINK', w.base .. keys.PARENTS_OF .. id)
        batches.drop_held(w, id, r)
    end
    if r.open_parents or r.waiting_since or r.batch_requeue_mark then
        r.open_parents, r.waiting_since, r.batch_requeue_mark, r.joins = nil, nil, nil, nil
    end
    if r.doomed_until then
        r.doomed_until = nil
    end
    if r.own_limits then
        step_waits.end_wait(w, id, r)
        r.keeps_place = nil
        sessions.before_end(w, id, r)
    elseif r.limits then
        slot_return.free_slots(w, id, r)
        sessions.before_end(w, id, r)
    end
    if r.has_taken then
        step_slots.end_run(w, id, r)
    end
    if r.wanted_by then
        step_waits.forget(r)
    end
    if r.batch then
        batches.end_member(w, r, status)
    end
    if r.life or r.undos or r.clears then
        undo.before_end(w, id, r, status)
    end
    if r.renew_at or r.has_outdated_state then
        -- The task was replaced or got other arguments during its run, so its saved state is
        -- outdated.
        steps.restart(w, id, r)
        r.renew_at, r.has_outdated_state = nil, nil
    end
    if r.moved_due or r.prior_declaration or r.dropped_due then
        r.moved_due, r.prior_declaration, r.dropped_due = nil, nil, nil
    end
    if r.arrives_from then -- The schedule was disabled only for its move.
        r.arrives_from, r.disabled = nil, r.declared_disabled
    end
    if r.copies or r.open_copies then
        r.copies, r.open_copies = nil, nil
    end
    if r.values_bytes and not ENDED[r.status] then
        large.follow_end(w, id, true)
    elseif r.first_due then
        memory_waits.finish(r)
    end
    if r.unique and not r.unique_for then
        unique.drop_key(w, id, r)
    end
end

-- Called when a task has ended, and `r` has its end state.
function hooks.after_end(w, id, r)
    if w.archives ~= false then
        archive.note_end(w, id, r)
    end
    events.tell(w, id, r)
    if r.has_children then -- hooks.settle() will tell the children when the call flushes.
        w.ended[#w.ended + 1] = {id, dependencies.end_word(r)}
        w.must_settle = true
    end
    if r.emitted then
        streams.after_end(w, id, r)
    end
    if r.is_dropped then -- Its caller has been deleted: see features/ending/deleting.lua.
        writer.put(w, 'ZADD', w.base .. keys.ENDINGS, '0', callers.deletion_entry(id))
        w.must_settle = true
    end
end

-- Called when the children have ended for which a workflow with r.clears waits.
function hooks.after_children(w, id, r, now)
    call_stops.go_on(w, id, r, now)
end

-- Called when a task is deleted. The caller deletes the keys that the task owns.
function hooks.on_erase(w, id, r)
    if w.keyed then
        w.keyed[id] = nil
    end
    if r.result_bytes or r.values_bytes then
        large.drop_result(w, id, r)
        large.drop_steps(w, id, r)
    end
    if w.archives ~= false then
        archive.forget(w, id)
    end
    if r.life then
        callers.abandon(w, id, r)
    end
    if recent.is_schedule(r) then
        schedules.drop(w, id)
    end
    if r.watch then
        watch.note(w, id, r, true)
    end
    if r.unique then
        unique.drop_key(w, id, r)
    end
end

-- Called before a record is written.
function hooks.on_save(w, id, r)
    if r.limits then
        indexes.note_limits(w, id, r.limits)
    end
    if r.watch then
        watch.note(w, id, r)
    end
    if (r.repeats or r.has_cronline) and recent.is_schedule(r) then
        schedules.on_save(w, id, r)
    end
    if r.owner then
        owners.on_save(w, id, r)
    end
    if r.pending then
        pending.on_save(w, id, r)
    end
    if r.lacked_patch then
        patch_waits.follow(w, id, r)
    end
end

-- Called when the writer has stored or deleted payloads, with the list of that command.
function hooks.on_payloads(w, list)
    indexes.follow(w, list)
end

-- Called after that, if w.keyed is set.
function hooks.on_limits(w)
    indexes.follow_limits(w)
end

-- ---- The end of a call: flush() calls these in this order ---------------------------

function hooks.before_checks(w, now)
    if w.batches then
        batches.save(w, now)
    end
end

-- settle() may queue or end any task, and it runs after the first writes. So the keys that
-- it may write are checked beforehand.
local SETTLE_WRITES = {keys.MESSAGES, keys.ENDINGS, keys.WAITING, keys.QUEUED, keys.FINISHED,
                       keys.LEVELS, keys.WAKE, keys.HELD, keys.SUSPECTS, keys.BROADCAST,
                       keys.CASTING, keys.EXPIRY, keys.FAILED}

function hooks.check_types(w)
    local noted = w.limits
    if noted and (noted.touched or noted.rates) then
        limit_work.check_types(w)
    end
    if not w.must_settle then
        return
    end
    for _, name in ipairs(SETTLE_WRITES) do
        writer.check_type(w.base .. name, 'zset')
    end
    for _, ended in ipairs(w.ended) do
        writer.check_type(w.base .. keys.CHILDREN_OF .. ended[1], 'zset')
    end
    writer.check_type(w.base .. keys.ENDED, 'hash')
    writer.check_type(w.base .. keys.RUN, 'hash')
end

function hooks.before_write(w, now)
    if w.cut_runs then
        outcomes.write(w)
    end
    local noted = w.limits
    if noted and (noted.freed or noted.taken or noted.rates) then
        limit_work.save(w, now)
    end
end

-- Stops the tasks that stopped workflows have called. Tells broadcasts about their copies that have
-- ended in this call, and children about their parents that have ended. The flush calls this if
-- w.must_settle is set.
function hooks.settle(w, now)
    local verb = events.tell_as(w, 'settle')
    if w.abandoned then
        call_stops.settle(w, now)
    end
    for id, copies in pairs(w.ended_copies) do
        broadcasts.copies_ended(w, id, copies, now)
    end
    dependencies.settle(w, now)
    events.tell_as(w, verb)
end

-- Does the work that follows from the verb's changes. Those changes are in Redis by now, so the
-- features can read them.
function hooks.after_write(w, now)
    if w.must_settle then
        hooks.settle(w, now)
        writer.write(w)
    end
    if w.leaving then
        owners.leave_after_runs(w, now)
    end
    if w.batches then
        batch_mail.deliver(w, now)
    end
    local noted = w.limits
    if noted and noted.freed then
        limit_work.save(w, now)
    end
    if noted and (noted.opened or noted.touched or noted.rounds or noted.timers) then
        lines.follow(w, now)
    end
end

-- Writes the measures, the wake-ups for waiting clients, and the events, and deletes dropped pieces.
-- These writes come last, because no task suffers if one of them fails.
function hooks.after_flush(w, now)
    if w.tallies or w.untimed then
        measures.count_runs(w, now)
    end
    if w.sweeps then
        large.sweep(w, now)
    end
    if w.watched then
        watch.wake(w)
    end
    if w.events then
        events.write_events(w)
    end
    if w.n_stored then
        indexes.after_queueing(w.base, w.n_stored)
    end
    local ended = w.ended_rounds
    if ended then -- The declarations read what this call has written.
        w.ended_rounds = nil
        for id in pairs(ended) do
            declarations.apply_pending(hooks.writer(w.base, 'queue_task'), id, now)
        end
    end
end

return hooks
