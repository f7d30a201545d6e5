-- set_retention: sets how long a group keeps its ended tasks at most, whatever their own result_ttl
-- says. It also applies to the tasks that have ended already (features/retention/trimming.lua).
--
-- begin generated: call
-- FLAGS: allow-oom
-- Arguments: <seconds>
--   ARGV[3] seconds  The time. With 0, each task is kept as its `result_ttl` says.
-- Reply: <now_us> OK
-- Refuses: INVALID
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local settings = require 'features.parts.settings'

return function(KEYS, ARGV)
    local base, seconds = KEYS[1], ARGV[3]
    local now, now_us = protocol.enter(ARGV, base)
    if not seconds or #seconds > 9 or not string.find(seconds, '^%d+$') then
        return redis.error_reply('INVALID the retention must be from 0 to 999999999 seconds')
    end
    if tonumber(seconds) > 0 then
        redis.call('HSET', base .. keys.SETTINGS, 'retention', num(tonumber(seconds)))
    else
        redis.call('HDEL', base .. keys.SETTINGS, 'retention')
    end
    settings.note_settings(base, now)
    return {num(now_us), 'OK'}
end
