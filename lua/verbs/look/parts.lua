-- parts: returns over how many parts a group is spread, as the part KEYS[1] has stored it.
-- Unlike set_parts, it also answers while Redis refuses writes.
-- FLAGS: no-writes
--
-- Returns now_us, the number of parts, and 1 if this part is closed (set_parts.lua), otherwise 0.
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'

local match = string.match

return function(KEYS, ARGV)
    local base = KEYS[1]
    local _, now_us = protocol.enter(ARGV, base)
    local stored = redis.call('GET', base .. keys.PARTS) or '1'
    local number_if_closed = match(stored, '^0 %S+ %d+ (%d+)$')
    return {num(now_us), number_if_closed or stored, number_if_closed and '1' or '0'}
end
