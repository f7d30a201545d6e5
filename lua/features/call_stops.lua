-- Stops the tasks that a workflow has called (features/callers.lua), a bounded number in each call.
-- A stopped task may be a workflow itself, whose called tasks are then stopped in turn.
local keys = require 'base.keys'
local num = require('base.numbers').num
local reads = require 'base.reads'
local records = require 'base.records'
local writer = require 'base.writer'
local put = require('base.writer').put
local callers = require 'features.callers'
local dependencies = require 'features.dependencies'
local limits = require 'features.limits'
local stopping = require 'features.stopping'

local format, match = string.format, string.match

-- The work of one call. Stopping a plain task counts 1, and takes 25 us.
local BUDGET = 60
local LIMIT_COST, BYTES_PER_UNIT = 2, 8192

local call_stops = {}

-- Stops the task `id`, unless it has ended, has another caller than the word `caller`, or was
-- requeued after its announcement at the time `at`. Returns the work that this has taken.
function call_stops.stop(w, id, caller, at, now)
    local r = records.decode(redis.call('HGET', w.base .. keys.STATE, id) or '')
    if callers.option(r) ~= caller or r.detached or records.ENDED[r.status]
        or tonumber(at) < tonumber(r.called_at or 0) then
        return 1
    end
    local task = r.parked and redis.call('HGET', w.base .. keys.TASK, id)
        or reads.small_task(w.base, id) or reads.HEAD
    local cost = 1 + LIMIT_COST * #limits.names(r.limits or '') + (r.copies or 0)
        + math.floor(#task / BYTES_PER_UNIT)
    stopping.stop(w, id, r, task, now)
    return cost
end

-- Stops called tasks of one life of a workflow, and takes them out of its set. The newest go first,
-- because the older ones have probably ended. Returns what is left of `budget`.
local function stop_some(w, id, life, now, budget)
    local key, own = callers.key(w.base, id, life), dependencies.own_group(w.base)
    local from = format('%s/%s', own, id)
    local caller = format('%s@%s', from, life)
    local found = redis.call('ZREVRANGE', key, '0', num(budget - 1), 'WITHSCORES')
    for i = 1, #found, 2 do
        local part, task = match(found[i], '^([^/ ]+)/([^/ ]+)$')
        put(w, 'ZREM', key, found[i])
        if part == own then
            budget = budget - call_stops.stop(w, task, caller, found[i + 1], now)
        else
            budget = budget - 1
            if part then
                dependencies.post(w, now, 'stop', found[i], from,
                                  format('%s@%s', life, found[i + 1]))
            end
        end
        if budget <= 0 then
            break
        end
    end
    return budget
end

-- Goes through w.abandoned, a list of {id, life} that grows meanwhile. Each of them has an entry in
-- :endings until its called tasks are stopped. If the workflow has been requeued, the rest go on.
function call_stops.settle(w, now)
    local budget, i = BUDGET, 1
    while w.abandoned[i] and budget > 0 do
        local id, life = unpack(w.abandoned[i])
        if callers.is_over(callers.find(w.base, id, life)) then
            budget = stop_some(w, id, life, now, budget)
        end
        if budget > 0 then
            put(w, 'ZREM', w.base .. keys.ENDINGS, callers.entry(id, life))
        else
            put(w, 'ZADD', w.base .. keys.ENDINGS, num(now), callers.entry(id, life))
        end
        writer.write(w) -- The next workflow may be one of the tasks that were just stopped.
        budget, i = budget - 1, i + 1
    end
end

return call_stops
