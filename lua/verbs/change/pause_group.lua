-- pause_group: pauses a group. Until it is resumed, workers get none of its tasks, and no
-- broadcast begins. ASSIGNED and RUNNING tasks go on, and tasks still expire.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: allow-oom
-- Arguments: none
-- Reply: <now_us> <since>
--   since  Since when the group has been paused, in ms since the epoch.
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local writer = require 'base.writer'
local put = require('base.writer').put
local hooks = require 'features.hooks'
local settings = require 'features.settings'

return function(KEYS, ARGV)
    local base = KEYS[1]
    local now, now_us = protocol.enter(ARGV, base)
    local since = reads.paused_since(base)
    if not since then
        since = num(now)
        local w = hooks.writer(base, 'pause_group')
        put(w, 'HSET', base .. keys.SETTINGS, 'paused', since)
        writer.flush(w, now)
    end
    settings.note_settings(base, now)
    return {num(now_us), since}
end
