-- parts: over how many parts a group is spread, as the part KEYS[1] keeps it.
-- Unlike set_parts, it answers while Redis refuses writes.
-- FLAGS: no-writes
-- Returns now_us, the number, 1 if the part is closed
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'

local match = string.match

return function(KEYS, ARGV)
    local base = KEYS[1]
    local _, now_us = protocol.enter(ARGV, base)
    local value = redis.call('GET', base .. keys.PARTS) or '1'
    local closed = match(value, '^0 %S+ %d+ (%d+)$')
    return {num(now_us), closed or value, closed and '1' or '0'}
end
