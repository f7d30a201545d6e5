-- fleet_add_audit: adds an entry to the audit log, which keeps the last 10,000.
-- The same entry again changes nothing. KEYS[1] is the base of the fleet.
-- FLAGS: allow-oom
-- ARGV[3] the entry, 1 to 2,048 bytes
-- Returns now_us
-- Refuses: INVALID
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'

return function(KEYS, ARGV)
    local entry = ARGV[3] or ''
    local _, now_us = protocol.enter(ARGV, KEYS[1])
    local key = KEYS[1] .. keys.AUDIT
    if entry == '' or #entry > 2048 then
        return redis.error_reply('INVALID an entry has 1 to 2048 bytes')
    end
    if not redis.call('ZSCORE', key, entry) then
        -- Times are cursors, so they grow even if the clock does not.
        local last = redis.call('ZRANGE', key, '-1', '-1', 'WITHSCORES')[2]
        redis.call('ZADD', key, num(math.max(now_us, (tonumber(last) or 0) + 1)),
                   entry)
        redis.call('ZREMRANGEBYRANK', key, '0', '-10001')
    end
    return {num(now_us)}
end
