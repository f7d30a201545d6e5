-- fleet_seed: returns the hash seed that workers give their Python processes. With one seed, a set
-- has the same order in each replay of a workflow. KEYS[1] is the base of the fleet.
--
-- begin generated: call
-- FLAGS: allow-oom
-- Arguments: <proposal>
--   ARGV[3] proposal  A number from 1 to 4294967295, which becomes the seed if there is none.
-- Reply: <now_us> <seed>
--   seed  The value for `PYTHONHASHSEED`.
-- Refuses: INVALID
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'

local SEED_MAX = 4294967295

local function is_seed(text)
    return type(text) == 'string' and string.find(text, '^[1-9]%d*$') and tonumber(text) <= SEED_MAX
end

return function(KEYS, ARGV)
    local key = KEYS[1] .. keys.SEED
    local _, now_us = protocol.enter(ARGV, KEYS[1])
    if not is_seed(ARGV[3]) then
        return redis.error_reply('INVALID the seed must be from 1 to 4294967295')
    end
    local seed = redis.pcall('GET', key)
    if not is_seed(seed) then -- Python would not start with any other value.
        seed = ARGV[3]
        redis.call('SET', key, seed)
    end
    return {num(now_us), seed}
end
