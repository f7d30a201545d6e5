-- Estimates the demand behind limits: the due tasks in lines that more workers would get done.
-- features/limits.lua explains lines and slots. No function here writes.
--
-- A line counts if its limits would let it through once the tasks had run that have their slots
-- but only wait for a worker. It does not count if running tasks fill one of its limits, or if one
-- of them is paused. A rate lets only as many tasks count as it has starts left.
local keys = require 'base.keys'
local num = require('base.numbers').num
local limit_totals = require 'features.limit_totals'
local limits = require 'features.limits'

local min = math.min

-- Beyond SLICES * SLICE lines, SLICES evenly spaced runs of SLICE lines stand for all.
local SLICES, SLICE = 10, 5
-- A task that has its slots needs a moment to reach even an idle worker. So the lines count only
-- while some task of the group has waited for a worker for this long.
local HANDOVER_MS = 100

local demand = {}

local function sample_lines(key, n_lines)
    if n_lines <= SLICES * SLICE then
        return redis.call('ZRANGE', key, '0', num(n_lines - 1))
    end
    local lines = {}
    for i = 1, SLICES do
        local rank = math.floor((i - 1) * n_lines / SLICES)
        for _, line in ipairs(redis.call('ZRANGE', key, num(rank), num(rank + SLICE - 1))) do
            lines[#lines + 1] = line
        end
    end
    return lines
end

-- Returns the state of a limit: `room` is how many tasks it would let through, and `is_ready` is
-- true if a task with one of its slots waits for a worker.
local function read_limit(base, name, now)
    local set = redis.call('HMGET', base .. keys.LIMITS, string.match(name, '^[^/]+'), name)
    local limit = limits.read_values((set[1] or '') .. ' ' .. (set[2] or ''))
    local slots, running = base .. keys.SLOTS_OF .. name, limit.running or 0
    local n_ready, room = redis.call('ZCOUNT', slots, '0', '0'), math.huge
    if limit.paused or running > 0 and redis.call('ZCARD', slots) - n_ready >= running then
        room = 0
    elseif (limit.rate or 0) > 0 then
        room = limit.rate - n_ready - redis.call('ZCOUNT', base .. keys.STARTS_OF .. name,
                                                 '(' .. num(now - (limit.per or 0)), num(now))
    end
    return {room = math.max(room, 0), is_ready = n_ready > 0}
end

-- Returns how many tasks of a line count, and how long the first of them has been due. `known` has
-- the limits that were read before.
local function count_line(base, line, known, now)
    local tasks, wait = limit_totals.due_in(base .. keys.LINE_OF .. line, now)
    local names, is_ready = tasks > 0 and limits.names(line) or {}, false
    for _, name in ipairs(names) do
        known[name] = known[name] or read_limit(base, name, now)
        tasks, is_ready = min(tasks, known[name].room), is_ready or known[name].is_ready
    end
    if not is_ready or tasks == 0 then
        return 0, 0
    end
    for _, name in ipairs(names) do
        known[name].room = known[name].room - tasks
    end
    return tasks, wait
end

-- Returns how many tasks in lines count, and how long the oldest of them has been due. `first` is
-- the earliest due time in the queues that workers take tasks from, or nil.
function demand.behind_limits(base, first, now)
    local key = base .. keys.LINES
    local n_lines = first and now - first >= HANDOVER_MS and redis.call('ZCARD', key) or 0
    if n_lines == 0 then
        return 0, 0
    end
    local lines, known, sum, longest = sample_lines(key, n_lines), {}, 0, 0
    for _, line in ipairs(lines) do
        local tasks, wait = count_line(base, line, known, now)
        sum, longest = sum + tasks, math.max(longest, wait)
    end
    return math.floor(sum * n_lines / #lines), longest
end

return demand
