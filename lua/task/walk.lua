-- Numbers the sets that hold a group's tasks, for verbs that walk through these sets in several
-- calls. There is a set for each worker, for each level (a queue of one priority:
-- task/priorities.lua) and for each line (the tasks that wait for the same limits:
-- features/limits/limits.lua). So there may be thousands of sets. A call finds its set by number or
-- by name, and never lists them all.
--
-- The caller starts with an empty *plan*, p = {base = base, n = 0}, and adds *rows* to it with
-- add_sets(). A row stands either for one set, such as :queued, or for all sets of one kind,
-- such as :running:WORKER for every worker. p.n is the number of sets in all rows.
local keys = require 'base.keys'
local num = require('base.numbers').num
local rank_of = require('base.ranges').rank_of

local WORKERS_READ = 5000

local walk = {}

-- Returns the workers sorted by name, because the order of their leases keeps changing.
local function workers_of(p)
    if not p.workers then
        p.workers = redis.call('ZRANGE', p.base .. keys.WORKERS, '0', num(WORKERS_READ - 1))
        table.sort(p.workers)
    end
    return p.workers
end

-- Adds a row to the plan. Without `of`, the row is the one set whose key ends in `name`. If
-- `of` is 'worker', 'level' or 'line', the row has one set for each worker, level or line.
function walk.add_sets(p, name, of)
    local n = 1
    if of == 'worker' then
        n = math.min(redis.call('ZCARD', p.base .. keys.WORKERS), WORKERS_READ)
    elseif of == 'level' then
        n = redis.call('ZCARD', p.base .. keys.LEVELS)
    elseif of == 'line' then
        n = redis.call('ZCARD', p.base .. keys.LINES)
    end
    p[#p + 1] = {name = name, of = of, first = p.n + 1, n = n}
    p.n = p.n + n
end

-- Returns the name of the worker, level or line to which the row's i-th set belongs. i counts
-- from 0.
local function word_at(p, row, i)
    if row.of == 'worker' then
        return workers_of(p)[i + 1]
    elseif row.of == 'level' then -- The highest priority comes first.
        return redis.call('ZREVRANGE', p.base .. keys.LEVELS, num(i), num(i))[1]
    elseif row.of == 'line' then
        return redis.call('ZRANGE', p.base .. keys.LINES, num(i), num(i))[1]
    end
    return ''
end

-- Returns the key of the set with that number, without the base, and the row to which the set
-- belongs. Returns nil if the plan has fewer sets.
function walk.set_name(p, number)
    for _, row in ipairs(p) do
        local i = number - row.first
        if i >= 0 and i < row.n then
            return row.name .. word_at(p, row, i), row
        end
    end
end

local function worker_number(p, worker)
    local workers = workers_of(p)
    local low, high = 1, #workers + 1
    while low < high do
        local middle = math.floor((low + high) / 2)
        if workers[middle] < worker then
            low = middle + 1
        else
            high = middle
        end
    end
    return low - 1, workers[low] == worker
end

local function level_number(p, level)
    local key, score = p.base .. keys.LEVELS, string.match(level, '^-?%d+%.?%d*')
    local rank, is_there = rank_of(key, score or '0', level)
    return redis.call('ZCARD', key) - rank - (is_there and 1 or 0), is_there
end

-- Finds the set in `row` that belongs to the worker, level or line with the name `word`. Returns
-- the number of that set, and whether the set still exists. If it does not, the number is that of
-- the next set.
function walk.set_number(p, row, word)
    local i, is_there = 0, true
    if row.of == 'worker' then
        i, is_there = worker_number(p, word)
    elseif row.of == 'level' then
        i, is_there = level_number(p, word)
    elseif row.of == 'line' then
        i, is_there = rank_of(p.base .. keys.LINES, '0', word)
    end
    return row.first + i, is_there
end

return walk
