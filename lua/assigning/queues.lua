-- The first phases of assign: they find the queues from which the worker may take tasks.
-- task/priorities.lua explains levels and parked tasks.
local keys = require 'base.keys'
local lists = require 'base.lists'
local ranges = require 'base.ranges'
local reads = require 'base.reads'
local priorities = require 'task.priorities'
local breaker = require 'features.limits.breaker'
local expiry = require 'features.ending.expiry'
local namesakes = require 'features.fleet.namesakes'

local match = string.match

local EXPIRE_STEP = 50 -- how many tasks a call expires; that costs as much as handing them out
local NONE = {}

local queues = {}

-- Sets a.is_paused, a.has_large, a.has_settings, a.has_lines and a.is_plain. A group is *plain* if
-- all its work is in the main queue and in the lines of limits. Most groups have only the main
-- queue, and a single EXISTS finds that out.
function queues.survey(a)
    local k = a.k
    local n = redis.call('EXISTS', k.SUSPECTS, a.base .. keys.CAST_OF .. a.worker, k.LEVELS,
                         k.EXPIRY, k.BROADCAST, k.BREAKERS, k.GATES, k.LINES, k.LARGE, k.SETTINGS,
                         k.NAMESAKES, k.HEAVY)
    if n > 0 then
        a.has_settings = redis.call('EXISTS', k.SETTINGS) == 1
        a.is_paused = a.has_settings and reads.paused_since(a.base)
        n = n - (a.has_settings and 1 or 0)
    end
    if n > 0 then
        local n_of_lines = redis.call('EXISTS', k.GATES, k.LINES)
        a.has_lines, n = n_of_lines > 0, n - n_of_lines
        a.has_large = n > 0 and reads.has_large(a.base)
    end
    a.is_plain = n == (a.has_large and 1 or 0)
    if not a.is_plain and redis.call('EXISTS', k.NAMESAKES, k.HEAVY) > 0 then
        a.has_heavy = redis.call('EXISTS', k.HEAVY) == 1 -- see features/values/memory_waits.lua
        if redis.call('EXISTS', k.NAMESAKES) == 1 then
            a.own_modules, a.woken, a.left = {}, {}, {} -- see features/fleet/namesakes.lua
        end
    end
    if not a.has_settings then
        -- Without settings the group keeps no events. Note that, so that
        -- features/observing/events.lua does not ask Redis.
        a.w.events = false
    end
end

-- Returns true if the group has suspects or broadcasts, or the worker has copies of broadcasts.
-- Few groups have any, and this one command saves asking each of the three sets for its tasks.
function queues.has_rare_tasks(a)
    return not a.is_plain and redis.call('EXISTS', a.k.SUSPECTS, a.k.BROADCAST,
                                         a.base .. keys.CAST_OF .. a.worker) > 0
end

-- Lets the tasks expire that are past their stop_time. a.expired has their ids. They stay in the
-- queues until the flush, so the later phases have to skip them.
function queues.catch_up(a)
    a.expired = NONE
    if a.is_plain then
        return
    end
    a.expired, a.n_expired = expiry.expire_due(a.w, a.now, EXPIRE_STEP)
    a.has_more = a.has_more or a.n_expired == EXPIRE_STEP
end

-- Called for a worker that lacks time zones. Some queues hold tasks that were parked because a
-- worker lacked their time zone. This function removes those queues from `levels`, a flat list of
-- level and priority (task/priorities.lua), so that this worker leaves their tasks to others.
--
-- The marker of such a queue may be what has woken this worker. A marker wakes only one worker
-- and is then gone (assigning/wakeups.lua). So the function notes these markers in a.passed_on,
-- and the last phase of assign sets them again for the other workers.
local function leave_zoned_levels(a, levels)
    a.passed_on = {}
    for i = #levels - 1, 1, -2 do
        local fn = match(levels[i], '^[^:]*z:(.+)$')
        if fn then
            a.passed_on[priorities.marker_of(a.base, fn)] = a.known[fn]
                and ranges.first_score(a.base .. keys.QUEUED_OF .. levels[i]) or nil
            table.remove(levels, i) -- the level
            table.remove(levels, i) -- its priority
        end
    end
end

-- Returns the functions of the worker, and perhaps some other words.
local function names_of(a)
    local names = a.list and lists.names(a.base, a.list) or {}
    for i = 7, #a.argv do
        names[#names + 1] = a.argv[i]
    end
    return names
end

-- Sets a.queues to the sorted sets that the worker may take from, in the order in which the
-- worker tries them. Each entry has the `key` of the set. It also has `level` and `priority` if
-- the set is a level (task/priorities.lua), and the function `fn` if it holds parked tasks. Sets
-- a.breakers if the group has circuit breakers that are open or closing, and a.has_rare_tasks.
function queues.put_in_order(a)
    local main = {key = a.k.QUEUED}
    if a.is_plain then
        a.queues = {main}
        return
    end
    local levels, order = priorities.levels_of(a.base, names_of, a), {}
    namesakes.know_levels(a, levels)
    if a.known['!zone'] then
        leave_zoned_levels(a, levels)
    end
    a.has_rare_tasks = queues.has_rare_tasks(a)
    a.breakers = a.has_settings and breaker.read_for_assign(a.w, a.now, levels, a.known)
    if a.has_rare_tasks and not a.has_suspect and a.n_wanted > 0 then
        order[1] = {key = a.base .. keys.SUSPECTS, has_suspects = true}
    end
    for i = #levels - 1, 1, -2 do -- from the highest priority down
        local level, fn = levels[i], match(levels[i], ':(.+)$')
        if main and tonumber(levels[i + 1]) < 0 then -- The main queue has the priority 0.
            order[#order + 1], main = main, nil
        end
        if not fn or a.known[fn] then
            order[#order + 1] = {key = a.base .. keys.QUEUED_OF .. level, level = level, fn = fn,
                                 priority = tonumber(levels[i + 1])}
        end
    end
    order[#order + 1] = main
    a.queues = order
end

return queues
