-- Chooses the reasons why a task does not run, the decisive one first. Each reason has a
-- sentence in schema/reasons.toml, into which explaining/text.lua puts the values.
--
-- All functions take `e`, one explanation:
--   t        the task, from facts.of_task()
--   r, fn    its record and its function
--   fleet    the counts of the workers: see explaining/workers.lua
--   step     the step at which a workflow has paused, if the task is one
--   reasons  the reasons so far
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local records = require 'base.records'
local texts = require 'base.texts'
local phases = require 'task.phases'
local callers = require 'features.workflows.callers'
local journal = require 'features.workflows.journal'
local limit_order = require 'features.limits.limit_order'
local patch_waits = require 'features.workflows.patch_waits'
local signals = require 'features.workflows.signals'
local standing = require 'features.fleet.standing'
local steps = require 'features.workflows.steps'
local undo_waits = require 'features.workflows.undo_waits'
local facts = require 'explaining.facts'

local PARKED_FOR_WORKER = '1' -- the field `parked` of a task that no worker could run
local NO_DEADLINE_MS = 315576000000 -- Clients send ten years for a wait without a deadline.
local PARENTS_NAMED = 5
local CHILDREN_NAMED = 3 -- Their ids are long, and the first cause needs room behind them.
local SIGNALS_NAMED = 2
local BRANCHES_NAMED, BRANCHES_SEEN = 3, 50 -- waits, and the last steps that are searched for them
local PARENTS_BYTES = 400 -- The C client has room for only 600 bytes of sentences.

local reasons = {}

