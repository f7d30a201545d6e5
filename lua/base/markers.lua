-- Sets markers. A *marker* is a sorted set with one member, whose score is the earliest time when a
-- task is due. Idle workers block on it, and it wakes one of them, which then calls assign.
--
-- For a time in the future, assign gives that worker an *alarm*: it calls again at that time. The
-- key :alarms has these times. Two workers have an alarm for the next task, so one of them may
-- die. No others have, so a task costs the same beside any number of idle workers.
--
-- The rule that must not break: a worker in :alarms calls assign by its time, even if it is full.
-- An entry may be deleted at any moment. That costs only a further alarm.
local keys = require 'base.keys'
local lists = require 'base.lists'
local num = require('base.numbers').num

local markers = {}

markers.ALARMS = 2

-- Returns true if enough workers will call assign by the time `at`, which lies in the future.
function markers.has_alarms(base, at, now)
    return at >= now + 1 and (tonumber(redis.pcall('ZCOUNT', base .. keys.ALARMS, '(' .. num(now),
                                                   num(at))) or 0) >= markers.ALARMS
end

-- Returns the markers that workers with many functions watch in place of the marker `key`.
function markers.of_lists(base, key, all)
    local found, name = {}, string.sub(key, #base + #keys.WAKE_OF + 1)
    for _, list in ipairs(all) do
        found[#found + 1] = lists.has(base, list, name) and base .. keys.WAKE_OF .. list or nil
    end
    return found
end

-- Sets a marker to `time` (text), unless it already has an earlier time. The call has written its
-- tasks by now, so it must not fail. A marker of a wrong type makes queue_task and the worker's
-- wait fail, and fsck reports it.
function markers.set(base, key, time)
    redis.pcall('ZADD', key, 'LT', time, 'w')
    if key ~= keys.of(base).WAKE then
        for _, other in ipairs(markers.of_lists(base, key, lists.all(base))) do
            redis.pcall('ZADD', other, 'LT', time, 'w')
        end
    end
end

return markers
