-- Decides what assign does with each due task. Usually the worker gets it. A task may also
-- expire, be parked, go back to wait for its limits, or fail because its data is damaged.
local bounds = require 'base.bounds'
local keys = require 'base.keys'
local payloads = require 'base.payloads'
local reads = require 'base.reads'
local records = require 'base.records'
local turns = require 'base.turns'
local put = require('base.writer').put
local moves = require 'task.moves'
local dooms = require 'features.ending.dooms'
local breaker = require 'features.limits.breaker'
local broadcasts = require 'features.links.broadcasts'
local damage = require 'features.ending.damage'
local events = require 'features.observing.events'
local functions = require 'features.fleet.functions'
local leaked_slots = require 'features.limits.leaked_slots'
local limit_order = require 'features.limits.limit_order'
local limit_work = require 'features.limits.limit_work'
local memory_waits = require 'features.values.memory_waits'
local namesakes = require 'features.fleet.namesakes'
local obstacles = require 'features.limits.obstacles'
local slot_return = require 'features.limits.slot_return'
local slot_taking = require 'features.limits.slot_taking'
local assignment = require 'assigning.assignment'

local FIRE_STEP = 5 -- how many due broadcasts a call starts
-- A call reads on behind the tasks that it sets aside, until it has set so many aside. The worker's
-- slot is idle meanwhile, so a call for each of them would be too slow.
local ASIDE_MAX = 60

local hand_out = {}

-- Fails a task whose payload or record is lost, so that somebody notices.
local function fail_damaged(a, id, r, task)
    if not records.ENDED[r.status] then
        local why = task and r.status == 'BROKEN' and 'its state record cannot be read'
            or 'what was queued is gone'
        damage.lose(a.w, id, r, a.now, a.now_us, task, why)
    end
end

local function expire(a, id, r, task)
    moves.leave(a.w, id, r, task)
    r.token, r.worker = '-', '-'
    local verb = events.tell_as(a.w, 'expire')
    moves.finish(a.w, id, r, 'EXPIRED', a.now)
    events.tell_as(a.w, verb)
end

-- Moves a task that this worker cannot run to the queue of its function, or of its module.
local function park(a, id, score, r, task)
    local turn, module = turns.turn_of(score), namesakes.other_module(a, task)
    r.parked, r.module = '1', nil
    if module then
        namesakes.park(a, r, task, module)
    end
    if r.limits then
        slot_return.park(a.w, id, r, task, r.score_in_line, a.now)
    end
    if r.score_in_line and r.slot == a.now_text then -- It joins the end, in the order of the turns.
        turn = a.n_looks
    end
    moves.requeue(a.w, id, r, r.next, task, turn)
end

-- Returns the task's FUNCTION or FUNCTION@KEY if the task comes from a line, and belongs in the line
-- of that function because only other workers have it.
local function function_of_others(a, r, task)
    local fn = r.score_in_line and payloads.asked_as(r, task)
    return fn and not a.known[fn] and slot_return.seeker_of(a.w, r, task, a.now) and fn
end

-- Returns true if a parked task cannot go straight to the worker, and must be queued again first.
-- There are two cases:
-- - The task gave up its slots when it was parked, so it has to return to its line.
-- - A circuit breaker has parked a suspect, which is a task that may have killed a worker. Workers
--   take suspects one at a time from a queue of their own, so the task has to go back there.
local function must_queue_again(r)
    return r.parked and r.limits and not r.slot or r.suspect_losses and r.parked == breaker.HELD
end

