-- parts: returns over how many parts a group is spread, as the part KEYS[1] has stored it.
-- Unlike set_parts, it also answers while Redis refuses writes.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: no-writes
-- Arguments: none
-- Reply: <now_us> <parts> <closed:0|1>
--   parts   The number of parts, as this part knows it.
--   closed  1 if the part takes no tasks, because the number is being changed.
-- end generated: call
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
