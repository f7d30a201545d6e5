-- Finds the queues of a group. Tasks of priority 0 wait in keys.QUEUED. Other tasks wait in
-- keys.QUEUED_OF .. LEVEL, and keys.LEVELS lists these levels, with the priority as the
-- score. A level has one of three forms:
--
--   5          tasks of priority 5. Immediate tasks have half a point more: 5.5
--   5:resize   parked tasks of the function resize. A task is parked when a worker does not
--              know its function or a breaker holds it, so that it blocks no other task
--   5z:resize  the same, parked because a worker lacked their time zone
local keys = require 'base.keys'
local num = require('base.numbers').num
local first_score = require('base.ranges').first_score
local placement = require 'task.placement'

local find, match = string.find, string.match

local LEVELS_READ = 64  -- up to so many levels are read all at once
local LEVELS_STEP = 500 -- how many levels markers() looks at

local priorities = {}

-- Appends the parked levels of one priority that hold tasks of the given functions.
-- last_rank is the rank of that priority's last level.
local function add_parked(out, base, priority, last_rank, functions, first)
    -- Levels with a z sort last, so the last one shows whether there are any.
    local last = redis.call('ZRANGE', base .. keys.LEVELS, num(last_rank), num(last_rank))[1]
    local marks = find(last, '^[^:]*z:') and {':', 'z:'} or {':'}
    for i = first, #functions do
        for _, mark in ipairs(marks) do
            local level = priority .. mark .. functions[i]
            if redis.call('ZCARD', base .. keys.QUEUED_OF .. level) > 0 then
                out[#out + 1], out[#out + 2] = level, priority
            end
        end
    end
end

-- Returns the levels as a flat list of level and priority, the lowest priority first.
-- There can be a parked level for every misspelt function. If there are many levels, the
-- list has only those parked ones that belong to functions[first], functions[first + 1]
-- and so on. `functions` may be nil.
function priorities.levels_of(base, functions, first)
    local key = base .. keys.LEVELS
    local at = redis.call('ZRANGE', key, '0', num(LEVELS_READ), 'WITHSCORES')
    if #at <= 2 * LEVELS_READ then
        return at
    end
    local out, rank = {}, 0
    while #at > 0 do -- Each round handles one priority, whose first level is at[1].
        if not find(at[1], ':', 1, true) then
            out[#out + 1], out[#out + 2] = at[1], at[2]
            rank = rank + 1
        end
        local next_rank = redis.call('ZCOUNT', key, '-inf', at[2])
        if functions and next_rank > rank then
            add_parked(out, base, at[2], next_rank - 1, functions, first or 1)
        end
        rank = next_rank
        at = redis.call('ZRANGE', key, num(rank), num(rank), 'WITHSCORES')
    end
    return out
end

-- Adds the markers of parked tasks to `marks`. If there are many levels, each second has
-- its own share of them. This also removes empty levels, which older versions have left.
local function add_parked_markers(base, now, marks)
    local key = base .. keys.LEVELS
    local n = redis.call('ZCARD', key)
    local share = math.floor(now / 1000) % math.ceil(math.max(n, 1) / LEVELS_STEP)
    for _, level in ipairs(redis.call('ZRANGE', key, num(share * LEVELS_STEP),
                                      num((share + 1) * LEVELS_STEP - 1))) do
        local fn = match(level, ':(.+)$')
        local score = first_score(base .. keys.QUEUED_OF .. level)
        local marker = base .. keys.WAKE_OF .. (fn or '')
        if not score then
            redis.call('ZREM', key, level)
        elseif fn and (not marks[marker] or tonumber(score) < marks[marker]) then
            marks[marker] = tonumber(score)
        end
    end
end

-- Returns `time` or the first score of the set, whichever is earlier. Both may be missing.
local function earlier(time, key)
    local score = tonumber(first_score(key) or nil)
    return score and (not time or score < time) and score or time
end

-- Returns the markers that idle workers should find (see wake in base/writer.lua), as a
-- table from each marker's key to the time when its first task is due.
function priorities.markers(base, now)
    local due = earlier(earlier(nil, base .. keys.QUEUED), base .. keys.GATES)
    local levels = priorities.levels_of(base)
    for i = 1, #levels, 2 do
        if not find(levels[i], ':', 1, true) then
            due = earlier(due, base .. keys.QUEUED_OF .. levels[i])
        end
    end
    local marks = {}
    add_parked_markers(base, now, marks)
    marks[base .. keys.WAKE] = due
    marks[base .. keys.WAKE_OF .. placement.SUSPECTS] = earlier(nil, base .. keys.SUSPECTS)
    return marks
end

return priorities
