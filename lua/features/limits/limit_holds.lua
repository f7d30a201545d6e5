-- What a run tells its limits: that no task should start for a while, which is a *hold*, and what
-- the run has really cost. The sorted set :holds has the end of each hold. The hold of a NAME
-- holds all its keys.
local keys = require 'base.keys'
local DAY = require('base.numbers').DAY
local num = require('base.numbers').num
local put = require('base.writer').put
local placement = require 'task.placement'
local costs = require 'features.limits.costs'
local limit_state = require 'features.limits.limit_state'
local limits = require 'features.limits.limits'
local rates = require 'features.limits.rates'

local CLAIMS_READ = 20

local limit_holds = {}

limit_holds.MS_MAX = 31 * DAY
limit_holds.FREE_MAX = 100 -- how often a step, or a task in a row, may hold a limit at no cost

-- Lets the hold of a limit end at `ends`. With a time that has passed, it ends now.
function limit_holds.set(w, name, ends)
    local noted = w.limits or limit_state.new(w)
    local base = w.base
    noted.holds = noted.holds or {}
    noted.holds[name] = ends
    put(w, 'ZADD', base .. keys.HOLDS, num(ends), name)
    limit_state.touch(w, '+' .. name)
    -- A line that waits for a hold must keep no room of its other limits free.
    for _, line in ipairs(redis.call('ZRANGE', base .. keys.CLAIMS_OF .. name, '0',
                                     num(CLAIMS_READ - 1))) do
        limit_state.touch(w, '=' .. line)
    end
end

local function extend(w, name, ends)
    local noted = w.limits or limit_state.new(w)
    local was = noted.holds and noted.holds[name]
        or redis.call('ZSCORE', w.base .. keys.HOLDS, name) or 0
    if ends > was + 0 then
        limit_holds.set(w, name, ends)
    end
end

-- Holds the limits of the RUNNING task that `given` means, for `ms`. If the task has none of that
-- name, this holds `given` itself. Returns true if the task has one.
function limit_holds.by_run(w, r, given, ms, now)
    local ends, is_own = now + math.min(ms, limit_holds.MS_MAX), false
    for _, name in ipairs(limits.names(r.limits or '')) do
        if costs.means(given, name) then
            extend(w, name, ends)
            is_own = true
        end
    end
    if not is_own then
        extend(w, given, ends)
    end
    return is_own
end

-- Corrects what the start of the RUNNING task has booked. `spent` maps a NAME or NAME/KEY to what
-- the run has cost in all. An extra cost is booked now, and a refund changes the start's slice.
function limit_holds.correct_costs(w, r, spent, now)
    local noted = w.limits or limit_state.new(w)
    for i, name in ipairs(limits.names(r.limits)) do
        local limit, cost = limits.of(w, name), spent[name] or spent[limits.plain_name(name)]
        local booked = r.is_unbooked and 0 or costs.of(r.costs, i)
        if cost and cost ~= booked and limit.rate then
            local rate = rates.of(w, name, limit, now)
            if cost > booked then
                rates.book(rate, cost - booked, now)
            else
                rates.refund(rate, booked - cost, r.start, now)
            end
            local line = placement.line_name({limits = r.limits, line_priority = r.priority})
            noted.corrections = noted.corrections or {}
            table.insert(noted.corrections, {limits.parse_line(line), name, booked, cost})
            limit_state.touch(w, '+' .. name)
        end
    end
end

return limit_holds
