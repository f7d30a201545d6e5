-- set_archive: switches the archive of a group on or off (features/retention/archive.lua). It is off
-- only when the last task is released, so a caller that gives up halfway leaves nothing behind.
--
-- begin generated: call
-- FLAGS: allow-oom
-- Arguments: <on:0|1>
--   ARGV[3] on  With 1, each task that ends from now on stays until an archiver has written it.
-- Reply: <now_us> <handled> <more:0|1>
--   handled  How many tasks the call has handled.
--   more     1 if the archive is still on, because more tasks have to be released. Call again.
-- Refuses: INVALID
-- end generated: call
local bounds = require 'base.bounds'
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local writer = require 'base.writer'
local archive = require 'features.retention.archive'
local hooks = require 'features.hooks'
local settings = require 'features.parts.settings'

return function(KEYS, ARGV)
    local base, wanted = KEYS[1], ARGV[3]
    local now, now_us = protocol.enter(ARGV, base)
    if wanted ~= '0' and wanted ~= '1' then
        return redis.error_reply('INVALID set_archive takes 0 or 1')
    end
    local old = redis.call('HGET', base .. keys.SETTINGS, 'archive') or '0'
    local w = hooks.writer(base, 'set_archive')
    local ids = wanted == '0'
        and redis.call('ZRANGE', base .. keys.UNARCHIVED, '0', num(bounds.STEP - 1)) or {}
    archive.release(w, ids, now)
    if wanted == '0' and old == '1' then
        writer.put(w, 'UNLINK', base .. keys.ENDED_ROUNDS)
    end
    writer.flush(w, now)
    if #ids < bounds.STEP and wanted ~= old then
        redis.call('HSET', base .. keys.SETTINGS, 'archive', wanted)
        settings.note_settings(base, now)
    end
    return {num(now_us), num(#ids), #ids == bounds.STEP and '1' or '0'}
end
