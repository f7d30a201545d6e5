-- prune: deletes the ended tasks whose retention is over. If there are none, and the group keeps
-- too many ended tasks, prune deletes the oldest ones. The id of a deleted task stays known for
-- an hour or two after its end, so that a repeated queue_task cannot run the task again
-- (features/kept_ids.lua). A call that has little else to do applies the group's own retention
-- (features/trimming.lua).
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: allow-oom
-- Arguments: <most> <keep>
--   ARGV[3] most  The call handles at most this many tasks.
--   ARGV[4] keep  The most finished tasks that the group keeps.
-- Reply: <now_us> <handled> <more:0|1>
--   handled  How many tasks the call has handled.
--   more     1 if there may be more to do, so that the caller should call again; otherwise 0.
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local writer = require 'base.writer'
local retention = require 'task.retention'
local batch_home = require 'features.batch_home'
local batches = require 'features.batches'
local dependencies = require 'features.dependencies'
local hooks = require 'features.hooks'
local kept_ids = require 'features.kept_ids'
local trimming = require 'features.trimming'

local FEW = 20 -- a call that has handled fewer tasks has time for the group's own retention

local function append(ids, more)
    for _, id in ipairs(more) do
        ids[#ids + 1] = id
    end
end

-- Returns up to `limit` tasks whose retention is over. Failures that are kept longer than other
-- tasks, and tasks that are held for a workflow, have their own ranges of scores
-- (task/retention.lua).
local function past_retention(finished, now, limit, lowest, n_held)
    local ids = redis.call('ZRANGEBYSCORE', finished, retention.BORDER, num(now), 'LIMIT', 0, limit)
    local ended_by = math.min(now - retention.FAILURES, retention.BORDER * 1000 - 1)
    append(ids, redis.call('ZRANGEBYSCORE', finished, lowest, retention.score(ended_by),
                           'LIMIT', 0, limit - #ids))
    if n_held > 0 then
        append(ids, redis.call('ZRANGEBYSCORE', finished, '(' .. retention.FOR_GOOD,
                               retention.held_score(now), 'LIMIT', 0, limit - #ids))
    end
    return ids
end

return function(KEYS, ARGV)
    local base = KEYS[1]
    local now, now_us = protocol.enter(ARGV)
    local limit, most_kept = tonumber(ARGV[3]), tonumber(ARGV[4])
    local finished = base .. keys.FINISHED
    -- Held tasks, and schedules that are kept for good, go only if the group is to keep nothing.
    local lowest = most_kept > 0 and retention.HELD_BORDER or '-inf'
    local n_held = most_kept > 0 and redis.call('ZCOUNT', finished, '(' .. retention.FOR_GOOD,
                                                '(' .. retention.HELD_BORDER) or 0
    local ids = past_retention(finished, now, limit, lowest, n_held)
    local excess = redis.call('ZCARD', finished) - n_held - most_kept
    local has_more, is_full = #ids == limit, #ids == 0 and excess > 0
    if is_full then
        ids = redis.call('ZRANGEBYSCORE', finished, lowest, '+inf', 'LIMIT', 0,
                         math.min(excess, limit))
        has_more = excess > limit and #ids == limit
    end

    -- Older versions kept the ids of deleted tasks in a set of their own. Empty that set, too.
    local old_ids = redis.call('ZRANGEBYSCORE', base .. keys.IDS, '-inf', num(now),
                               'LIMIT', 0, limit - #ids)
    append(ids, old_ids)
    has_more = has_more or #old_ids > 0 and #ids == limit

    local w = hooks.writer(base, 'prune')
    w.keeps_nothing = most_kept == 0
    local n = kept_ids.prune_ids(w, ids, now, #old_ids, is_full)
    has_more = kept_ids.drop_hour(w, now, ARGV[2] ~= '0') or has_more or w.has_more
    if dependencies.own_group(base) == batches.HOME then
        batch_home.prune(w, now)
    end
    writer.flush(w, now)
    -- A busy group always has a few tasks whose own retention has just ended.
    if n < FEW and not has_more then
        local trimmed, goes_on = trimming.follow_retention(base, now)
        n, has_more = n + trimmed, goes_on
    end
    return {num(now_us), num(n), has_more and '1' or '0'}
end
