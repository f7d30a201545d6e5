-- Takes back the slots of a task that ends, is parked or waits again, and puts it into its line.
-- features/limits/limits.lua explains slots and lines, and has the rule that must not break.
local keys = require 'base.keys'
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local turns = require 'base.turns'
local put = require('base.writer').put
local placement = require 'task.placement'
local limit_state = require 'features.limits.limit_state'
local limit_work = require 'features.limits.limit_work'
local limits = require 'features.limits.limits'
local offers = require 'features.fleet.offers'
local sessions = require 'features.limits.sessions'
local slot_taking = require 'features.limits.slot_taking'

local arguments_for, line_name = limit_work.arguments_for, placement.line_name

-- How long a parked task keeps its slots until assign checks that a worker can still run it, in ms.
-- This has to be longer than the longest pause between two trials of a circuit breaker.
local SOUGHT_MS = 90000
local LINES_READ = 10 -- With more lines at a key, open_behind() has all lines of the group looked at.

local slot_return = {}

-- Clears r.sought_by, and cancels the timer that would take the task's slots away later. park()
-- explains both.
function slot_return.end_seeking(w, id, r)
    if not r.sought_by then
        return
    elseif r.slot then
        put(w, 'ZREM', w.base .. keys.TIMERS, '-' .. id)
    end
    r.sought_by = nil
end

