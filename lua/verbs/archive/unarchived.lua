-- unarchived: returns the next ended tasks that an archiver has to write, the oldest first
-- (features/retention/archive.lua). They stay in Redis until it calls the verb archived.
--
-- The caller gets a lease on the part, so that two archivers seldom write the same tasks. Nothing
-- else depends on that lease.
--
-- begin generated: call
-- FLAGS: allow-oom
-- Arguments: <archiver> <lease> [<after>]
--   ARGV[3] archiver  A word that identifies the caller.
--   ARGV[4] lease     For how many ms other archivers get no tasks, if the call returns any.
--   ARGV[5] after     The last id of the previous reply. If that task no longer waits, the call
--                     returns no tasks.
-- Reply: <now_us> <oldest> [<id> <end> <workflow> <status>]...
--   oldest    When the first task that waits for an archiver has ended, in ms since the epoch, or
--             0.
--   id        The id of a task.
--   end       When the task has ended, in ms since the epoch.
--   workflow  The task's option `caller`, or an empty string.
--   status    The reply of `task_status` with `runs 0`. It is empty if the task has earlier runs,
--             a saved state or signals. Call that verb then.
-- Refuses: INVALID
-- end generated: call
local bounds = require 'base.bounds'
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local records = require 'base.records'
local archive = require 'features.retention.archive'
local callers = require 'features.workflows.callers'

local PAGE = 100

-- Returns the ids after `after` whose payloads and outcomes fit into a reply.
local function next_ids(base, after)
    local key, first = base .. keys.UNARCHIVED, 0
    if after ~= '' then
        local rank = redis.call('ZRANK', key, after)
        if not rank then
            return {}
        end
        first = rank + 1
    end
    local ids = redis.call('ZRANGE', key, num(first), num(first + PAGE - 1))
    for _, name in ipairs({keys.TASK, keys.RUN}) do
        ids = {unpack(ids, 1, reads.fitting(base .. name, ids, 1, bounds.ROOM))}
    end
    return ids
end

-- Returns a true value if the record, the payload and the outcome are not all of a task's status.
local function has_more(base, id, r)
    return r.has_state or r.named_kept or r.signals_sent
        or redis.call('EXISTS', base .. keys.RUN_OF .. id) == 1
end

return function(KEYS, ARGV)
    local base, who, lease_ms, after = KEYS[1], ARGV[3], ARGV[4] or '', ARGV[5] or ''
    local _, now_us = protocol.enter(ARGV, base)
    if #lease_ms > 7 or not string.find(lease_ms, '^[1-9]%d*$') then
        return redis.error_reply('INVALID unarchived takes a name, and a lease in ms')
    end
    local time, _, oldest = num(now_us), archive.lag(base)
    local is_free = (redis.call('GET', base .. keys.ARCHIVER) or who) == who
    local reply, ids = {time, num(oldest)}, is_free and next_ids(base, after) or {}
    if not ids[1] then
        return reply
    end
    local ends = redis.call('ZMSCORE', base .. keys.UNARCHIVED, unpack(ids))
    local texts, tasks = reads.fetch(base .. keys.STATE, ids), reads.fetch(base .. keys.TASK, ids)
    local outcomes = reads.fetch(base .. keys.RUN, ids)
    for i, id in ipairs(ids) do
        local r, n = records.decode(texts[i] or ''), #reply
        reply[n + 1], reply[n + 2], reply[n + 3] = id, num(ends[i] + 0), callers.option(r) or ''
        reply[n + 4] = has_more(base, id, r) and {}
            or {time, texts[i] or '', tasks[i] or '', '', outcomes[i] or '', {}}
    end
    redis.call('SET', base .. keys.ARCHIVER, who, 'PX', lease_ms)
    return reply
end
