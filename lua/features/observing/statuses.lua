-- Counts the tasks that a group has now, by their status, for the verb kinds. Redis keeps no index
-- of the statuses of ended tasks, so that no task pays for one. Their records are read instead, the
-- newest first.
--
-- A cursor is "READ SCORE ID": how many records were read so far, and the last of these tasks. So
-- the count skips and repeats nothing while other tasks end.
local keys = require 'base.keys'
local num = require('base.numbers').num
local ranges = require 'base.ranges'
local reads = require 'base.reads'
local retention = require 'task.retention'
local census = require 'features.observing.census'

local statuses = {}

local TASKS = 400 -- how many records a call reads

local function count_unfinished(call)
    local base, counts = call.base, call.counts
    local c = call.census or census.count_tasks(base, call.now)
    counts.QUEUED, counts.ASSIGNED = c.queued + c.parked, c.assigned
    counts.RUNNING = c.running + redis.call('ZCARD', base .. keys.CASTING)
    for _, name in ipairs({keys.HELD, keys.WAITING, keys.BROADCAST}) do
        counts.QUEUED = counts.QUEUED + redis.call('ZCARD', base .. name)
    end
end

local function have_all_completed(base)
    local n = redis.call('HMGET', base .. keys.ENDED, 'FAILED', 'TIMEOUT', 'STOPPED', 'EXPIRED')
    return not (n[1] or n[2] or n[3] or n[4])
end

-- Counts the n first ended tasks by their scores. Only failures are spared (task/retention.lua).
local function guess(call, n)
    local counts = call.counts
    local spared = math.min(n, redis.call('ZCOUNT', call.base .. keys.FINISHED,
                                          retention.HELD_BORDER, retention.BORDER))
    counts.FAILED = (counts.FAILED or 0) + spared
    counts.COMPLETED = (counts.COMPLETED or 0) + n - spared
    call.guessed = n
end

-- Adds to call.counts, call.read and call.guessed. Reads at most `depth` records in all calls
-- together. Returns the next cursor, or nil if `cursor` is none. A caller that has the counts of
-- census.count_tasks passes them as call.census.
function statuses.count(call, cursor, depth)
    local key, counts = call.base .. keys.FINISHED, call.counts
    local read, score, id = string.match(cursor, '^(%d+) ([%d.e+-]+) (%S+)$')
    local left
    if cursor == '' then
        count_unfinished(call)
        read, left = 0, redis.call('ZCARD', key)
        if have_all_completed(call.base) then
            counts.COMPLETED = left
            return ''
        end
    elseif read and #read < 10 and tonumber(score) then
        read, left = tonumber(read), ranges.rank_of(key, score, id)
    else
        return nil
    end
    local n = math.max(math.min(left, TASKS, depth - read), 0)
    local ids = n > 0 and redis.call('ZRANGE', key, num(left - n), num(left - 1)) or {}
    for _, record in ipairs(reads.fetch(call.base .. keys.STATE, ids)) do
        local status = record and string.match(record, '^%u+')
        if status then
            counts[status] = (counts[status] or 0) + 1
        end
    end
    call.read = n
    if n < left and read + n < depth then
        return table.concat({num(read + n), redis.call('ZSCORE', key, ids[1]), ids[1]}, ' ')
    elseif n < left then
        guess(call, left - n)
    end
    return ''
end

return statuses
