-- large_values: returns the functions whose large values take the most memory.
--
-- begin generated: call
-- FLAGS: no-writes
-- Arguments: none
-- Reply: <now_us> [<function> <bytes>]...
--   function  The name of a task's function.
--   bytes     How many bytes the pieces of its tasks take.
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'

return function(KEYS, ARGV)
    local _, now_us = protocol.enter(ARGV, KEYS[1])
    return {num(now_us),
            unpack(redis.call('ZREVRANGE', KEYS[1] .. keys.LARGE_BYTES, '0', '19', 'WITHSCORES'))}
end
