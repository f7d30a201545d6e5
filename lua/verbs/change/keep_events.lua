-- keep_events: sets about how many entries a group keeps in its stream of events, and deletes
-- the oldest entries if the stream has more.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: allow-oom
-- Arguments: <count>
--   ARGV[3] count  The number of entries. With 0 the group writes no events.
-- Reply: <now_us> OK
-- Refuses: INVALID
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local writer = require 'base.writer'
local settings = require 'features.parts.settings'

local KEEP_MAX = 10000000

return function(KEYS, ARGV)
    local base, keep = KEYS[1], tonumber(ARGV[3])
    local now, now_us = protocol.enter(ARGV, base)
    if not keep or keep < 0 or keep > KEEP_MAX or keep % 1 ~= 0 then
        return redis.error_reply('INVALID the number of events to keep must be from 0 '
            .. 'to ' .. num(KEEP_MAX))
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