-- Removes a task from the sets :slots of the limits of `line`. Other tasks may start then.
function slot_return.give_back(w, id, line)
    local noted = w.limits or limit_state.new(w)
    local known = noted.freed and noted.freed[line]
    if known then -- The line has one limit, which the call has met.
        known[#known + 1] = id
        return
    end
    local names = limits.names(line)
    noted.freed = noted.freed or {}
    for i = 1, #names do
        local ids = arguments_for(noted.freed, names[i])
        ids[#ids + 1] = id
    end
end

-- Takes away the task's slots, and its place in the order of its limits. moves.leave() takes the
-- task out of the line itself.
function slot_return.free_slots(w, id, r)
    local names, is_waiting = limits.names(r.limits), r.status ~= 'RUNNING' or not r.slot
    slot_return.give_back(w, id, r.limits)
    if not r.slot then
        limit_state.touch(w, '=' .. line_name(r))
    end
    for i = 1, is_waiting and (r.slot or r.parked or line_name(r) ~= names[1]) and #names or 0 do
        put(w, 'ZREM', w.base .. keys.NAMING_OF .. names[i], id)
        if r.slot and limits.of(w, names[i]).rate then
            limit_state.touch(w, '+' .. names[i])
        end
    end
    slot_return.end_seeking(w, id, r)
    if r.wanted_until then -- See features/limits/step_waits.lua.
        put(w, 'ZREM', w.base .. keys.TIMERS, '-' .. id)
    end
    slot_taking.clear_place(r)
    r.slot = nil
end

-- Returns true if the work of a task with slots has begun, so that it keeps its place. A run that
-- was lost or released, or has held its limit, is different. Its task keeps its old due time, which
-- puts it at the front of its line anyway. So it counts only if the order has to be strict.
local function is_under_way(w, r)
    local is_cut_off = r.token == '-' or r.has_held
    return r.status == 'RUNNING' and (not is_cut_off or limits.runs_in_order(w, r))
        or r.times_failed ~= r.earlier_failures or r.turn_in_line == 'first'
end

-- Like free_slots(), for a task that goes back to its line. If it is under way, it keeps its place.
-- Returns the turn that the task had in its line, or a false value if it had no slots.
function slot_return.step_back(w, id, r)
    local keeps_place = r.keeps_place or r.slot and is_under_way(w, r)
    local turn = r.slot and slot_taking.turn_of_holder(w, id, r)
    slot_return.free_slots(w, id, r)
    r.keeps_place = keeps_place and '1' or nil
    return turn
end

-- Returns a live worker that has named the FUNCTION or FUNCTION@KEY, or nil. A call reads the
-- workers only once.
function slot_return.worker_with(w, fn, now)
    local noted = w.limits or limit_state.new(w)
    noted.served = noted.served or offers.functions_served(w.base, now)
    return noted.served[fn]
end

function slot_return.worker_for(w, r, task, now)
    return not r.zone_was_missing and slot_return.worker_with(w, payloads.asked_as(r, task), now)
        or nil
end

-- Returns a live worker that can run the task, or nil.
--
-- Redis does not know the functions of every worker. So a worker that takes a task out of parking
-- and has to put it back into its line also writes its name into r.sought_by. The task could
-- otherwise go round for ever between that worker and one that parks it.
function slot_return.seeker_of(w, r, task, now)
    local lease = r.sought_by and not offers.is_resting(w.base, r.sought_by)
        and offers.may_have(w.base, r.sought_by, payloads.asked_as(r, task))
        and redis.call('ZSCORE', w.base .. keys.WORKERS, r.sought_by)
    return lease and tonumber(lease) >= now and r.sought_by
        or slot_return.worker_for(w, r, task, now)
end

-- Prepares a task for being parked. `score` is its score in its line, if it comes from there.
--
-- The task becomes or stays a holder if another live worker can run it. Otherwise it would lose
-- each turn to the workers that cannot. A task that nobody can run has no slots, so that it blocks
-- no others.
function slot_return.park(w, id, r, task, score, now)
    local worker = (score or r.slot) and slot_return.seeker_of(w, r, task, now)
    if not worker then
        slot_return.end_seeking(w, id, r)
        return
    elseif score then
        slot_taking.promise(w, id, r, score, now)
    end
    slot_return.seek(w, id, r, worker, now)
end

-- Lets a parked holder keep its slots for the worker, for a while.
function slot_return.seek(w, id, r, worker, now)
    local noted = w.limits or limit_state.new(w)
    r.sought_by, noted.has_moved_lines = worker, true
    put(w, 'ZADD', w.base .. keys.TIMERS, num(now + SOUGHT_MS), '-' .. id)
end

-- Enters a task into the order of its limits, and has its line looked at.
local function enter_order(w, id, r, score)
    local name, names = line_name(r), limits.names(r.limits)
    local only = r.blocks and r.listens and sessions.of(r) -- Its children may need its other limits.
    for i = 1, #names do
        if name ~= names[1] or r.parked then
            local is_first = r.keeps_place and (not only or only[names[i]])
            put(w, 'ZADD', w.base .. keys.NAMING_OF .. names[i], is_first and '0' or score, id)
        elseif not r.is_new then -- It may be there from a time when it was parked.
            put(w, 'ZREM', w.base .. keys.NAMING_OF .. names[i], id)
        end
        if not r.is_new and limits.of(w, names[i]).running == 1 then
            limit_state.touch(w, '+' .. names[i]) -- The task may have held up others there.
        end
    end
    if not r.parked and r.is_new ~= 'behind' then
        limit_state.touch(w, '=' .. name)
    end
end

-- Keeps a task that stands in no line first in the order of the keys that it blocks.
local function keep_blocking(w, id, r)
    for _, name in ipairs(r.blocks and sessions.of(r) or {}) do
        put(w, 'ZADD', w.base .. keys.NAMING_OF .. name, '0', id)
        r.keeps_place = '1'
    end
end

-- Opens the other limits of the lines that wait at the keys of a task, because it begins to wait for its
-- children. Later tasks may pass those lines now: see obstacles.first_in_order().
local function open_behind(w, r)
    for _, key in ipairs(sessions.of(r)) do
        local waiting = redis.pcall('ZRANGE', w.base .. keys.TURNS_OF .. key, '0', num(LINES_READ))
        for _, line in ipairs(waiting) do
            for _, name in ipairs(limits.names(line)) do
                if name ~= key and limits.of(w, name).running == 1 then
                    limit_state.touch(w, '+' .. name)
                end
            end
        end
        if #waiting > LINES_READ then
            limit_state.touch(w, '*')
        end
    end
end

-- Prepares a task for becoming QUEUED and due at `due`: takes back its slots, and enters it in the
-- order of its limits. The caller then adds it to its set, with the turn that this returns. `r`
-- still has its old status, and r.is_new is set if the task has just been created. Its value is
-- 'behind' if the task will not be the first of its line. If the task is to enter the line of its
-- function, r.left_for is that function.
--
-- A task that gives back its slots may keep its place. Call free_slots() first if it must not.
function slot_return.line_up(w, id, r, due, turn)
    local former = r.status == 'QUEUED' and not r.is_new and not r.slot and line_name(r)
    if r.blocks and sessions.awaits_children(r) then
        open_behind(w, r)
    end
    if r.open_parents then -- The task enters its line only when its parents have ended.
        slot_return.free_slots(w, id, r)
        keep_blocking(w, id, r)
        return turn
    elseif r.slot and r.status == 'QUEUED' and not r.disabled and (r.sought_by or not r.parked) then
        return turn -- A holder stays one.
    elseif r.slot or r.disabled then
        local old_turn = slot_return.step_back(w, id, r)
        turn = due == r.next and old_turn or turn
    elseif r.is_waking and limits.has_rate(w, r) and not limits.runs_in_order(w, r) then
        -- It has given up its place for its children, but must not stand behind tasks that wait
        -- for the rate.
        r.keeps_place = '1'
    end
    if r.disabled then
        keep_blocking(w, id, r)
        return turn
    elseif r.keeps_place then
        r.keeps_place = r.is_waking and '2' or '1'
    end
    r.line_priority, r.line_function = r.priority, r.left_for
    if former and (r.parked or former ~= line_name(r)) then
        put(w, 'ZREM', w.base .. keys.LINE_OF .. former, id)
        limit_state.touch(w, '=' .. former)
    end
    enter_order(w, id, r, turns.score_of(due, turn))
    return turn
end

return slot_return
