-- requeue_task: makes an ended task QUEUED again, and due now. Its last run goes into its
-- history, and its failures and losses are counted anew.
--
-- If its stop_time has passed, the task runs once more, with its retries. If the task ended
-- between two steps, it goes on waiting for the next step. The task also waits again for its
-- parents, and for the batch that its option after_batch names. A workflow goes on from the step
-- that has failed (features/workflows/workflows.lua).
--
-- A user often requeues many tasks with one command. The client then passes the same number for
-- all of them, which is called their *mark*. The mark tells old failures from new ones. Suppose
-- that the task waits for a batch that had already failed. If no member of that batch is requeued
-- with the same mark, the user wants the task to run in spite of that failure, so it runs. If
-- members are requeued with it and the batch fails again, the task fails, too.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: allow-oom
-- Arguments: <id> <reset> [<mark> [<rule> [<parent>]...]]
--   ARGV[3] id      The id of a task.
--   ARGV[4] reset   `0`, `1` or `=STEP`. With 1, the task's successful runs are counted anew,
--                   too, and a workflow begins without its steps. With `=` and the name of a
--                   step, a workflow repeats that step and all later ones.
--   ARGV[5] mark    A random number, which is the same for all tasks that are requeued together.
--                   A call that repeats the task's last mark does not requeue the task again,
--                   whatever has become of the task since.
--   ARGV[6] rule    `RULE[ HOLD][ +incomplete][ @STOP]`. RULE says which of the parents that have
--                   already failed make the task fail again. HOLD matters for a task that waits
--                   for a batch. Such a task asks the batch, by a message, whether the batch has
--                   ended. Without HOLD it asks at once.
--                   - RULE `all`: each failed parent fails the task, and so does a failed batch.
--                   - RULE `requeued`: only parents that were requeued with the same mark do.
--                   - HOLD `hold`: the caller will requeue more tasks, which may be members of
--                     that batch. So the message is held back for ten minutes.
--                   - HOLD `release`: the caller has finished, so the message is sent now. The
--                     call does nothing else.
--                   - HOLD `refused`: an earlier call with this mark was refused. If the task is
--                     a member of a batch, the batch learns the mark, so that the member's
--                     failure fails the requeued tasks that wait for the batch. The call does
--                     nothing else.
--                   - `+incomplete` says that the task had ended without completing when the
--                     caller chose it. If it has completed since, it does not run again. That is
--                     a refusal, except for a plain requeue of a workflow's child: the workflow
--                     may have requeued that first, so the reply is OK, also while the child is
--                     under way.
--                   - STOP is the word `stop` of the record with which the caller has read the
--                     parents, or 0 if the caller only knows that the task had none. If the task
--                     has ended at another time, it may be a new task with the same id and other
--                     parents. So the call is refused, unless neither the task nor the call names
--                     a parent.
--   ARGV[7] parent  `PART/ID` of a parent. The task waits for those that have not ended.
-- Reply: <now_us> <verdict:OK|ONCE> [<note> [<kept> [<forgotten>]]]
--   verdict    ONCE means that the task's `stop_time` has passed, so that it runs once.
--   note       HELD says that the message to the batch is held back. MORE says that the call has
--              posted messages, which the caller should fetch with the verb `messages` and
--              deliver. It may be empty if `kept` follows.
--   kept       The name of a FAILED step that the workflow does not try again, because a later
--              step may have undone the work. If there are several, it is the latest. It is empty
--              if `forgotten` follows.
--   forgotten  The name of such a step, if `=STEP` has forgotten it and the later steps, but has
--              kept earlier ones. The work of those may have been undone.
-- Refuses: EXISTS, INVALID, NOTFOUND, STATE
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local queued = require 'base.queued'
local reads = require 'base.reads'
local records = require 'base.records'
local ENDED = require('base.records').ENDED
local writer = require 'base.writer'
local list = require('base.writer').list
local put = require('base.writer').put
local moves = require 'task.moves'
local phases = require 'task.phases'
local series = require 'task.series'
local batches = require 'features.links.batches'
local callers = require 'features.workflows.callers'
local dependencies = require 'features.links.dependencies'
local dooms = require 'features.ending.dooms'
local hooks = require 'features.hooks'
local journal = require 'features.workflows.journal'
local open_calls = require 'features.workflows.open_calls'
local sessions = require 'features.limits.sessions'
local steps = require 'features.workflows.steps'
local unique = require 'features.limits.unique'
local workflows = require 'features.workflows.workflows'

local find, format, match, sub = string.find, string.format, string.match, string.sub

local FIRST_PARENT, PARENTS_MAX = 7, 1000

-- Returns an error reply if the mark or a parent is malformed.
local function check_arguments(argv)
    if argv[5] and not find(argv[5], '^%d+$') then
        return redis.error_reply('INVALID the mark must be a number')
    elseif #argv - FIRST_PARENT + 1 > PARENTS_MAX then
        return redis.error_reply('INVALID too many parents')
    end
    for i = FIRST_PARENT, #argv do
        if not find(argv[i], '^[%w_.~-]+/[%w_.:-]+$') then
            return redis.error_reply('INVALID each parent must be GROUP/ID')
        end
    end
