-- resume_group: ends the pause of a group, and wakes its workers.
-- FLAGS: allow-oom
--
-- Returns now_us, and since when the group had been paused, in ms, or 0 if it was not paused.
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local writer = require 'base.writer'
local hooks = require 'features.hooks'
local settings = require 'features.settings'

return function(KEYS, ARGV)
    local base = KEYS[1]
    local now, now_us = protocol.enter(ARGV, base)
    local since = reads.paused_since(base)
    if since then
        local w = hooks.writer(base, 'resume_group')
        settings.end_pause(w, now)
        writer.flush(w, now)
    end
    settings.note_settings(base, now)
    return {num(now_us), since or '0'}
end
