-- fleet_limit_home: returns the group to which a declared limit belongs. The first group that asks
-- becomes that group (features/limits/limit_homes.lua). KEYS[1] is the base of the fleet.
--
-- begin generated: call
-- FLAGS: allow-oom
-- Arguments: <limit> <group>
--   ARGV[3] limit  `NAME` or `NAME/KEY`.
--   ARGV[4] group  The group in which a task needs the limit.
-- Reply: <now_us> <limit> <home>
--   home  The group to which it belongs.
-- Refuses: INVALID
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local texts = require 'base.texts'

return function(KEYS, ARGV)
    local key, name, group = KEYS[1] .. keys.LIMIT_HOMES, texts.limit_stored(ARGV[3]), ARGV[4] or ''
    local _, now_us = protocol.enter(ARGV, KEYS[1])
    if not name or #group > 128 or not string.find(group, '^[%w_.-]+$') then
        return redis.error_reply('INVALID pass a limit and a group')
    end
    redis.call('HSETNX', key, name, group)
    return {num(now_us), ARGV[3], redis.call('HGET', key, name)}
end
