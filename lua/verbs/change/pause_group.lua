-- pause_group: pauses a group. Until it is resumed, workers get none of its tasks, and no
-- broadcast begins. ASSIGNED and RUNNING tasks go on, and tasks still expire.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: allow-oom
-- Arguments: [<is_new:0|1>]
--   ARGV[3] is_new  With 1, the group may be one that nobody has used.
-- Reply: <now_us> <since>
--   since  Since when the group has been paused, in ms since the epoch.
-- Refuses: NOTFOUND
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local writer = require 'base.writer'
local put = require('base.writer').put
local hooks = require 'features.hooks'
local settings = require 'features.parts.settings'

-- Returns true if the group has had a task, a worker or a setting. Nobody misspells the default group.
local function is_used(base)
    return string.find(base, ':main}$') or redis.call(
        'EXISTS', base .. keys.TASK, base .. keys.ENDED, base .. keys.WORKERS, base .. keys.RESTING,
        base .. keys.PARTS, base .. keys.SETTINGS, base .. keys.LIMITS) > 0
end

return function(KEYS, ARGV)
    local base = KEYS[1]
    local now, now_us = protocol.enter(ARGV, base)
    if ARGV[3] ~= '1' and not is_used(base) then
        return redis.error_reply(string.format(
            'NOTFOUND nobody has used the group %s. If its name is right, say that it is new (--new)',
            string.match(base, ':(.*)}$')))
    end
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
