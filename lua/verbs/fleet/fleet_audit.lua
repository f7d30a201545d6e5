-- fleet_audit: returns up to 200 entries of the audit log, the newest first. KEYS[1] is the base
-- of the fleet.
-- FLAGS: no-writes
--
-- ARGV[3] asks only for entries before that time, in us. 0 means all entries.
-- Returns now_us, and each entry with its time in us.
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'

local match = string.match

return function(KEYS, ARGV)
    local before = tonumber(match(ARGV[3] or '', '^%d+$')) or 0
    local _, now_us = protocol.enter(ARGV, KEYS[1])
    local page = redis.call('ZRANGE', KEYS[1] .. keys.AUDIT,
                            before > 0 and num(before - 1) or '+inf', '-inf',
                            'BYSCORE', 'REV', 'LIMIT', '0', '200', 'WITHSCORES')
    for i = 2, #page, 2 do
        page[i] = num(tonumber(page[i]))
    end
    return {num(now_us), unpack(page)}
end