-- Gives an undamaged task to the worker, or moves it to another queue.
local function take_or_move(a, due, id, score, r, task)
    local tally = assignment.tally_for(a, task, r)
    local b = a.breakers and tally and a.breakers[tally.fn]
    local fn = not tally and function_of_others(a, r, task)
    if fn and fn == due.line.fn then
        due.is_for_others = true
        return
    elseif fn then
        r.left_for = fn
        moves.requeue(a.w, id, r, r.next, task, turns.turn_of(score))
    elseif not tally then
        park(a, id, score, r, task)
    elseif a.has_heavy and memory_waits.applies(a.w, r, tally.fn, a.now) then
        memory_waits.put_off(a.w, id, r, tally.fn, task, a.now)
    elseif b and not breaker.admit(a.w, b, id, r, task, turns.turn_of(score)) then
        -- breaker.admit has parked the task, so nothing is left to do.
    elseif must_queue_again(r) then
        r.parked, r.sought_by = nil, r.limits and a.worker
        moves.requeue(a.w, id, r, r.next, task, turns.turn_of(score))
    elseif r.suspect_losses and r.score_in_line then -- It takes its slots along to that queue.
        slot_taking.promise(a.w, id, r, score, a.now)
        moves.requeue(a.w, id, r, r.next, task, turns.turn_of(score))
    else
        if r.first_due then
            memory_waits.finish(r)
        end
        assignment.take(a, id, task, r, tally)
        return
    end
    a.has_more = true -- The worker did not get this task, so it still has room for another.
end

-- Gives the task the options that its function has now. If that changes its limits, the task has to
-- wait for those, and the function returns true.
local function follow_function(a, id, score, r, task)
    local line, positions = functions.follow(a.w, r, payloads.function_of(task))
    r.inherited_limits = positions
    if line == r.limits then
        return false
    end
    local fault = functions.fault_of(a.base, id, line)
    local turn = r.slot and slot_taking.turn_of_holder(a.w, id, r) or turns.turn_of(score)
    if fault then
        r.inherited_limits = nil
        moves.leave(a.w, id, r, task)
        r.token, r.worker = '-', '-'
        moves.finish(a.w, id, r, 'FAILED', a.now, '{"error":"' .. fault .. '"}')
        return true
    elseif r.limits then
        slot_return.free_slots(a.w, id, r)
    end
    functions.change_limits(a.w, r, payloads.function_of(task), line)
    r.parked = nil
    moves.requeue(a.w, id, r, r.next, task, turn)
    return true
end

-- Deals with the i-th task of `due`. If it has to stay first in its line, this sets
-- due.blocked_until, or due.is_for_others if it only waits for another worker.
local function decide(a, due, i)
    local id, score, text, task = due.ids[i], due.scores[i], due.states[i], due.tasks[i]
    score = score or redis.call('ZSCORE', a.base .. keys.LINE_OF .. due.line.name, id)
    local r = text and records.decode(text) or records.fresh(score, task)
    if due.line and not r.limits and text and task and r.status == 'QUEUED' then
        leaked_slots.restore_limits(a.w, id, r, task, due.line)
    end
    if r.limits then
        limit_work.charge(a.w, r.limits)
        r.score_in_line = due.line and score
    end
    if not task or task == damage.LOST or r.status == 'BROKEN' then
        fail_damaged(a, id, r, task)
    elseif r.status ~= 'QUEUED' or limit_order.line_of(r) ~= (due.line and due.line.name) then
        -- The record says that the task does not belong in this queue. Do nothing here: the
        -- caller removes the id from the queue.
    elseif (records.deadline(r) or a.now) < a.now then
        expire(a, id, r, task)
        a.has_more = true
    elseif due.line and dooms.ends_at(a.base, r, a.now) then
        due.blocked_until = dooms.ends_at(a.base, r, a.now)
    elseif r.inherits and not r.own_limits and follow_function(a, id, score, r, task) then
        a.has_more = true
    elseif r.slot and obstacles.stop_holder(a.w, id, r, a.now)
        or r.limits and r.parked and not r.slot
            and obstacles.is_out_of_order(a.w, id, r, score) then
        local turn = slot_return.step_back(a.w, id, r) or turns.turn_of(score)
        r.parked = nil
        moves.requeue(a.w, id, r, r.next, task, turn)
        a.has_more = true
    else
        take_or_move(a, due, id, score, r, task)
    end
