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

local PAGE = 200

local function page_of(key, before)
    return redis.call('ZRANGE', key, before > 0 and num(before - 1) or '+inf', '-inf',
                      'BYSCORE', 'REV', 'LIMIT', '0', num(PAGE), 'WITHSCORES')
end

return function(KEYS, ARGV)
    local before = tonumber(match(ARGV[3] or '', '^%d+$')) or 0
    local _, now_us = protocol.enter(ARGV, KEYS[1])
    local changes = page_of(KEYS[1] .. keys.AUDIT, before)
    local declarations = page_of(KEYS[1] .. keys.DECLARED, before)
    local reply, next_of = {num(now_us)}, {[changes] = 1, [declarations] = 1}
    local function time_in(page)
        return tonumber(page[next_of[page] + 1] or -1)
    end
    for n = 1, math.min((#changes + #declarations) / 2, PAGE) do
        local page = time_in(changes) > time_in(declarations) and changes or declarations
        reply[2 * n], reply[2 * n + 1] = page[next_of[page]], num(time_in(page))
        next_of[page] = next_of[page] + 2
    end
    return reply
end
