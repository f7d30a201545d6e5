-- prune: deletes the ended tasks whose retention is over. If there are none, and the group keeps
-- too many ended tasks, prune deletes the oldest ones (features/retention/maxima.lua). The id of a
-- deleted task stays known for an hour or two after its end, so that a repeated queue_task cannot
-- run the task again (features/retention/kept_ids.lua). A call that has little else to do applies
-- the group's own retention (features/retention/trimming.lua). It also deletes the values of sessions
-- whose ttl is over.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: allow-oom
-- Arguments: <most> <keep>
--   ARGV[3] most  The call handles at most this many tasks.
--   ARGV[4] keep  The most failed tasks that the group keeps, and the most other finished tasks.
--                 With 0, it keeps nothing at all.
-- Reply: <now_us> <handled> <more:0|1> [<failed>]
--   handled  How many tasks the call has handled.
--   more     1 if there may be more to do, so that the caller should call again; otherwise 0.
--   failed   How many failed tasks are kept, if these are four fifths of `keep` or more.
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local writer = require 'base.writer'
local retention = require 'task.retention'
local batch_home = require 'features.links.batch_home'
local batches = require 'features.links.batches'
local dependencies = require 'features.links.dependencies'
local hooks = require 'features.hooks'
local kept_ids = require 'features.retention.kept_ids'
local maxima = require 'features.retention.maxima'
local needs = require 'features.retention.needs'
local session_values = require 'features.limits.session_values'
local trimming = require 'features.retention.trimming'
local unique = require 'features.limits.unique'

local WARN_PERCENT = 80 -- as FAILED_WARN_PERCENT in core/bounds.h
local KEYS_STEP = 100 -- how many unique keys of deleted tasks a call frees
local FEW = 20 -- a call that has handled fewer tasks has time for the group's own retention

local function append(ids, more)
    for _, id in ipairs(more) do
        ids[#ids + 1] = id
    end
end

-- Returns up to `limit` tasks whose scores say that their time is over. Spared and held tasks have
-- their own ranges of scores (task/retention.lua).
local function past_retention(finished, now, limit)
    local ids = redis.call('ZRANGEBYSCORE', finished, retention.BORDER, num(now), 'LIMIT', 0, limit)
    local ended_by = math.min(now - retention.FAILURES, retention.BORDER * 1000 - 1)
    append(ids, redis.call('ZRANGEBYSCORE', finished, retention.HELD_BORDER,
                           retention.score(ended_by), 'LIMIT', 0, limit - #ids))
    append(ids, redis.call('ZRANGEBYSCORE', finished, '(' .. retention.FOR_GOOD,
                           retention.held_score(now), 'LIMIT', 0, limit - #ids))
    return ids
end

-- Returns up to `limit` tasks to deal with, whether there are more, and the reason for prune_ids.
local function choose(w, now, limit, most_kept)
    local finished = w.base .. keys.FINISHED
    if w.keeps_nothing then
        return redis.call('ZRANGE', finished, 0, limit - 1), redis.call('ZCARD', finished) > limit
    end
    local ids = past_retention(finished, now, limit)
    if ids[1] then
        return ids, #ids == limit
    end
    local n_failed, n_others = maxima.count(w.base, now)
    if n_failed > most_kept then
        return maxima.oldest_failed(w, now, math.min(n_failed - most_kept, limit)),
            n_failed - most_kept > limit or n_others > most_kept, 'too many failed'
    elseif n_others > most_kept then
        return redis.call('ZRANGEBYSCORE', finished, retention.BORDER, '+inf', 'LIMIT', 0,
                          math.min(n_others - most_kept, limit)), n_others - most_kept > limit
    end
    return ids, false
end

return function(KEYS, ARGV)
    local base = KEYS[1]
    local now, now_us = protocol.enter(ARGV)
    local limit, most_kept = tonumber(ARGV[3]), tonumber(ARGV[4])
    local w = hooks.writer(base, 'prune')
    w.keeps_nothing = most_kept == 0
    local has_more_keys = unique.free_keys(base, w.keeps_nothing and '+inf' or num(now), KEYS_STEP)
    local ids, has_more, reason = choose(w, now, limit, most_kept)

    -- Older versions kept the ids of deleted tasks in a set of their own. Empty that set, too.
    local old_ids = redis.call('ZRANGEBYSCORE', base .. keys.IDS, '-inf', num(now),
                               'LIMIT', 0, limit - #ids)
    append(ids, old_ids)
    has_more = has_more or #old_ids > 0 and #ids == limit

    local n, n_kept = kept_ids.prune_ids(w, ids, now, #old_ids, reason)
    maxima.pass_over(w, now, reason and n_kept or 0)
    has_more = kept_ids.drop_hour(w, now, ARGV[2] ~= '0') or has_more or w.has_more
    if dependencies.own_group(base) == batches.HOME then
        batch_home.prune(w, now, needs.of_batch)
    end
    has_more = session_values.prune(w, now) or has_more
    w.sweeps = true
    writer.flush(w, now)
    has_more = has_more or w.has_dropped
    -- A busy group always has a few tasks whose own retention has just ended.
    if n < FEW and not has_more then
        local trimmed, goes_on = trimming.follow_retention(base, now)
        n, has_more = n + trimmed, goes_on
    end
    local n_failed = most_kept > 0 and redis.call('ZCARD', base .. keys.FAILED)
    return {num(now_us), num(n), (has_more or has_more_keys) and '1' or '0',
            n_failed and n_failed * 100 >= most_kept * WARN_PERCENT and num(n_failed) or nil}
end