end

-- Returns an error reply if the caller has read the parents before the task ended. The id may have
-- been deleted and queued again since then, with other parents.
local function check_parents_read(argv, r)
    local stop = match(argv[6] or '', ' @(%d+)$')
    return stop and tonumber(stop) ~= r.stop and (r.parents or argv[FIRST_PARENT])
        and redis.error_reply('STATE it has ended while the requeue was under way')
end

-- Posts the message that asks the awaited batch to tell the task of its end. With "hold", the
-- message is not due until later. Returns the last word of the reply.
local function ask_batch(w, id, r, batch, hold, now)
    local held = dependencies.held_message(w, id, r, batch)
    if hold == 'hold' then
        put(w, 'ZADD', w.base .. keys.MESSAGES, num(now + dooms.LEASE_MS), held)
        return 'HELD'
    end
    put(w, 'ZREM', w.base .. keys.MESSAGES, held)
    dependencies.link(w, now, id, r, batch)
    return 'MORE'
end

-- Divides the task's parents into two kinds, and drops repeated names. Returns the ids of the
-- parents in this part, whose records this call reads itself. Each other parent will be asked by
-- a message, and the function appends its PART/ID to the list `open`. If the task has very many
-- parents, all of them are asked by messages.
local function sort_parents(argv, r, own, id, open)
    local near, seen = {}, {[own .. '/' .. id] = true}
    for i = FIRST_PARENT, #argv do
        local ref = argv[i]
        if not seen[ref] and (r.has_many_parents or find(ref, own .. '/', 1, true) ~= 1) then
            open[#open + 1] = ref
        elseif not seen[ref] then
            near[#near + 1] = sub(ref, #own + 2)
        end
        seen[ref] = true
    end
    return near
end

-- Makes the task wait for its batch, and for the parents that have not ended. `counts` says which
-- parents that have already failed make the task fail again. It is 'all' for all of them.
-- Otherwise it is a mark, and only parents that were requeued with that mark count. Returns {id,
-- status} of such a parent in this part, or a false value if there is none.
local function wait_for_parents(w, id, r, argv, batch, counts, now, now_us)
    local base, own = w.base, dependencies.own_group(w.base)
    r.waiting_since = num(now_us)
    r.has_many_parents = #argv - FIRST_PARENT + 1 > dependencies.LINKS_MAX and '1' or nil
    local open = list(w, 'SADD', base .. keys.PARENTS_OF .. id)
    local near = sort_parents(argv, r, own, id, open)
    if open[1] then
        dependencies.link_later(w, now, id, open, format('@%s@%s', r.waiting_since, counts or ''))
    end

    local failed
    for i, record in ipairs(reads.fetch(base .. keys.STATE, near)) do
        local parent = near[i]
        record = record or redis.call('ZSCORE', base .. keys.QUEUED, parent)
            and records.encode(reads.look_up(base, parent) or records.fresh(0))
        -- A parent that is gone counts as completed. In a record, again= is the requeue_mark.
        local status = record and match(record, '^%u+') or 'COMPLETED'
        local fails = ENDED[status] and status ~= 'COMPLETED'
            and not r.run_if_parent_failed and not failed
            and (counts == 'all' or match(record, ' again=(%d+)') == counts)
        if fails or not ENDED[status] then
            failed = failed or fails and {parent, status}
            open[#open + 1] = own .. '/' .. parent
            dependencies.add_child(w, parent, record, own .. '/' .. id, r.waiting_since)
        elseif record and redis.call('HSTRLEN', base .. keys.TASK, parent) > 1 then
            dependencies.add_child(w, parent, record, own .. '/' .. id, nil, true)
        end
    end
    open[#open + 1] = batch
    r.open_parents = #open > 0 and num(#open) or nil
    r.waiting_since = r.open_parents and r.waiting_since
    return failed
end

local function starts_over(r, reset)
    return reset == '1' or phases.starts_over(r, find(reset, '^='))
end

-- Returns an error reply if the steps that the task keeps stem from an older value of a session.
local function check_sessions(base, r, reset)
    local conflict = r.sessions and not starts_over(r, reset) and sessions.conflict_of_steps(base, r)
    return conflict and redis.error_reply(format('STATE %s', conflict))
end

-- Takes the task out of the ended tasks, and resets its counts. The next run goes on from the
-- task's saved state and journal. These are dropped only if the caller wants the runs counted anew,
-- or if the task has completed and the caller names no step.
local function reopen(w, id, r, mark, reset, now)
    local resets_runs = reset == '1'
    local planned = r.planned or (r.has_cronline or r.repeats) and num(r.next)
    local has_completed = r.status == 'COMPLETED'
    local drops_steps = starts_over(r, reset)
    if r.awaits and r.stop > now then -- The clock has gone back, and rewind skips ended tasks.
        workflows.rewind(w, id, r, r.stop - now)
        r.next = math.max(r.next - (r.stop - now), 0)
    end
    series.reopen(w, id, r)
    r.requeue_mark, r.doomed_until, r.is_waived = mark, nil, nil
    r.unclean_child = r.ending and r.unclean_child
    if r.batch then
        batches.requeue_member(w, r, now)
    end
    if resets_runs then
        r.times_run = nil
    end
    if drops_steps then
        steps.drop(w, id, r)
    elseif has_completed then -- Its state was kept only to be looked at.
        steps.forget_state(w, id, r)
    end
    if r.step_count then
        journal.note_requeue(r)
        open_calls.reopen(w, id, r)
        -- The keys of the steps contain the time for which the run was planned.
        r.planned = planned
    end
    if r.caller then
        callers.announce_again(w, id, r, now)
    end
    r.late = r.stop_time and tonumber(r.stop_time) < now and '1' or nil
end

-- Returns the reply for a task that has been requeued. `was_kept` is the step that r.kept_failure
-- named before the requeue.
local function reply_for(base, id, r, note, now_us, was_kept)
    local kept = not r.ending and journal.at(base, id, r, r.kept_failure)
    local reply = {num(now_us), r.late and 'ONCE' or 'OK', note or nil}
    if kept then
        reply[3], reply[4] = note or '', kept.name
    elseif was_kept and r.step_count and not r.ending then
        reply[3], reply[4], reply[5] = note or '', '', was_kept.name
    end
    return reply
end

return function(KEYS, ARGV)
    local base, id = KEYS[1], ARGV[3]
    local now, now_us = protocol.enter(ARGV, base)
    local r, task = reads.look_up(base, id)
    if not r then
        return redis.error_reply('NOTFOUND no such task')
    end
    local mark, batch = ARGV[5], not r.ending and batches.awaited_by(task) or nil
    local rule, hold = match(ARGV[6] or '', '^(%l*) ?(%l*)')
    local w, old_status = hooks.writer(base, 'requeue_task'), r.status

    if hold == 'refused' then
        if r.batch and mark then
            batches.send(w, now, 'again', batches.HOME, r.batch, mark)
        end
        writer.flush(w, now)
        return {num(now_us), 'OK', w.posted and 'MORE'}
    end

    -- An earlier call has already requeued the task, so this call must not do it again. It only
    -- sends the message to the task's batch, if that message was held back and the caller now
    -- releases it.
    if mark and r.requeue_mark == mark or hold == 'release' then
        local note = batch and r.batch_requeue_mark == mark and r.waiting_since
            and (hold == 'hold' and 'HELD' or ask_batch(w, id, r, batch, hold, now))
        writer.flush(w, now)
        return reply_for(base, id, r, note, now_us)
    end

    local was_incomplete = find(ARGV[6] or '', ' +incomplete', 1, true)
    local is_barred = not ENDED[r.status] or was_incomplete and r.status == 'COMPLETED'
    if is_barred and was_incomplete and r.caller and ARGV[4] == '0' then
        return {num(now_us), 'OK'}
    end

    local was_kept = journal.at(base, id, r, r.kept_failure)
    local refusal = check_arguments(ARGV)
        or is_barred and redis.error_reply('STATE it is ' .. r.status)
        or check_parents_read(ARGV, r)
        or ARGV[4] == '1' and phases.owes_undos(r) and redis.error_reply(format('STATE %s', phases.OWES_UNDOS))
        or find(ARGV[4], '^=') and workflows.repeat_from(w, id, r, sub(ARGV[4], 2))
        or check_sessions(base, r, ARGV[4])
        or r.unique and unique.take_again(w, id, r, now)
    if refusal then
        return refusal
    end

    reopen(w, id, r, mark, ARGV[4], now)
    r.batch_requeue_mark = batch and (mark or '0')
    local failed_parent = (ARGV[FIRST_PARENT] or batch) and not r.ending
        and wait_for_parents(w, id, r, ARGV, batch, rule == 'all' and 'all' or mark, now, now_us)
    if batch and mark and rule == 'all' then -- The batch's old failure counts as that of this requeue.
        batches.send(w, now, 'again', batches.HOME, match(batch, '@(.*)$'), mark)
    end
    local note = batch and ask_batch(w, id, r, batch, hold, now)
    if not r.start_time then -- Then r.next stands for it, and is about to change.
        queued.keep(id, r)
    end
    -- It has to retry its steps, or to requeue its called tasks.
    if r.retry_at or workflows.waits_for_call(base, id, r) then
        r.next, r.listens, r.retry_at = now, nil, nil
    end
    moves.requeue(w, id, r, r.awaits and math.max(r.next, now) or now, task, now_us % 1000)

    if r.has_children then
        dependencies.end_life(w, id, old_status, now, now_us)
    end
    if failed_parent then -- flush() tells the task of that parent's end, which fails the task.
        w.ended[#w.ended + 1], w.must_settle = failed_parent, true
    end
    writer.flush(w, now)
    note = note or (ARGV[FIRST_PARENT] or r.caller or w.abandoned) and w.posted and 'MORE'
    return reply_for(base, id, r, note, now_us, was_kept)
end
