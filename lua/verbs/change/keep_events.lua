-- keep_events: how many entries of its event stream a group keeps, about. What
-- is more -> gone.
-- FLAGS: allow-oom
-- ARGV[3] so many; 0: none, and none are written from now on
-- Returns now_us, OK
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local writer = require 'base.writer'
local settings = require 'features.settings'

return function(KEYS, ARGV)
    local KEEP_MAX = 10000000
    local base, keep = KEYS[1], tonumber(ARGV[3])
    local now, now_us = protocol.enter(ARGV, base)
    if not keep or keep < 0 or keep > KEEP_MAX or keep % 1 ~= 0 then
        return redis.error_reply('INVALID events to keep are from 0 to '
                                 .. num(KEEP_MAX))
    end
    writer.check_type(base .. keys.SETTINGS, 'hash')
    if keep == 0 then
        redis.call('UNLINK', base .. keys.EVENTS)
    else
        writer.check_type(base .. keys.EVENTS, 'stream')
        redis.call('XTRIM', base .. keys.EVENTS, 'MAXLEN', '~', num(keep))
    end
    redis.call('HSET', base .. keys.SETTINGS, 'events', num(keep))
    settings.note_settings(base, now)
    return {num(now_us), 'OK'}
end
