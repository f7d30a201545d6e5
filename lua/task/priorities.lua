-- Finds the queues of a group. Tasks of priority 0 wait in keys.QUEUED. Other tasks wait in
-- keys.QUEUED_OF .. LEVEL, and keys.LEVELS lists these levels, with the priority as the
-- score. A level has one of three forms:
--
--   5          tasks of priority 5. Immediate tasks have half a point more: 5.5
--   5:resize   parked tasks of the function resize. A task is parked when a worker does not
--              know its function or a breaker holds it, so that it blocks no other task
--   5z:resize  like 5:resize, for tasks that were parked because a worker lacked their time zone
--
-- The last two end with @~MODULE if the tasks are parked for a module
-- (features/fleet/namesakes.lua).
local keys = require 'base.keys'
local lists = require 'base.lists'
local markers_of_lists = require('base.markers').of_lists
local num = require('base.numbers').num
local first_score = require('base.ranges').first_score
local line_badge = require 'task.line_badge'
local placement = require 'task.placement'

local find, match = string.find, string.match

local LEVELS_READ = 64  -- levels_of() reads all levels at once if there are at most this many
local LEVELS_STEP = 500 -- how many levels markers() looks at

local priorities = {}

-- Returns the marker of the tasks that are parked under a name. All modules share it.
function priorities.marker_of(base, name)
    return base .. keys.WAKE_OF .. (match(name, '^(.+)@~') or name)
end

-- Appends to `out` the levels of one priority that hold parked tasks. Only the functions in the
-- list `functions` are considered. `last_rank` is the rank of that priority's last level in
-- keys.LEVELS.
local function add_parked(out, base, priority, last_rank, functions)
    -- Levels with a z, such as 5z:resize, sort after the others. So if the last level has no z,
    -- none has, and the loop below need not ask for them.
    local last = redis.call('ZRANGE', base .. keys.LEVELS, num(last_rank), num(last_rank))[1]
    local separators = find(last, '^[^:]*z:') and {':', 'z:'} or {':'}
    for i = 1, #functions do
        for _, separator in ipairs(separators) do
            local level = priority .. separator .. functions[i]
            if redis.call('ZCARD', base .. keys.QUEUED_OF .. level) > 0 then
                out[#out + 1], out[#out + 2] = level, priority
            end
        end
    end
end

-- Returns the levels as a flat list of level and priority, the lowest priority first. There can
-- be very many levels, because each misspelt function gets one for its parked tasks. If there are
-- more than LEVELS_READ levels, the result leaves out most levels of parked tasks. It keeps only
-- those of the functions in the list that `functions_of(arg)` returns. `functions_of` may be nil.
function priorities.levels_of(base, functions_of, arg)
    local key = base .. keys.LEVELS
    local at = redis.call('ZRANGE', key, '0', num(LEVELS_READ), 'WITHSCORES')
    if #at <= 2 * LEVELS_READ then
        return at
    end
    local out, rank, functions = {}, 0, functions_of and functions_of(arg)
    local pinned = functions and redis.call('ZRANGE', base .. keys.PINNED, '0', num(LEVELS_STEP - 1))
    while #at > 0 do -- Each round handles one priority, whose first level is at[1].
        if not find(at[1], ':', 1, true) then
            out[#out + 1], out[#out + 2] = at[1], at[2]
            rank = rank + 1
        end
        local next_rank = redis.call('ZCOUNT', key, '-inf', at[2])
        if functions and next_rank > rank then
            add_parked(out, base, at[2], next_rank - 1, functions)
            add_parked(out, base, at[2], next_rank - 1, pinned)
        end
        rank = next_rank
        at = redis.call('ZRANGE', key, num(rank), num(rank), 'WITHSCORES')
    end
    return out
end

-- For each function with parked tasks, adds an entry to `markers`: the key that wakes the
-- function's workers, and the time when its first task is due. If there are more than LEVELS_STEP
-- levels, a call looks at only LEVELS_STEP of them, and the clock chooses other ones every
-- second. This also removes empty levels, which older versions have left.
local function add_parked_markers(base, now, markers)
    local key = base .. keys.LEVELS
    local n = redis.call('ZCARD', key)
    local share = math.floor(now / 1000) % math.ceil(math.max(n, 1) / LEVELS_STEP)
    for _, level in ipairs(redis.call('ZRANGE', key, num(share * LEVELS_STEP),
                                      num((share + 1) * LEVELS_STEP - 1))) do
        local fn = match(level, ':(.+)$')
        local score = first_score(base .. keys.QUEUED_OF .. level)
        local marker = priorities.marker_of(base, fn or '')
        if not score then
            redis.call('ZREM', key, level)
        elseif fn and (not markers[marker] or tonumber(score) < markers[marker]) then
            markers[marker] = tonumber(score)
        end
    end
end

-- Adds the markers that workers with many functions watch in place of those in `markers`.
local function add_list_markers(base, markers)
    local all, more = next(markers) and lists.all(base) or {}, {}
    for key, time in pairs(all[1] and markers or {}) do
        for _, other in ipairs(markers_of_lists(base, key, all)) do
            more[other] = math.min(more[other] or time, time)
        end
    end
    for key, time in pairs(more) do
        markers[key] = time
    end
end

-- Returns `time` or the first score of the set, whichever is earlier. Both may be missing.
local function earlier(time, key)
    local score = tonumber(first_score(key) or nil)
    return score and (not time or score < time) and score or time
end

-- Works out which markers should be set. A marker is a key on which idle workers block (see
-- base/markers.lua). Returns a table from each marker's key to the time when the first
-- task for that marker is due.
function priorities.markers(base, now)
    local due = earlier(line_badge.next_work(base, now), base .. keys.QUEUED)
    local levels = priorities.levels_of(base)
    for i = 1, #levels, 2 do
        if not find(levels[i], ':', 1, true) then
            due = earlier(due, base .. keys.QUEUED_OF .. levels[i])
        end
    end
    local markers = {}
    add_parked_markers(base, now, markers)
    add_list_markers(base, markers)
    markers[base .. keys.WAKE] = due
    markers[base .. keys.WAKE_OF .. placement.SUSPECTS] = earlier(nil, base .. keys.SUSPECTS)
    return markers
end

return priorities
