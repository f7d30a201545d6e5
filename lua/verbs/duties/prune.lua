-- prune: ended tasks past their retention, and the oldest above a number kept,
-- -> gone. An id is kept for an hour or two after the end, so that a retry cannot
-- run it twice.
-- FLAGS: allow-oom
-- ARGV[3] at most so many  ARGV[4] ended tasks kept at most
-- Returns now_us, how many, 1 if there may be more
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

return function(KEYS, ARGV)
    local base = KEYS[1]
    local now, now_us = protocol.enter(ARGV)
    local limit, kept = tonumber(ARGV[3]), tonumber(ARGV[4])
    local key = base .. keys.FINISHED
    local ids = redis.call('ZRANGEBYSCORE', key, retention.BORDER, num(now), 'LIMIT', 0,
                           limit)
    local spared = math.min(now - retention.FAILURES, retention.BORDER * 1000 - 1)
    for _, id in ipairs(redis.call('ZRANGEBYSCORE', key, '-inf', retention.score(spared),
                                   'LIMIT', 0, limit - #ids)) do
        ids[#ids + 1] = id
    end
    local over = redis.call('ZCARD', key) - kept
    local more = #ids == limit
    local is_full = #ids == 0 and over > 0
    if is_full then
        ids = redis.call('ZRANGE', key, 0, math.min(over, limit) - 1)
        more = over > limit
    end
    local old = redis.call('ZRANGEBYSCORE', base .. keys.IDS, '-inf', num(now),
                           'LIMIT', 0, limit - #ids)
    for _, id in ipairs(old) do
        ids[#ids + 1] = id
    end
    more = more or (#old > 0 and #ids == limit)
    local w = hooks.writer(base, 'prune')
    local n = kept_ids.prune_ids(w, ids, now, #old, is_full)
    more = kept_ids.drop_hour(w, now, ARGV[2] ~= '0') or more or w.has_more
    if dependencies.own_group(base) == batches.HOME then
        batch_home.prune(w, now)
    end
    writer.flush(w, now)
    return {num(now_us), num(n), more and '1' or '0'}
end
