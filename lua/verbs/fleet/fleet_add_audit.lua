-- fleet_add_audit: adds an entry to the audit log, which keeps the last 10,000 entries. Adding the
-- same entry again changes nothing. KEYS[1] is the base of the fleet.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: allow-oom
-- Arguments: <entry>
--   ARGV[3] entry  The entry, which has 1 to 2,048 bytes.
-- Reply: <now_us>
-- Refuses: INVALID
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'

local ENTRIES_KEPT = 10000

return function(KEYS, ARGV)
    local key, entry = KEYS[1] .. keys.AUDIT, ARGV[3] or ''
    local _, now_us = protocol.enter(ARGV, KEYS[1])
    if entry == '' or #entry > 2048 then
        return redis.error_reply('INVALID an entry must have 1 to 2048 bytes')
    end
    if not redis.call('ZSCORE', key, entry) then
        -- Readers page through the log by the entries' times. So each entry needs a later time than
        -- the one before, even if the clock has not advanced.
        local last = redis.call('ZRANGE', key, '-1', '-1', 'WITHSCORES')[2]
        redis.call('ZADD', key, num(math.max(now_us, (tonumber(last) or 0) + 1)), entry)
        redis.call('ZREMRANGEBYRANK', key, '0', num(-ENTRIES_KEPT - 1))
    end
    return {num(now_us)}
end