end

-- Deals with the tasks in `due` (see assigning/pick.lua), from the first on, until the worker has
-- enough. Returns how many tasks were dealt with. The caller removes those tasks from their queue.
function hand_out.tasks(a, due)
    local ids, i = due.ids, 1
    while ids[i] and a.taken < a.n_wanted and not a.w.is_spent do
        local after = assignment.take_simple(a, due, i)
        if after == i and not a.expired[ids[i]] then
            decide(a, due, i)
            if due.blocked_until or due.is_for_others then
                break
            end
        end
        i = after > i and after or i + 1
    end
    return i - 1
end

-- Returns false if one of three budgets is used up: assignment.BYTES_MAX, ASIDE_MAX, or the work on
-- limits, for which features/limits/limit_work.lua sets w.is_spent.
function hand_out.has_budget(a)
    return a.bytes <= assignment.BYTES_MAX and not a.w.is_spent and a.n_aside < ASIDE_MAX
end

-- In a group with large tasks, shortens the list `ids` until their payloads fit into
-- assignment.BYTES_MAX. If the worker has got no task in this call yet, the first id always
-- stays.
function hand_out.drop_what_does_not_fit(a, ids)
    for i = 1, a.has_large and #ids or 0 do
        a.bytes = a.bytes + redis.call('HSTRLEN', a.k.TASK, ids[i])
        if a.bytes > assignment.BYTES_MAX and (i > 1 or a.taken > 0) then
            for j = #ids, i, -1 do
                ids[j] = nil
            end
            break
        end
    end
end

-- Like tasks(), for a `due` that has only `ids` and `scores`. If the tasks come from a line, whose
-- limits have room for them all, it also has that `line`, and may lack the scores.
function hand_out.page(a, due)
    hand_out.drop_what_does_not_fit(a, due.ids)
    if not due.ids[1] then
        return 0
    end
    due.states, due.tasks = reads.fetch(a.states.key, due.ids), reads.fetch(a.k.TASK, due.ids)
    local taken = a.taken
    local n = hand_out.tasks(a, due)
    a.states.is_ours = true -- :state was just read as a hash, so flush need not check its type.
    a.n_aside = a.n_aside + n - (a.taken - taken)
    return n
end

-- Gives the worker its copies of broadcasts. A copy that the worker cannot run ends as SKIPPED.
local function take_copies(a)
    local w, base = a.w, a.base
    local most = math.min(a.n_copies, bounds.COPIES_STEP)
    for _, id in ipairs(broadcasts.due_copies(w, a.worker, a.now, most)) do
        local r, task = reads.look_up(base, id)
        -- A large payload is stored only once, with the broadcast, and not with each copy. So
        -- read it from the broadcast.
        task = r and r.copy_of and redis.call('HGET', base .. keys.TASK, r.copy_of) or task
        a.bytes = a.bytes + #(task or '')
        if a.bytes > assignment.BYTES_MAX and #a.reply > 3 then
            break
        end
        put(w, 'ZREM', base .. keys.CAST_OF .. a.worker, id)
        if r and r.status == 'QUEUED' then
            local tally = assignment.tally_for(a, task, r)
            if tally then
                assignment.take(a, id, task, r, tally, true)
                a.n_copies = a.n_copies - 1
            else
                moves.leave(w, id, r, task)
                moves.finish(w, id, r, 'SKIPPED', a.now)
            end
        end
    end
end

-- Gives the worker its copies of broadcasts, and then makes the copies of broadcasts that
-- have become due. The worker gets the new copies with its next call.
function hand_out.broadcasts(a)
    if not a.has_rare_tasks then
        return
    end
    take_copies(a)
    if not a.rests and broadcasts.fire_due(a.w, a.now, a.now_us, FIRE_STEP) > 0 then
        a.has_more = true
    end
end

return hand_out
