-- Gives a step of a workflow the slots of its limits, for as long as the step is at work. If there is
-- no room, the run pauses: see features/limits/step_waits.lua.
--
-- In :slots:LIMIT, a step is "ID#STEP", where STEP is a digest of its name. The hash :taken:ID maps
-- STEP to "START LIMITS COSTS", in the forms of r.limits and r.costs. A step takes no slot of a limit
-- that its workflow has itself, but pays the rate.
--
-- A workflow that has waited for a step's limits begins its run with a *promise*, whose STEP is empty.
-- It keeps the slots and the costs free during the replay, as a holder does. The first step with those
-- limits gets them, and only then does a rate book its cost.
--
-- Fields of a record:
--   has_taken      the run may have that hash
--   step_has_held  a step of the run has held a limit, so the run's report must not do that again
--
-- The rule that must not break: no slot of a step outlasts its run.
local keys = require 'base.keys'
local num = require('base.numbers').num
local put = require('base.writer').put
local costs = require 'features.limits.costs'
local limit_holds = require 'features.limits.limit_holds'
local limit_state = require 'features.limits.limit_state'
local limit_work = require 'features.limits.limit_work'
local limits = require 'features.limits.limits'
local obstacles = require 'features.limits.obstacles'
local rates = require 'features.limits.rates'
local slot_return = require 'features.limits.slot_return'
local slot_taking = require 'features.limits.slot_taking'

local format, match = string.format, string.match

local STEPS_MAX = 50 -- how many steps of a run have slots at once
local PROMISE = ''

local step_slots = {}

local function key_of(base, id)
    return base .. keys.TAKEN_OF .. id
end

local function digest_of(name)
    return string.sub(redis.sha1hex(name), 1, 16)
end

-- Returns an entry of :taken:ID as a table with `start`, `limits` and `costs`, or nil.
local function decode(text)
    local start, names, its_costs = match(text or '', '^(%d+) (%S+) (%S*)$')
    return start and {start = start + 0, limits = names, costs = its_costs ~= '' and its_costs or nil}
end

local function note(w, id, r, step, start, wish)
    put(w, 'HSET', key_of(w.base, id), step, format('%d %s %s', start, wish.limits, wish.costs or ''))
    r.has_taken = '1'
end

local function free(w, id, step, taken)
    slot_return.give_back(w, format('%s#%s', id, step), taken.limits)
    for _, name in ipairs(step == PROMISE and limits.names(taken.limits) or {}) do
        if limits.of(w, name).rate then -- Only now can it tell when it has room again.
            limit_state.touch(w, '+' .. name)
        end
    end
end

-- Returns the limits of the workflow itself, as a set.
local function own_slots(r)
    local own = {}
    for _, name in ipairs(limits.names(r.limits or '')) do
        own[name] = true
    end
    return own
end

-- Gives a run that begins the promise for `wish`, which has the `limits` and `costs` of a step.
function step_slots.promise(w, id, r, wish)
    local own = own_slots(r)
    for i, name in ipairs(limits.names(wish.limits)) do
        if not own[name] or limits.of(w, name).rate then
            slot_taking.keep_free(w, id .. '#', name, costs.of(wish.costs, i))
        end
    end
    note(w, id, r, PROMISE, 0, wish)
end

-- Gives the step `name` its slots, and books its costs. Returns false if it has to wait.
function step_slots.take(w, id, r, name, wish, now)
    local key, step = key_of(w.base, id), digest_of(name)
    local found = redis.call('HMGET', key, step, PROMISE)
    if found[1] then
        return true -- The call is repeated.
    end
    local promise = decode(found[2])
    local head = {line = limits.parse_line(r.priority and format('%s^%s', wish.limits, r.priority)
                                           or wish.limits),
                  id = id, score = now + 0.9999, costs = wish.costs or false, has_slot = own_slots(r)}
    if promise and promise.limits == wish.limits then
        if obstacles.stop_step(w, head, now) then
            return false
        end
        free(w, id, PROMISE, promise)
        put(w, 'HDEL', key, PROMISE)
    elseif obstacles.find(w, head, now) or r.has_taken and redis.call('HLEN', key) >= STEPS_MAX then
        return false
    end
    for i, limit_name in ipairs(head.line) do
        local limit = limits.of(w, limit_name)
        if not head.has_slot[limit_name] then
            limit_work.add_slot(w, limit_name, num(now), format('%s#%s', id, step))
        end
        if limit.rate then
            rates.book(rates.of(w, limit_name, limit, now), costs.of(wish.costs, i), now)
        end
    end
    note(w, id, r, step, now, wish)
    return true
end

-- Takes back the slots of a step whose work has ended. `told` has what the step has `spent`, as for
-- limit_holds.correct_costs(), and perhaps a limit that it has `held` for `ms`.
function step_slots.give(w, id, r, name, told, now)
    local key, step = key_of(w.base, id), digest_of(name)
    local taken = decode(redis.call('HGET', key, step))
    if not taken then
        return
    end
    taken.priority = r.priority
    limit_holds.correct_costs(w, taken, told.spent, now)
    -- The run's report holds a limit that the step does not have.
    for _, limit in ipairs(told.held and limits.names(taken.limits) or {}) do
        if costs.means(told.held, limit) then
            limit_holds.by_run(w, taken, limit, told.ms, now)
            r.step_has_held = '1'
        end
    end
    free(w, id, step, taken)
    put(w, 'HDEL', key, step)
end

-- Takes back all slots of a run that has ended in any way.
function step_slots.end_run(w, id, r)
    local key = key_of(w.base, id)
    local all = redis.pcall('HGETALL', key)
    for i = 1, #all, 2 do
        local taken = decode(all[i + 1])
        if taken then
            free(w, id, all[i], taken)
            limit_work.charge(w, taken.limits)
        end
    end
    put(w, 'UNLINK', key)
    r.has_taken, r.step_has_held = nil, nil
end

-- Returns the limits of each step of a run that is at work, in the form of r.limits.
function step_slots.at_work(base, id)
    local all, found = redis.pcall('HGETALL', key_of(base, id)), {}
    for i = 1, #all, 2 do
        local taken = all[i] ~= PROMISE and decode(all[i + 1])
        found[#found + 1] = taken and taken.limits or nil
    end
    return found
end

-- Returns true if `member` of a set :slots is a step that has its slots, or a promise.
function step_slots.is_member(base, member)
    local id, step = match(member, '^(.*)#(%x*)$')
    return id ~= nil and type(redis.pcall('HGET', key_of(base, id), step)) == 'string'
end

return step_slots
