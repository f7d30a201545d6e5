-- fleet_set_memory: sets when ended tasks give way to living ones. The reaper calls it to store
-- which shards are short of memory. KEYS[1] is the base of the fleet.
--
-- begin generated: call
-- FLAGS: allow-oom
-- Arguments: limits <share> <budget>
--        or: short <lasts> [<shard> <used> <limit> <kept> <stuck:0|1|2>]...
--   ARGV[4] share   As in `fleet_memory`. If it is empty, it stays as it is.
--   ARGV[5] budget  As in `fleet_memory`. If it is empty, it stays as it is.
--   ARGV[4] lasts   For how many ms `fleet_memory` returns these shards.
--   ARGV[5] shard   As in `fleet_memory`.
--   ARGV[6] used    As in `fleet_memory`.
--   ARGV[7] limit   As in `fleet_memory`.
--   ARGV[8] kept    As in `fleet_memory`.
--   ARGV[9] stuck   As in `fleet_memory`.
-- Reply: <now_us> OK
-- Refuses: INVALID
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'

local SHARD_WORDS, SHARDS_MAX = 5, 256

local function is_count(text)
    return text and #text <= 15 and string.find(text, '^%d+$')
end

local function set_limits(key, share, budget)
    if share ~= '' and not (is_count(share) and tonumber(share) < 100) then
        return redis.error_reply('INVALID the share must be from 1 to 99 percent, or 0 for off')
    elseif budget ~= '' and not is_count(budget) then
        return redis.error_reply('INVALID the budget must be a number of bytes')
    end
    if share ~= '' then
        redis.call('HSET', key, 'share', share)
    end
    if budget ~= '' then
        redis.call('HSET', key, 'budget', budget)
    end
end

local function set_shortages(key, argv, now)
    local n = #argv - 4
    if not is_count(argv[4]) or n % SHARD_WORDS ~= 0 or n > SHARDS_MAX * SHARD_WORDS then
        return redis.error_reply('INVALID a shortage has five words')
    elseif n == 0 then
        redis.call('HDEL', key, 'short', 'short_until')
    else
        redis.call('HSET', key, 'short', table.concat(argv, ' ', 5), 'short_until',
                   num(now + argv[4]))
    end
end

return function(KEYS, ARGV)
    local key, refusal = KEYS[1] .. keys.MEMORY
    local now, now_us = protocol.enter(ARGV, KEYS[1])
    if ARGV[3] == 'limits' then
        refusal = set_limits(key, ARGV[4], ARGV[5])
    elseif ARGV[3] == 'short' then
        refusal = set_shortages(key, ARGV, now)
    else
        refusal = redis.error_reply('INVALID the first argument must be limits or short')
    end
    return refusal or {num(now_us), 'OK'}
end