-- Adds a reason to e.reasons. A reason is a list: the reason's name, and then the key and the text
-- of each entry of `values`.
local function say(e, name, values)
    local names, reason = {}, {name}
    for key in pairs(values or {}) do
        names[#names + 1] = key
    end
    table.sort(names)
    for _, key in ipairs(names) do
        local value = values[key]
        reason[#reason + 1] = key
        reason[#reason + 1] = type(value) == 'number' and num(value) or value
    end
    e.reasons[#e.reasons + 1] = reason
end

-- Returns the name of e.step for a reason, and notes that no further reason has to name it.
local function name_step(e)
    e.has_named_step = true
    return e.step.name
end

-- Returns a field of the record as a number.
local function count(field)
    return tonumber(field or 0)
end

-- ---- What keeps a QUEUED task from being due ---------------------------------------------

local function explain_parents(e)
    local step = e.r.joins and not e.r.clears and e.step and e.step.kind == 'call' and e.step.name
    local named, bytes = {}, step and #step or 0
    for _, ref in ipairs(facts.parents(e.t, (step or e.r.clears) and CHILDREN_NAMED or PARENTS_NAMED)) do
        -- Leave room for what text.lua adds to each name: a task's status or a batch's counts.
        bytes = bytes + #ref + (string.find(ref, '/@', 1, true) and 64 or 12)
        if bytes < PARENTS_BYTES then
            named[#named + 1] = ref
        end
    end
    local parents, more = table.concat(named, ' '), count(e.r.open_parents) - #named
    if e.r.clears and #named == 0 then
        say(e, 'stops_children')
    elseif e.r.clears and more > 0 then
        say(e, 'waits_for_more_stopped_children', {parents = parents})
    elseif e.r.clears then
        say(e, 'waits_for_stopped_children', {parents = parents})
    elseif #named == 0 then
        say(e, 'waits_for_unnamed_parents', {count = more})
    elseif step and more > 0 then
        say(e, 'waits_for_more_children', {step = name_step(e), parents = parents})
    elseif step then
        say(e, 'waits_for_children', {step = name_step(e), parents = parents})
    elseif more > 0 then
        say(e, 'waits_for_more_parents', {parents = parents, more = more})
    else
        say(e, 'waits_for_parents', {parents = parents})
    end
end

local function explain_wait(e)
    local left = e.step.deadline > 0 and math.max(e.step.deadline - e.t.now, 0)
    if left then
        say(e, 'waits_for_named_signal_until', {step = name_step(e),
            signal = signals.name_for(e.step), left = left})
    else
        say(e, 'waits_for_named_signal', {step = name_step(e), signal = signals.name_for(e.step)})
    end
end

local function explain_due_time(e)
    local r, left = e.r, e.r.next - e.t.now
    local retry = count(r.times_failed) - count(r.earlier_failures)
    local kind = e.step and e.step.status == 'WAITING' and e.step.kind
    if kind == 'signal' then
        explain_wait(e)
    elseif kind == 'sleep' then
        say(e, 'sleeps_at_step', {step = name_step(e),
            left = r.retry_at and math.max(e.step.deadline - e.t.now, 0) or left})
    elseif r.awaits == steps.SIGNAL and r.next - r.stop >= NO_DEADLINE_MS then
        say(e, 'waits_for_signal')
    elseif r.awaits == steps.SIGNAL then
        say(e, 'waits_for_signal_until', {left = left})
    elseif r.awaits then
        say(e, 'step_due', {left = left})
    elseif retry > 0 and count(r.retry_failed) > 0 then
        say(e, 'counted_retry_due', {retry = retry, retries = r.retry_failed, left = left})
    elseif retry > 0 then
        say(e, 'retry_due', {retry = retry, left = left})
    elseif count(r.times_failed) > 0 then
        say(e, 'run_after_failure_due', {left = left})
    elseif count(r.times_run) > 0 then
        say(e, 'next_run_due', {left = left})
    else
        say(e, 'first_run_due', {left = left})
    end
    if r.late and r.late_stop then
        say(e, 'expires_again', {left = count(r.late_stop) - e.t.now})
    elseif r.late then
        say(e, 'runs_once')
    elseif r.stop_time and count(r.stop_time) < r.next then
        say(e, 'expires_first', {left = count(r.stop_time) - e.t.now})
    end
end

local function explain_breaker(e)
    local b, now = not e.r.broadcast and facts.active_breaker(e.t, e.fn), e.t.now
    if b and b.is_open then
        say(e, 'breaker_open', {fn = e.fn, past = now - b.since, example = b.id,
                                left = math.max(b.next - now, 0)})
    elseif b and e.r.parked then
        say(e, 'breaker_closing', {fn = e.fn})
    end
end

-- Says that a workflow waits for newer code, and what an operator can do about that.
local function explain_patch(e)
    local marker, patch = patch_waits.names(e.t.base, e.t.id, e.r)
    if marker then
        say(e, 'needs_patch', {patch = patch})
        if e.r.next > e.t.now then
            say(e, 'patch_retry_due', {left = e.r.next - e.t.now})
        end
        say(e, 'patch_way_out', {step = marker})
        e.has_named_step = true
    end
end

local function explain_room(e)
    local lacks_room, fn, mib = facts.lacks_room(e.t)
    if lacks_room then
        say(e, 'waits_for_room')
    end
    if lacks_room and fn then
        say(e, 'memory_is_held', {fn = fn, mib = mib})
    end
end

local function explain_holds(e, group)
    if e.r.disabled then
        say(e, 'disabled')
    end
    if e.r.open_parents then
        explain_parents(e)
    end
    if e.r.undo_lacks == '-' and e.r.next > e.t.now then
        say(e, 'undo_needs_release')
    elseif e.r.undo_lacks and e.r.next > e.t.now then
        say(e, 'undo_needs_function', {fn = e.r.undo_lacks})
    elseif e.r.next > e.t.now and patch_waits.is_waiting(e.r) then
        explain_patch(e)
    elseif e.r.first_due then
        say(e, 'waits_for_memory', {fn = e.fn, mib = facts.footprint_mib(e.t, e.fn)})
    elseif e.r.next > e.t.now then
        explain_due_time(e)
    elseif e.step and e.r.awaits == steps.SIGNAL and not (e.r.has_branches or e.r.retry_at or e.r.own_limits)
        and (e.step.deadline == 0 or e.step.deadline > e.t.now) then
        explain_wait(e) -- Another signal has made it due, but only for a replay.
    end
    if group.paused_since then
        say(e, 'paused', {past = e.t.now - tonumber(group.paused_since)})
    end
    explain_breaker(e)
    explain_room(e)
end

-- ---- What a due task waits for -----------------------------------------------------------

local function explain_limit(e, wait)
    local is_full = wait.lack == 'running'
    local lack = is_full and wait.doing ~= 'running' and 'slot' or wait.lack
    say(e, 'waits_for_limit', {limit = wait.limit, lack = 'lack_' .. lack})
    if wait.homes then
        say(e, 'limit_elsewhere', {homes = wait.homes})
    end
    local doing = wait.doing
    if doing and is_full then
        say(e, 'other_keeps_slot', {other = wait.other, doing = 'doing_' .. doing})
    elseif doing then
        say(e, 'other_is_ahead', {other = wait.other, doing = 'doing_' .. doing})
    end
    if wait.cost then
        say(e, 'task_costs', {cost = wait.cost, room = wait.left, rate = wait.rate})
    end
    if wait.n_lines > 0 then
        say(e, 'lines_ahead_at_limit', {count = wait.n_lines})
    end
    if wait.room_at and wait.room_at > e.t.now then
        say(e, 'limit_has_room_soon', {left = wait.room_at - e.t.now})
    end
    if wait.ahead > 0 then
        say(e, 'ahead_at_limit', {ahead = wait.ahead})
    end
end

local function explain_standing(e)
    local workers = not e.r.broadcast and standing.workers_of(e.t.base, e.fn, e.t.now) or {}
    if workers[2] then
        say(e, 'workers_stand_back', {worker = workers[1], count = #workers - 1, fn = e.fn})
    elseif workers[1] then
        say(e, 'worker_stands_back', {worker = workers[1], fn = e.fn})
    end
end

-- If no worker can run the task, adds the reasons why none can.
local function explain_workers(e, group)
    local r, fleet = e.r, e.fleet
    if r.parked == PARKED_FOR_WORKER and r.zone_was_missing then
        say(e, 'needs_zone')
    elseif r.parked == PARKED_FOR_WORKER and r.module then
        say(e, 'needs_module', {fn = e.fn, module = r.module})
    elseif r.parked == PARKED_FOR_WORKER and r.seal then
        say(e, 'needs_key', {key = r.seal})
    end
    if group.workers == 0 then
        say(e, 'no_worker')
    elseif group.resting >= group.workers and group.workers == 1 then
        say(e, 'only_worker_disabled')
    elseif group.resting >= group.workers then
        say(e, 'all_workers_disabled', {workers = group.workers})
    elseif fleet.knowing < 0 then
        say(e, 'fleet_missing', {workers = group.workers})
    elseif fleet.knowing == 0 then
        say(e, 'function_unknown', {fn = e.fn})
    elseif fleet.active == 0 then
        say(e, 'knowing_workers_disabled', {fn = e.fn})
    end
end

-- Says where a task stands whose limits have room.
local function explain_turn(e, turn)
    e.ahead = turn.n_tasks + turn.n_urgent + turn.n_equal
    if e.ahead == 0 then
        say(e, 'next_in_line')
        return
    end
    say(e, 'waits_for_turn')
    if turn.n_tasks > 0 then
        say(e, 'ahead_at_limit', {ahead = turn.n_tasks})
    end
    if turn.n_equal > 0 then
        say(e, 'lines_ahead', {count = turn.n_equal})
    end
    if turn.weight then
        say(e, 'has_weight', {weight = turn.weight})
    end
end

local function explain_position(e, group)
    if e.r.broadcast then
        say(e, 'broadcast_due')
        return
    end
    if e.r.suspect_losses then
        say(e, 'suspect_waits')
    end
    e.ended = group.ended > 0 and group.ended or nil
    local turn, is_in_line = facts.turn(e.t), limit_order.line_of(e.r)
    if is_in_line then
        explain_turn(e, turn)
    elseif e.ahead == 0 then
        say(e, 'next_in_line')
    elseif e.ended then
        say(e, 'in_line', {ahead = e.ahead, left = math.floor(e.ahead * 60000 / e.ended)})
    else
        say(e, 'in_standing_line', {ahead = e.ahead})
    end
    local prefetched = facts.prefetched(e.t)
    if prefetched > 0 then
        say(e, 'prefetched_go_first', {count = prefetched})
    end
    if turn.n_urgent > 0 then
        say(e, 'urgent_lines_go_first')
    elseif turn.n_equal > 0 and not is_in_line then
        say(e, 'lines_get_half')
    end
    if group.parts > 1 then
        say(e, 'parts_take_turns', {parts = group.parts})
    end
    local capacity, busy = e.fleet.capacity, e.fleet.busy
    if capacity == 1 and busy >= 1 then
        say(e, 'only_slot_taken')
    elseif capacity > 1 and busy >= capacity then
        say(e, 'all_slots_taken', {slots = capacity})
    end
end

-- ---- The states --------------------------------------------------------------------------

local function explain_queued(e)
    local group = facts.of_group(e.t)
    explain_holds(e, group)
    if #e.reasons == 0 then
        local wait = facts.limit_wait(e.t)
        e.ahead = wait and wait.ahead or facts.ahead(e.t)
        if wait then
            explain_limit(e, wait)
        end
    end
    local n_before = 0
    if #e.reasons == 0 then
        explain_standing(e)
        n_before = #e.reasons
    end
    -- If no worker can run the task, the user wants to know that even before the task is due.
    explain_workers(e, group)
    if #e.reasons == n_before then
        explain_position(e, group)
    end
    if e.r.next <= e.t.now then
        explain_patch(e)
    end
    if e.fleet.troubled > 0 then
        say(e, 'worker_has_trouble')
    end
    if e.fleet.troubled > 1 then
        say(e, 'workers_have_trouble', {workers = e.fleet.troubled})
    end
end

local UNESCAPED = {['%20'] = ' ', ['%25'] = '%'} -- in r.open_step

local function explain_running(e)
    local r, past = e.r, e.t.now - e.r.start
    if r.broadcast then
        say(e, 'running_everywhere', {past = past, since = r.start, copies = count(r.copies),
                                      ended = count(r.copies) - count(r.open_copies)})
    else
        say(e, 'running', {worker = r.worker, past = past, since = r.start})
    end
    explain_room(e)
    if r.run_waits == 'turn' then
        say(e, 'run_waits_turn')
    elseif r.run_waits then
        say(e, 'run_lingers', {doing = 'doing_' .. r.run_waits})
    end
    if r.open_step then
        local how, name = string.match(r.open_step, '^(%l*):?(.*)$')
        name = string.gsub(name, '%%2[05]', UNESCAPED)
        if r.run_waits then
            say(e, 'step_has_timed_out', {step = name})
        elseif how == 'late' then
            say(e, 'step_is_late', {step = name})
            e.has_named_step = true
        else
            say(e, 'step_is_under_way', {step = name})
        end
    end
    if r.stopping and r.lets_step_end then
        say(e, 'stopping_after_step')
    elseif r.stopping then
        say(e, 'stopping')
    end
    if r.disabled then
        say(e, 'last_run')
    end
end

local function explain_held(e)
    local r = e.r
    if r.status == 'RUNNING' then
        explain_running(e)
    else
        say(e, 'assigned', {worker = r.worker})
    end
    if r.worker == e.fleet.dead_worker or facts.has_lost_worker(e.t) then
        say(e, 'worker_dead')
    end
    local signals = count(r.signals_sent) - count(r.signals_heard)
    if signals > 0 then
        say(e, 'keeps_signals', {count = signals})
    end
end

local function explain_ended(e)
    local r, past = e.r, e.t.now - e.r.stop
    -- The worker of a broadcast is "*".
    if r.start ~= 0 and r.worker ~= '-' and string.sub(r.worker, 1, 1) ~= '*' then
        say(e, 'ended_on_worker', {status = r.status, past = past, at = r.stop, worker = r.worker})
    else
        say(e, 'ended', {status = r.status, past = past, at = r.stop})
    end
end

-- ---- Workflows ---------------------------------------------------------------------------

local function explain_child(e)
    local group, id = string.match(callers.option(e.r), '^([^~/]*)[^/]*/([^@]*)')
    local workflow = string.format('%s/%s', group or '', id or '')
    if e.r.status == 'STOPPED' then
        say(e, 'child_stopped', {workflow = workflow})
    elseif e.r.status ~= 'FAILED' and e.r.status ~= 'TIMEOUT' then
        return
    elseif not e.r.kept_failure then
        say(e, 'child_failed', {workflow = workflow})
    elseif e.r.open_failure then
        say(e, 'child_undo_failed', {workflow = workflow})
    else
        say(e, 'child_undone', {workflow = workflow})
    end
end

-- Adds a reason about a step that has failed. text.lua adds its error.
local function say_failure(e, name, values)
    e.has_named_failure, values.with_error = true, 1
    say(e, name, values)
end

local function explain_failure(e, step)
    if step.kind ~= 'call' then
        say_failure(e, 'step_has_failed', {step = step.name, attempts = step.attempts})
    elseif step.attempts > 1 and e.r.status == 'FAILED' then -- A call counts only its requeues.
        say_failure(e, 'call_has_failed_again', {step = step.name})
    else
        say_failure(e, 'call_has_failed', {step = step.name})
    end
end

-- Names the step that is tried again next, and a failure that has to wait for it.
local function explain_retry(e, step)
    local r, left = e.r, e.r.retry_at - e.t.now
    if r.awaits and left > 0 then
        say_failure(e, 'step_retry_due', {step = step.name, attempts = step.attempts, left = left})
    else
        explain_failure(e, step)
    end
    if r.status == 'RUNNING' then
        say(e, 'retry_waits')
    end
    local held = journal.at(e.t.base, e.t.id, r, r.open_failure)
    if held then
        say(e, 'failure_awaits_retry', {step = held.name})
    end
end

-- Says what a workflow has made of its undos. Returns true if that says where it stands.
local function explain_undos(e)
    local r, phase = e.r, phases.of(e.r)
    local failed = r.ending and journal.at(e.t.base, e.t.id, r, r.failed_step)
    if r.unclean_child then
        say(e, 'child_is_unclean', {child = r.unclean_child})
    end
    if phase == 'undone' then
        say(e, 'has_undone')
    elseif r.undos and (phase == 'waived' or phase == 'aborting') then
        say(e, 'undos_waived')
    elseif phase == 'stuck' then
        say(e, 'undo_has_failed')
    elseif phase == 'owing' then
        say(e, 'owes_undos')
    elseif r.undos and phases.is_ending(r) then
        say(e, 'undoing', {status = r.ending})
    end
    local fn, limit, homes = undo_waits.foreign_limit(e.t.base, e.t.id, r)
    if fn then
        say(e, 'undo_elsewhere', {fn = fn, limit = limit, homes = homes})
    end
    if failed and string.find(failed.name, '#undo$') then
        explain_failure(e, failed)
    end
    return phases.has_turned_back(r)
end

-- Says where a workflow stands, unless an earlier reason has done so.
local function explain_step(e)
    local base, id, r = e.t.base, e.t.id, e.r
    -- Of several failures, a workflow gets the first.
    local failed = journal.at(base, id, r, records.ENDED[r.status] and r.open_failure
        or r.failed_step or r.open_failure)
    if failed and r.retry_at and not records.ENDED[r.status] then
        explain_retry(e, failed)
        return
    elseif e.has_named_step or r.status == 'COMPLETED' then
        return
    end
    local last = journal.at(base, id, r, num(r.step_count - 1))
    if e.step and r.status == 'QUEUED' then
        say(e, 'goes_on_at_step', {step = name_step(e)})
    elseif failed then
        explain_failure(e, failed)
        if r.status == 'RUNNING' and failed.status == 'FAILED' and last
            and last.index ~= failed.index then
            say(e, 'failure_waits')
        end
    elseif last and not r.open_step and not string.find(last.name, '#defaults')
        and not string.find(last.name, '#owed$') then
        local name = last.kind == 'part' and string.match(last.name, '^(.*)#') or last.name
        say(e, 'last_step', {step = name})
    end
    local kept = (r.status == 'FAILED' or r.status == 'TIMEOUT' or r.requeues) and not failed
        and journal.at(base, id, r, r.kept_failure)
    if kept then
        if kept.kind == 'call' and not r.caller then -- A child's text has no room for this.
            say(e, 'ask_child_first')
        end
        say_failure(e, 'failure_stays', {step = kept.name})
    elseif r.status == 'FAILED' and not failed and last and last.status == 'COMPLETED' then
        say(e, 'failed_between_steps')
    end
end

-- Names the last failure that the workflow has caught, as a saga does before it undoes its work.
local function explain_caught(e)
    local step = journal.at(e.t.base, e.t.id, e.r, e.r.open_failure or e.r.kept_failure)
    if step and step.status == 'FAILED' then
        explain_failure(e, step)
    end
end

-- Names the latest of the other waits. The one that counts first may have lost a race long ago.
local function explain_branches(e)
    local count_all, n = count(e.r.step_count), 0
    local all = journal.range(e.t.base, e.t.id, e.r, math.max(count_all - BRANCHES_SEEN, 0),
                              count_all) or {}
    for i = #all, 1, -1 do
        if all[i].status == 'WAITING' and all[i].index ~= e.r.waits_at and n < BRANCHES_NAMED then
            n = n + 1
            say(e, 'also_waits_at_step', {step = all[i].name})
        end
    end
end

-- Names some of the kept signals, because their sender may have misspelt a name.
local function explain_named_signals(e)
    local seen, n = e.step and signals.names_for(e.step) or {}, 0
    for _, signal in ipairs((signals.kept(e.t.base, e.t.id, e.r))) do
        if not seen[signal.name] and n < SIGNALS_NAMED then
            seen[signal.name], n = true, n + 1
            if records.ENDED[e.r.status] then
                say(e, 'signal_unread', {signal = signal.name})
            else
                say(e, 'keeps_named_signal', {signal = signal.name})
            end
        end
    end
end

-- Explains the task `t`. `fleet` may be nil if the task has ended. Returns a table with:
--   status, reasons
--   ahead  how many tasks come before this one, if it is due
--   ended  how many tasks have ended in the last minute, if this one only waits for a worker
function reasons.choose(t, fleet)
    local r = t.r or records.fresh(t.due or 0)
    local e = {t = t, r = r, fn = payloads.function_of(t.task), fleet = fleet, reasons = {}}
    e.step = r.awaits and journal.at(t.base, t.id, r, r.waits_at)
    if records.is_overdue(r, t.now) then
        say(e, 'overdue', {past = t.now - records.deadline(r)})
        e.has_named_step = true -- It will go on at no step.
    elseif r.status == 'QUEUED' then
        explain_queued(e)
    elseif r.status == 'ASSIGNED' or r.status == 'RUNNING' then
        explain_held(e)
    elseif records.ENDED[r.status] then
        explain_ended(e)
    else
        say(e, 'broken')
    end
    -- This warning must come before any advice to requeue, because a long text loses its end.
    if r.caller and not r.detached then
        explain_child(e)
    end
    local is_undoing = r.step_count and explain_undos(e)
    if r.step_count and not is_undoing then
        explain_step(e)
    end
    if r.own_limits then
        say(e, 'step_has_limits', {step = texts.decode(r.wanted_by)})
    end
    if r.has_branches and r.status == 'QUEUED' then
        explain_branches(e)
    end
    if r.named_kept then
        explain_named_signals(e)
    end
    local unset = facts.unset_limit(t)
    if unset then
        say(e, 'limit_unset', {limit = unset})
    end
    if r.step_count and not is_undoing and not e.has_named_failure then
        explain_caught(e)
    end
    return {status = r.status, reasons = e.reasons, ahead = e.ahead, ended = e.ended}
end

return reasons
