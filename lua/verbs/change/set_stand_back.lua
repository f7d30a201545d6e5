-- set_stand_back: sets whether the workers of a group stand back from a function that they keep
-- failing (features/fleet/standing.lua). Each of them learns of it with its next call of stand_back.
--
-- begin generated: call
-- FLAGS: allow-oom
-- Arguments: <on:0|1>
--   ARGV[3] on  With 0, no worker of the group stands back. A new group has 1.
-- Reply: <now_us> OK
-- Refuses: INVALID
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local writer = require 'base.writer'
local settings = require 'features.parts.settings'

return function(KEYS, ARGV)
    local base, wanted = KEYS[1], ARGV[3]
    local now, now_us = protocol.enter(ARGV, base)
    if wanted ~= '0' and wanted ~= '1' then
        return redis.error_reply('INVALID set_stand_back takes 0 or 1')
    end
    writer.check_type(base .. keys.SETTINGS, 'hash')
    if wanted == '0' then
        redis.call('HSET', base .. keys.SETTINGS, 'standback', '0')
    else -- A group without settings costs assign less.
        redis.call('HDEL', base .. keys.SETTINGS, 'standback')
    end
    settings.note_settings(base, now)
    return {num(now_us), 'OK'}
end
