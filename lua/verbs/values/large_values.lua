-- large_values: returns the functions whose large values take the most memory.
--
-- begin generated: call
-- FLAGS: no-writes
-- Arguments: [<which:waiting|unarchived>]
--   ARGV[3] which  Which functions the call returns.
-- Reply: <now_us> [<function> <bytes>]...
--   function  The name of a task's function.
--   bytes     How many bytes the pieces of its tasks take.
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local footprints = require 'features.values.footprints'

local LATELY_MS = 5000 -- A busy worker comes late to the workflows that wait.

-- Appends the functions whose new workflows wait for memory (features/values/memory_waits.lua).
local function add_waiting(reply, base, now)
    for _, fn in ipairs(redis.call('ZRANGEBYSCORE', base .. keys.HEAVY, num(now - LATELY_MS), '+inf',
                                   'LIMIT', '0', '20')) do
        reply[#reply + 1] = fn
        reply[#reply + 1] = redis.call('ZSCORE', base .. keys.LARGE_BYTES, fn) or '0'
    end
    return reply
end

local function needs_archiver(base, now)
    return redis.call('EXISTS', base .. keys.UNARCHIVED) == 1
        and footprints.end_quickly(base, redis.call('ZREVRANGE', base .. keys.LARGE_BYTES, '0', '19'), now)
end

return function(KEYS, ARGV)
    local now, now_us = protocol.enter(ARGV, KEYS[1])
    if ARGV[3] == 'waiting' then
        return add_waiting({num(now_us)}, KEYS[1], now)
    elseif ARGV[3] == 'unarchived' and not needs_archiver(KEYS[1], now) then
        return {num(now_us)}
    end
    return {num(now_us),
            unpack(redis.call('ZREVRANGE', KEYS[1] .. keys.LARGE_BYTES, '0', '19', 'WITHSCORES'))}
end
