-- Gives a task the slots of its limits, either at its start or as a holder.
-- features/limits/limits.lua explains slots and holders, and has the rule that must not break.
local keys = require 'base.keys'
local num = require('base.numbers').num
local turns = require 'base.turns'
local writer = require 'base.writer'
local put = require('base.writer').put
local costs = require 'features.limits.costs'
local limit_state = require 'features.limits.limit_state'
local limit_work = require 'features.limits.limit_work'
local limits = require 'features.limits.limits'
local rates = require 'features.limits.rates'

local add_slot = limit_work.add_slot

local slot_taking = {}

-- Takes the first n of the tasks `ids` out of a line, and out of the order of its limits.
function slot_taking.leave_line(w, line, ids, n)
    for i = 0, line.name ~= line[1] and #line or 0 do
        local key = i == 0 and w.base .. keys.LINE_OF .. line.name
            or w.base .. keys.NAMING_OF .. line[i]
        local list = writer.list(w, 'ZREM', key)
        list.is_ours = list.is_ours or i == 0
        for k = 1, n do
            list[#list + 1] = ids[k]
        end
    end
end

-- Gives a task from the line its slots, and books its start at their rates. `task_costs` is
-- r.costs, or false if no rate counts this run. `at` is the time as text.
function slot_taking.count_start(w, id, line, task_costs, now, at)
    local noted = w.limits or limit_state.new(w)
    for i = 1, #line do
        local name = line[i]
        local limit = noted.values[name] or limits.of(w, name)
        add_slot(w, name, at, id)
        if limit.rate and task_costs ~= false then
            rates.book(rates.of(w, name, limit, now), costs.of(task_costs, i), now)
        end
    end
end

-- Clears the fields that a task needs until it starts, among them those of versions up to 0.3.
function slot_taking.clear_place(r)
    r.keeps_place, r.line_priority, r.line_function = nil, nil, nil
    if r.passed_under or r.turn_in_line or r.former_slot or r.is_unbooked then
        r.passed_under, r.turn_in_line, r.former_slot, r.is_unbooked = nil, nil, nil, nil
    end
end

-- Records the start of the task with the record `r`, which comes from its line or is a holder. A
-- workflow that wakes has started before, so no rate counts it.
function slot_taking.note_start(w, id, r, now)
    local noted = w.limits or limit_state.new(w)
    local line = limits.names(r.limits)
    local task_costs = r.costs
    if r.is_waking then
        task_costs = false
    end
    slot_taking.count_start(w, id, line, task_costs, now, num(now))
    for _, name in ipairs(r.slot and line or {}) do
        noted.taken[name].n_holders = (noted.taken[name].n_holders or 0) + 1
        put(w, 'ZREM', w.base .. keys.NAMING_OF .. name, id)
        if limits.of(w, name).rate then -- Only now can it tell when it has room again.
            limit_state.touch(w, '+' .. name)
        end
    end
    slot_taking.clear_place(r)
    r.slot = r.slot or num(now)
    if r.is_waking then
        r.is_waking, r.is_unbooked = nil, limits.has_rate(w, r) and '1' or nil
    end
end

-- Gives `member` a slot of the limit, and keeps its cost free at the rate without booking it.
function slot_taking.keep_free(w, member, name, cost)
    local arguments = add_slot(w, name, num(-cost), member)
    local noted = w.limits
    arguments.n_promises = (arguments.n_promises or 0) + 1
    noted.promised = noted.promised or {}
    noted.promised[name] = (noted.promised[name] or 0) + math.max(cost, 1)
end

-- Makes a holder of a task that has come from its line with `score`. If it has to wait in a queue,
-- r.slot is its place there. With `running`, that is the end, so that customers take turns.
function slot_taking.promise(w, id, r, score, now)
    for i, name in ipairs(limits.names(r.limits)) do
        slot_taking.keep_free(w, id, name, r.is_waking and 0 or costs.of(r.costs, i))
        put(w, 'ZADD', w.base .. keys.NAMING_OF .. name, r.keeps_place and '0' or score, id)
    end
    -- A 0 would read as no slot.
    r.slot = num(limits.any_has(w, r, 'running') and now or math.max(r.next, 1))
end

-- Returns the turn (base/turns.lua) that a task with slots had in its line.
function slot_taking.turn_of_holder(w, id, r)
    local score = r.status ~= 'RUNNING' and not r.keeps_place
        and redis.call('ZSCORE', w.base .. keys.NAMING_OF .. limits.names(r.limits)[1], id)
    return score and turns.turn_of(score) or tonumber(r.turn_in_line or r.turn or 0) or 0
end

return slot_taking
