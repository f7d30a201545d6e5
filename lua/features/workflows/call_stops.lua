-- Stops the tasks that a workflow has called (features/workflows/callers.lua), a bounded number in
-- each call. A stopped task may be a workflow itself, whose called tasks are then stopped in turn.
local bounds = require 'base.bounds'
local keys = require 'base.keys'
local num = require('base.numbers').num
local reads = require 'base.reads'
local records = require 'base.records'
local writer = require 'base.writer'
local put = require('base.writer').put
local callers = require 'features.workflows.callers'
local dependencies = require 'features.links.dependencies'
local limits = require 'features.limits.limits'
local stopping = require 'features.ending.stopping'

local format, match = string.format, string.match

-- The work of one call. Stopping a plain task counts 1, and takes 25 us.
local BUDGET = 60
local LIMIT_COST, BYTES_PER_UNIT = 2, 8192

local call_stops = {}

-- Stops the task `id` for that life of the workflow `from`, unless it has ended, has another caller,
-- or was requeued after its announcement at the time `at`. Returns the work that this has taken.
function call_stops.stop(w, id, from, life, at, now)
    local r = records.decode(redis.call('HGET', w.base .. keys.STATE, id) or '')
    -- A requeued task is in its caller's set twice, so this call may have stopped it already.
    if not callers.is_called_by(r, from, life) or r.detached or records.ENDED[r.status]
        or w.gone[id] or tonumber(at) < tonumber(r.called_at or 0) then
        return 1
    end
    local task = r.parked and redis.call('HGET', w.base .. keys.TASK, id)
        or reads.small_task(w.base, id) or reads.HEAD
    local cost = 1 + LIMIT_COST * #limits.names(r.limits or '') + (r.copies or 0)
        + math.floor(#task / BYTES_PER_UNIT)
    stopping.stop(w, id, r, task, now)
    return cost
end

-- Stops tasks of the calls with the numbers `low` to `high` in one life of a workflow, and marks
-- them as SETTLED. The newest calls go first, because the tasks of older ones have probably ended.
-- Returns what is left of `budget`.
local function stop_some(w, id, life, low, high, now, budget)
    local key, own = callers.key(w.base, id, life), dependencies.own_group(w.base)
    local from = format('%s/%s', own, id)
    local found = redis.call('ZRANGE', key, high, low, 'BYSCORE', 'REV', 'LIMIT', '0', num(budget))
    for _, member in ipairs(found) do
        local ref, part, task, at = match(member, '^(([^/ ]+)/([^/ ]+)) (%d+)$')
        put(w, 'ZADD', key, callers.SETTLED, member)
        if part == own then
            budget = budget - call_stops.stop(w, task, from, life, at, now)
        else
            budget = budget - 1
            if part then
                dependencies.post(w, now, 'stop', ref, from, format('%s@%s', life, at))
            end
        end
        if budget <= 0 then
            break
        end
    end
    return budget
end

-- Does the same for the calls that the workflow `r` has forgotten at its last cut. They may have
-- been opened before any of its cuts.
local function stop_forgotten(w, id, r, now, budget)
    for cuts = r.cuts - 1, 0, -1 do
        budget = stop_some(w, id, r.life, num(callers.call_number(cuts, r.cut_index)),
                           num(callers.call_number(cuts, bounds.STEPS_MAX - 1)), now, budget)
        if budget <= 0 then
            break
        end
    end
    return budget
end

-- Goes through w.abandoned, a list of {id, life} that grows meanwhile. Each of them has an entry in
-- :endings until its called tasks are stopped. If the workflow has been requeued, the rest go on,
-- except for those of the calls that it has forgotten.
function call_stops.settle(w, now)
    local budget, i = BUDGET, 1
    while w.abandoned[i] and budget > 0 do
        local id, life = unpack(w.abandoned[i])
        local r = callers.find(w.base, id, life)
        if callers.is_over(r) then
            budget = stop_some(w, id, life, callers.first_unwanted(r), '+inf', now, budget)
        elseif r.cuts then
            budget = stop_forgotten(w, id, r, now, budget)
        end
        if budget > 0 then
            put(w, 'ZREM', w.base .. keys.ENDINGS, callers.entry(id, life))
        else
            put(w, 'ZADD', w.base .. keys.ENDINGS, num(now), callers.entry(id, life))
        end
        writer.write(w) -- The next workflow may be one of the tasks that were just stopped.
        if budget > 0 and not r
            and not redis.call('ZSCORE', w.base .. keys.ENDINGS, callers.deletion_entry(id, life)) then
            redis.call('UNLINK', callers.key(w.base, id, life))
        end
        budget, i = budget - 1, i + 1
    end
end

return call_stops
