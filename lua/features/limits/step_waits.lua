-- Lets a workflow wait for the limits of a step that has found no room (features/limits/step_slots.lua).
--
-- While it waits, r.limits has its own limits and those of the step. So it is an ordinary task in a
-- line, and the scheduler knows nothing of steps. Its own limits cost it nothing there.
--
-- If another branch can go on earlier, the workflow gets its own limits back, and runs. The step then
-- asks again. It keeps the time of its first refusal, and so its place in the line.
--
-- Fields of a record:
--   wanted, wanted_costs     the limits and costs of the first step of the run that has found no room
--   wanted_by, wanted_since  the name of that step (base/texts.lua), and since when it has waited
--   wanted_until             when another branch has to go on. The entry "-ID" of :timers has that
--                            time. Set it to 0 and requeue the task to end the wait at once
--   own_limits, own_costs    what r.limits and r.costs were before the wait. "-" means no limits
--   waits_for_slots          only during the report of a pause. It is not stored
local keys = require 'base.keys'
local num = require('base.numbers').num
local texts = require 'base.texts'
local put = require('base.writer').put
local costs = require 'features.limits.costs'
local limit_order = require 'features.limits.limit_order'
local limits = require 'features.limits.limits'
local lines = require 'features.limits.lines'
local slot_return = require 'features.limits.slot_return'
local step_slots = require 'features.limits.step_slots'

local max, min = math.max, math.min

-- A workflow stands in only one line. So a step with other limits asks again when the wait has
-- doubled, within these bounds.
local AGAIN_MS_MIN, AGAIN_MS_MAX = 1000, 300000

local step_waits = {}

-- Returns the limits of the workflow and of `wish` together, as a sorted list, and their costs.
function step_waits.joined(r, wish)
    local all, given = {}, {}
    for i, name in ipairs(limits.names(wish.limits)) do
        all[i], given[name] = name, costs.of(wish.costs, i)
    end
    for _, name in ipairs(limits.names(r.limits or '')) do
        if not given[name] then
            all[#all + 1], given[name] = name, 0
        end
    end
    table.sort(all)
    return all, given
end

-- Forgets that a step has waited.
function step_waits.forget(r)
    r.wanted, r.wanted_costs, r.wanted_until, r.wanted_by, r.wanted_since = nil, nil, nil, nil, nil
end

-- Notes whether the step `name` has got the slots of `wish`.
function step_waits.note(r, name, wish, has_slots, now)
    local by = texts.encode(name)
    if has_slots then
        if r.wanted_by == by then
            step_waits.forget(r)
        end
    elseif not r.wanted then
        r.wanted_since = r.wanted_by == by and r.wanted_since or num(now)
        r.wanted_by, r.wanted, r.wanted_costs = by, wish.limits, wish.costs
    elseif r.wanted ~= wish.limits and not r.wanted_until then
        r.wanted_until = num(now + min(max(now - r.wanted_since, AGAIN_MS_MIN), AGAIN_MS_MAX))
    end
end

-- Called when a run with r.wanted pauses. `due` is when its other waits end, or nil if they have no
-- end. Returns when the workflow is due.
function step_waits.pause(r, due, now)
    if due and due <= now then
        return due
    end
    due = min(due or math.huge, tonumber(r.wanted_until or math.huge))
    r.waits_for_slots, r.wanted_until = true, due < math.huge and num(due) or nil
    return min(tonumber(r.wanted_since), now)
end

local function begin_wait(w, id, r)
    local all, given = step_waits.joined(r, {limits = r.wanted, costs = r.wanted_costs})
    if r.limits then
        local keeps_place = r.slot and limits.runs_in_order(w, r)
        slot_return.free_slots(w, id, r)
        r.keeps_place = keeps_place and '1' or nil
    end
    r.own_limits, r.own_costs, r.is_waking = r.limits or '-', r.costs, nil
    r.limits, r.costs = table.concat(all, '+'), costs.encode(all, given)
end

local function restore(r)
    r.limits, r.costs = limits.own(r)
    r.own_limits, r.own_costs, r.is_waking = nil, nil, r.limits and '1'
end

-- Takes a workflow that waits out of its line, and gives it its own limits again. The caller queues
-- or ends it.
function step_waits.end_wait(w, id, r)
    local line, keeps_place = limit_order.line_of(r), r.keeps_place
    if line then
        put(w, 'ZREM', w.base .. keys.LINE_OF .. line, id)
    end
    slot_return.free_slots(w, id, r)
    restore(r)
    r.keeps_place, r.wanted, r.wanted_costs, r.wanted_until = r.limits and keeps_place, nil, nil, nil
end

-- Called before a task with r.wanted_by is queued. `r` still has the status that it had before.
function step_waits.on_requeue(w, id, r)
    local may_wait = r.awaits and r.wanted_until ~= '0'
    if r.own_limits and not may_wait then
        step_waits.end_wait(w, id, r)
    elseif r.waits_for_slots and may_wait then
        begin_wait(w, id, r)
    elseif r.status == 'RUNNING' and not r.wanted and r.token ~= '-' then
        step_waits.forget(r) -- The run has not come to that step again.
    elseif not r.own_limits then
        r.wanted, r.wanted_costs, r.wanted_until = nil, nil, nil
    end
    r.waits_for_slots = nil
    if r.wanted_until then
        lines.set_timer(w, '-' .. id, r.wanted_until + 0)
    end
end

-- Called when a workflow that has waited becomes RUNNING, before it takes the slots of its own limits.
function step_waits.wake(w, id, r)
    if r.slot then -- It was a holder.
        slot_return.give_back(w, id, r.limits)
        for _, name in ipairs(limits.names(r.limits)) do
            put(w, 'ZREM', w.base .. keys.NAMING_OF .. name, id)
        end
    end
    if r.wanted_until then
        put(w, 'ZREM', w.base .. keys.TIMERS, '-' .. id)
    end
    restore(r)
    step_slots.promise(w, id, r, {limits = r.wanted, costs = r.wanted_costs})
    r.wanted, r.wanted_costs, r.wanted_until = nil, nil, nil
    r.slot, r.keeps_place, r.line_priority, r.line_function = nil, nil, nil, nil
end

return step_waits
