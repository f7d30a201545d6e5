-- wake: tells the reaper when each of its duties is next due in a group. The reaper is the
-- worker or broker that is elected to do the timed work, such as expiring tasks.
--
-- The verb also sets the group's markers again. A marker is a key on which idle workers block
-- until a task is due (base/markers.lua), and it is lost if a worker takes it and then dies.
-- Finally, the verb removes the circuit breakers that hold back no task.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: allow-oom
-- Arguments: <worker>
--   ARGV[3] worker  The worker that asks. The reply ignores its lease.
-- Reply: <now_us> <expire> <recover> <prune> <fire> <retained> <messages> <endings> <activity>
--        [<parts> [<settings>]]
--   expire    When the next task reaches its `stop_time`. This and the next three values are in
--             ms since the epoch, or empty if there is no such time.
--   recover   When the next lease of a worker ends.
--   prune     When `prune` next has something to delete.
--   fire      When the next broadcast is due.
--   retained  How many failed tasks count against `keep` of `prune`, or how many other finished
--             tasks do, if these are more.
--   messages  How many messages wait for delivery.
--   endings   How many finished tasks have children that are not told yet.
--   activity  A word that changes whenever a task is queued, started or reported.
--   parts     The most parts that the group may ever have had, as far as this part knows. A group
--             that never had parts leaves it out.
--   settings  The settings of an open part, if the group is in parts. The reaper compares them
--             with those of part 0.
-- end generated: call
local keys = require 'base.keys'
local has_alarms = require('base.markers').has_alarms
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local ranges = require 'base.ranges'
local reads = require 'base.reads'
local priorities = require 'task.priorities'
local retention = require 'task.retention'
local batches = require 'features.links.batches'
local breaker = require 'features.limits.breaker'
local dependencies = require 'features.links.dependencies'
local hooks = require 'features.hooks'
local maxima = require 'features.retention.maxima'
local settings = require 'features.parts.settings'
local trimming = require 'features.retention.trimming'

local format = string.format

-- Returns the lowest score in :finished from `from` on, or nil.
local function first_finished(base, from)
    local found = redis.call('ZRANGE', base .. keys.FINISHED, from, '+inf', 'BYSCORE',
                             'LIMIT', '0', '1', 'WITHSCORES')
    return found[2] and tonumber(found[2])
end

-- Returns the time when prune will next delete or spare an ended task, or nil. To spare a failed
-- task means to keep it longer than other tasks (task/retention.lua).
local function next_end_of_retention(base)
    local first = first_finished(base, '(' .. retention.FOR_GOOD)
    if not first or first >= tonumber(retention.BORDER) then
        return first and num(math.floor(first))
    end
    local at = first_finished(base, retention.BORDER) or math.huge
    if first < tonumber(retention.HELD_BORDER) then
        at = math.min(at, retention.held_until(first))
        first = first_finished(base, retention.HELD_BORDER)
    end
    if first and first < tonumber(retention.BORDER) then
        -- That task is a spared failure, and its score is its end in seconds.
        at = math.min(at, (math.floor(first) + 1) * 1000 + retention.FAILURES)
    end
    return num(at)
end

-- Returns the time when prune next has old tasks, ids of deleted tasks, sessions or batches to
-- handle, or nil.
local function next_prune(base, now)
    local first, is_home = next_end_of_retention(base), dependencies.own_group(base) == batches.HOME
    local step = first and trimming.next_step(base, now)
    if step and step < tonumber(first) then
        first = num(step)
    end
    -- The scores of :dropped are small, and so count as times that are long past.
    for _, name in ipairs({keys.IDS, keys.DROPPED, keys.SESSION_ENDS, is_home and keys.BATCHES or nil}) do
        local at = ranges.first_score(base .. name)
        if at and (not first or tonumber(at) < tonumber(first)) then
            first = at
        end
    end
    return first
end

-- Returns when the first lease of a worker other than the caller ends, or nil.
local function next_end_of_lease(base, caller)
    local leases = redis.call('ZRANGE', base .. keys.WORKERS, 0, 1, 'WITHSCORES')
    return leases[leases[1] == caller and 4 or 2]
end

-- Returns a word that changes whenever a task is queued, started or reported. The measures qs and
-- rs add up how long all tasks have waited and run.
local function activity(base)
    return format('%s/%s/%s', num(redis.call('HLEN', base .. keys.TASK)),
                  redis.call('HGET', base .. keys.MEASURES, 'qs') or '-',
                  redis.call('HGET', base .. keys.MEASURES, 'rs') or '-')
end

return function(KEYS, ARGV)
    local base = KEYS[1]
    local now, now_us = protocol.enter(ARGV)
    local next_broadcast
    if not reads.paused_since(base) then -- In a paused group, a marker would wake workers in vain.
        for key, score in pairs(priorities.markers(base, now)) do
            if key ~= base .. keys.WAKE or not has_alarms(base, score, now) then
                redis.call('ZADD', key, 'LT', num(score), 'w')
            end
        end
        breaker.tidy(hooks.writer(base, 'wake'), now)
        next_broadcast = ranges.first_score(base .. keys.BROADCAST)
        if next_broadcast and tonumber(next_broadcast) > now then
            redis.call('ZADD', base .. keys.WAKE, 'LT', next_broadcast, 'w')
        end
    end
    -- The reaper must also visit the parts that the group has given up, to find lost workers there.
    local served_parts = settings.served_parts(base)
    local is_part = string.find(redis.call('GET', base .. keys.PARTS) or '', '^[1-9]')
    return {num(now_us),
            ranges.first_score(base .. keys.EXPIRY) or '',
            next_end_of_lease(base, ARGV[3]) or '',
            next_prune(base, now) or '',
            next_broadcast or '',
            num(math.max(maxima.count(base, now))),
            num(redis.call('ZCARD', base .. keys.MESSAGES)),
            num(redis.call('ZCARD', base .. keys.ENDINGS)),
            activity(base),
            (served_parts > 1 or is_part) and num(served_parts) or nil,
            is_part and settings.short_text(base)}
end
