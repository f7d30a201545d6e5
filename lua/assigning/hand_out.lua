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
local breaker = require 'features.breaker'
local broadcasts = require 'features.broadcasts'
local damage = require 'features.damage'
local events = require 'features.events'
local functions = require 'features.functions'
local limits = require 'features.limits'
local namesakes = require 'features.namesakes'
local assignment = require 'assigning.assignment'

local FIRE_STEP = 5 -- how many due broadcasts a call starts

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

-- Returns the task's turn (base/turns.lua), so that the task can keep it in another set. The turn
-- is normally the fraction of the task's score. But a task that has passed its limits got a new
-- score when it passed, and its old turn is stored in its record.
local function turn_of(r, score)
    return limits.turn_in_line(r) or turns.turn_of(score)
end

-- Moves a task that this worker cannot run to the queue of its function, or of its module.
local function park(a, id, score, r, task)
    local module = namesakes.other_module(a, task)
    r.parked, r.module = '1', nil
    if module then
        namesakes.park(a, r, task, module)
    end
    limits.park(a.w, id, r, task, a.now)
    moves.requeue(a.w, id, r, r.next, task, turn_of(r, score))
end

-- Returns true if a parked task cannot go straight to the worker, and must be queued again first.
-- There are two cases:
-- - The task gave up its slots when it was parked, so it has to pass its limits again.
-- - A circuit breaker has parked a suspect, which is a task that may have killed a worker. Workers
--   take suspects one at a time from a queue of their own, so the task has to go back there.
local function must_queue_again(r)
    return r.limits and not r.slot or r.suspect_losses and r.parked == breaker.HELD
end

-- Gives an undamaged task to the worker, or moves it to another queue.
local function take_or_move(a, id, score, r, task)
    local tally = assignment.tally_for(a, task, r)
    local b = a.breakers and tally and a.breakers[tally.fn]
    if not tally then
        park(a, id, score, r, task)
    elseif b and not breaker.admit(a.w, b, id, r, task, turn_of(r, score)) then
        -- breaker.admit has parked the task, so nothing is left to do.
    elseif must_queue_again(r) then
        r.parked, r.sought_by = nil, r.limits and a.worker
        moves.requeue(a.w, id, r, r.next, task, turns.turn_of(score))
    else
        assignment.take(a, id, task, r, tally)
        return
    end
    a.has_more = true -- The worker did not get this task, so it still has room for another.
end

-- Gives the task the options that its function has now. If that changes its limits, the task has to
-- wait for those, and the function returns true.
local function follow_function(a, id, score, r, task)
    local line, places = functions.follow(a.w, r, payloads.function_of(task))
    r.inherited_limits = places
    if line == r.limits then
        return false
    end
    local fault, turn = functions.fault_of(a.base, line), turn_of(r, score)
    if fault then
        r.inherited_limits = nil
        moves.leave(a.w, id, r, task)
        r.token, r.worker = '-', '-'
        moves.finish(a.w, id, r, 'FAILED', a.now, '{"error":"' .. fault .. '"}')
        return true
    elseif r.limits then
        limits.free_slots(a.w, id, r)
    end
    r.limits, r.parked = line, nil
    moves.requeue(a.w, id, r, r.next, task, turn)
    return true
end

-- Deals with one due task. `text` is its stored record, if there is one.
local function decide(a, id, score, text, task)
    local r = text and records.decode(text) or records.fresh(score, task)
    if r.limits then
        limits.charge(a.w, r.limits)
    end
    if not task or task == damage.LOST or r.status == 'BROKEN' then
        fail_damaged(a, id, r, task)
    elseif r.status ~= 'QUEUED' or r.limits and not r.slot and not r.parked then
        -- The record says that the task does not belong in this queue. Do nothing here: the
        -- caller removes the id from the queue.
    elseif (records.deadline(r) or a.now) < a.now then
        expire(a, id, r, task)
        a.has_more = true
    elseif r.inherits and follow_function(a, id, score, r, task) then
        a.has_more = true
    elseif r.limits and limits.is_tightened(a.w, r) then
        -- One of the task's limits has become stricter, so the task has to wait for its limits
        -- again.
        r.parked = nil
        moves.requeue(a.w, id, r, r.next, task, limits.step_back(a.w, id, r)
                      or turns.turn_of(score))
        a.has_more = true
    else
        take_or_move(a, id, score, r, task)
    end
end

-- Deals with the tasks in `due` (see assigning/pick.lua), from the first on, until the worker has
-- enough. Returns how many tasks were dealt with. The caller removes those tasks from their queue.
function hand_out.tasks(a, due)
    local ids, i = due.ids, 1
    while ids[i] and a.taken < a.n_wanted and not a.w.is_spent do
        local after = assignment.take_simple(a, due, i)
        if after == i and not a.expired[ids[i]] then
            decide(a, ids[i], due.scores[i], due.states[i], due.tasks[i])
        end
        i = after > i and after or i + 1
    end
    return i - 1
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
