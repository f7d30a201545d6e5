-- stats: the counts of a group.
-- FLAGS: no-writes
-- ARGV[3] 'dormant': the reply ends with the parts (or '') and how many are dormant
-- Returns now_us, queued, unknown (parked), disabled, assigned, running, due,
-- COMPLETED, FAILED, TIMEOUT, STOPPED, EXPIRED, retained, oldest due (ms since
-- the epoch, 0), live workers, next due (ms since the epoch, 0), waiting for
-- others, broadcasts (queued and running), since when it is paused (ms, 0),
-- what :settings says of events ('': nothing); of part 0 of a group that had more
-- parts than it has: how many, as they keep what they have counted
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local census = require 'features.census'

return function(KEYS, ARGV)
    local base = KEYS[1]
    local now, now_us = protocol.enter(ARGV, base)
    local c = census.count_tasks(base, now, ARGV[3] == 'dormant')
    local ended = redis.call('HMGET', base .. keys.ENDED, 'COMPLETED', 'FAILED',
                             'TIMEOUT', 'STOPPED', 'EXPIRED', 'parts')
    local reply = {num(now_us), num(c.queued), num(c.parked),
                   num(redis.call('ZCARD', base .. keys.HELD)), num(c.assigned),
                   num(c.running), num(c.due)}
    for i = 1, 5 do
        reply[#reply + 1] = ended[i] or '0'
    end
    reply[#reply + 1] = num(redis.call('ZCARD', base .. keys.FINISHED))
    reply[#reply + 1] = num(c.oldest or 0)
    reply[#reply + 1] = num(c.live)
    reply[#reply + 1] = num(c.first or 0)
    reply[#reply + 1] = num(redis.call('ZCARD', base .. keys.WAITING))
    reply[#reply + 1] = num(redis.call('ZCARD', base .. keys.BROADCAST)
        + redis.call('ZCARD', base .. keys.CASTING))
    reply[#reply + 1] = reads.paused_since(base) or '0'
    reply[#reply + 1] = redis.call('HGET', base .. keys.SETTINGS, 'events') or ''
    if c.dormant then
        reply[#reply + 1] = ended[6] or ''
        reply[#reply + 1] = num(c.dormant)
    elseif ended[6] then
        reply[#reply + 1] = ended[6]
    end
    return reply
end
