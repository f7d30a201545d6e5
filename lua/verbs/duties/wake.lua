-- wake: the reaper's look at a group: puts a lost wake-up marker back, removes
-- breakers that hold nothing, and says when each duty is due.
-- FLAGS: allow-oom
-- ARGV[3] the worker that asks: its own lease is no news to it
-- Returns now_us, then, as ms since the epoch or '' for none: the next
-- stop_time, the next end of a lease, the next retention, the next broadcast;
-- then the number of ended tasks, of messages to deliver, and of ended tasks
-- whose children are not told yet; a word that is another one when something
-- has been queued, started or reported; and, if there may ever have been
-- several parts, how many: workers can be lost in those that the group has no more
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local ranges = require 'base.ranges'
local reads = require 'base.reads'
local priorities = require 'task.priorities'
local retention = require 'task.retention'
local batches = require 'features.batches'
local breaker = require 'features.breaker'
local dependencies = require 'features.dependencies'
local hooks = require 'features.hooks'
local settings = require 'features.settings'

return function(KEYS, ARGV)
    local base = KEYS[1]
    local now, now_us = protocol.enter(ARGV)
    -- A paused group has no markers: they would wake workers for nothing.
    local paused = reads.paused_since(base)
    for key, score in pairs(paused and {} or priorities.markers(base, now)) do
        redis.call('ZADD', key, 'LT', num(score), 'w')
    end
    if not paused then
        breaker.tidy(hooks.writer(base, 'wake'), now)
    end
    local retained = ranges.first_score(base .. keys.FINISHED) or ''
    if retained ~= '' and tonumber(retained) < tonumber(retention.BORDER) then
        local usual = redis.call('ZRANGE', base .. keys.FINISHED, retention.BORDER, '+inf',
                                 'BYSCORE', 'LIMIT', '0', '1', 'WITHSCORES')[2]
        retained = num(math.min((retained + 1) * 1000 + retention.FAILURES,
                                tonumber(usual or math.huge)))
    end
    for _, name in ipairs({keys.IDS, dependencies.own_group(base) == batches.HOME and keys.BATCHES or nil}) do
        local at = ranges.first_score(base .. name)
        if at and (retained == '' or tonumber(at) < tonumber(retained)) then
            retained = at
        end
    end
    local lease = ''
    local leases = redis.call('ZRANGE', base .. keys.WORKERS, 0, 1, 'WITHSCORES')
    for i = #leases - 1, 1, -2 do
        if leases[i] ~= ARGV[3] then
            lease = leases[i + 1]
        end
    end
    local cast = not paused and ranges.first_score(base .. keys.BROADCAST)
    if cast and tonumber(cast) > now then
        redis.call('ZADD', base .. keys.WAKE, 'LT', cast, 'w')
    end
    local served = settings.served_parts(base)
    return {num(now_us), ranges.first_score(base .. keys.EXPIRY) or '',
            lease, retained, cast or '',
            num(redis.call('ZCARD', base .. keys.FINISHED)),
            num(redis.call('ZCARD', base .. keys.MESSAGES)),
            num(redis.call('ZCARD', base .. keys.ENDINGS)),
            num(redis.call('HLEN', base .. keys.TASK)) .. '/'
                .. (redis.call('HGET', base .. keys.MEASURES, 'qs') or '-') .. '/'
                .. (redis.call('HGET', base .. keys.MEASURES, 'rs') or '-'),
            served > 1 and num(served) or nil}
end
