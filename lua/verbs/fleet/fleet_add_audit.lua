-- fleet_add_audit: adds an entry to the audit log, which keeps the last 10,000 entries. Adding the
-- same entry again changes nothing. KEYS[1] is the base of the fleet. An application may declare any
-- number of schedules, so declarations have 10,000 entries of their own.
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

-- What the entries of declarations contain: those of programs, and those of the broker.
local DECLARATIONS = {'"details":{"action":"declare"', '"details":{"action":"sync',
                      '"method":"PUT","path":"/tasks/'}

local function key_for(base, entry)
    for _, text in ipairs(DECLARATIONS) do
        if string.find(entry, text, 1, true) then
            return base .. keys.DECLARED
        end
    end
    return base .. keys.AUDIT
end

local function last_time(key)
    return tonumber(redis.call('ZRANGE', key, '-1', '-1', 'WITHSCORES')[2]) or 0
end

return function(KEYS, ARGV)
    local base, entry = KEYS[1], ARGV[3] or ''
    local key = key_for(base, entry)
    local _, now_us = protocol.enter(ARGV, KEYS[1])
    if entry == '' or #entry > 2048 then
        return redis.error_reply('INVALID an entry must have 1 to 2048 bytes')
    end
    if not redis.call('ZSCORE', key, entry) then
        -- Readers page through the log by the entries' times. So each entry needs a later time than
        -- the one before, even if the clock has not advanced.
        local last = math.max(last_time(base .. keys.AUDIT), last_time(base .. keys.DECLARED))
        redis.call('ZADD', key, num(math.max(now_us, last + 1)), entry)
        redis.call('ZREMRANGEBYRANK', key, '0', num(-ENTRIES_KEPT - 1))
    end
    return {num(now_us)}
end
