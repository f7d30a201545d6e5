-- resume_group: ends the pause of a group, and wakes its workers.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: allow-oom
-- Arguments: none
-- Reply: <now_us> <since>
--   since  Since when the group had been paused, in ms since the epoch. 0 means that it was not.
-- end generated: call
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local writer = require 'base.writer'
local hooks = require 'features.hooks'
local settings = require 'features.parts.settings'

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
