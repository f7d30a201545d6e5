-- fleet_audit: returns up to 200 entries of the audit log, the newest first. KEYS[1] is the base
-- of the fleet.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: no-writes
-- Arguments: <before>
--   ARGV[3] before  Only entries before this time, in us since the epoch. 0 means all.
-- Reply: <now_us> [<entry> <time>]...
--   entry  An entry, as it was added.
--   time   When it was added, in us since the epoch.
-- end generated: call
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
