-- stats: returns how many tasks of a group are in each state, and some further facts about it.
-- FLAGS: no-writes
--
-- If ARGV[3] is "dormant", it also counts the tasks that are due in more than five years.
-- schema/verbs/look.toml describes the reply.
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local census = require 'features.census'

return function(KEYS, ARGV)
    local base = KEYS[1]
    local now, now_us = protocol.enter(ARGV, base)
    local counts = census.count_tasks(base, now, ARGV[3] == 'dormant')
    local completed, failed, timeout, stopped, expired, former_parts = unpack(redis.call(
        'HMGET', base .. keys.ENDED, 'COMPLETED', 'FAILED', 'TIMEOUT', 'STOPPED', 'EXPIRED',
        'parts'))
    local disabled = redis.call('ZCARD', base .. keys.HELD)
    local retained = redis.call('ZCARD', base .. keys.FINISHED)
    local waiting = redis.call('ZCARD', base .. keys.WAITING)
    local broadcasts = redis.call('ZCARD', base .. keys.BROADCAST)
        + redis.call('ZCARD', base .. keys.CASTING)
    local reply = {
        num(now_us), num(counts.queued), num(counts.parked), num(disabled), num(counts.assigned),
        num(counts.running), num(counts.due),
        completed or '0', failed or '0', timeout or '0', stopped or '0', expired or '0',
        num(retained), num(counts.oldest or 0), num(counts.live), num(counts.first or 0),
        num(waiting), num(broadcasts), reads.paused_since(base) or '0',
        redis.call('HGET', base .. keys.SETTINGS, 'events') or '',
    }
    -- If the group once had more parts than now, the parts that are no longer used still hold their
    -- counts of ended tasks. former_parts tells the caller to ask those parts, too.
    if former_parts or counts.dormant then
        reply[#reply + 1] = former_parts or ''
    end
    if counts.dormant then
        reply[#reply + 1] = num(counts.dormant)
    end
    return reply
end
