-- limit_home: says which declared limit a task has needed, or takes the answer to which group that
-- limit belongs (features/limits/limit_homes.lua).
--
-- begin generated: call
-- FLAGS: allow-oom
-- Arguments: [<limit> <homes>]
--   ARGV[3] limit  `NAME` or `NAME/KEY`.
--   ARGV[4] homes  The groups to which it belongs, with commas between them. If this is empty,
--                  ask `fleet_limit_home`.
-- Reply: <now_us> [<limit> <homes>]
--    or: <now_us> <limit> <homes> <verdict:OK|AWAY>
--   verdict  AWAY if the tasks of this group have to wait.
-- Refuses: INVALID
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local texts = require 'base.texts'
local writer = require 'base.writer'
local line_badge = require 'task.line_badge'
local hooks = require 'features.hooks'
local limit_homes = require 'features.limits.limit_homes'
local limits = require 'features.limits.limits'
local settings = require 'features.parts.settings'

return function(KEYS, ARGV)
    local base, name, homes = KEYS[1], texts.limit_stored(ARGV[3]), ARGV[4]
    local now, now_us = protocol.enter(ARGV, base)
    if not ARGV[3] then
        name = redis.call('SRANDMEMBER', base .. keys.NEEDED, '1')[1]
        return name and {num(now_us), texts.limit_shown(name), limit_homes.read(base, name) or ''}
            or {num(now_us)}
    elseif not name or not limit_homes.is_valid(homes or '') then
        return redis.error_reply('INVALID pass a limit, and its groups with commas between them')
    end
    local w = hooks.writer(base, 'limit_home')
    local has_changed = limit_homes.settle(w, name, homes)
    writer.flush(w, now)
    if has_changed then
        line_badge.ensure(w)
        settings.note_settings(base, now)
    end
    local is_away = limits.read_values(redis.call('HGET', base .. keys.LIMITS, name)).away
    return {num(now_us), ARGV[3], homes, is_away and 'AWAY' or 'OK'}
end
