-- set_limit: sets how many tasks that name a limit may run, start and wait.
--
-- The new settings hold for every task that has not started. This call reconsiders some of the
-- lines that wait, and later calls the others (features/limits/lines.lua).
--
-- In a group with parts, a client sets NAME in part 0 and then copies that part's settings to the others.
-- It sets NAME/KEY in the part of the customer. If the settings of part 0 lack the NAME, it then also
-- sets that with an empty `hold`, which changes no value.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: allow-oom
-- Arguments: <limit> [<setting:running|rate|per|burst|waiting|weight|paused|hold> <value>]...
--   ARGV[3] limit    `NAME` for each key of a limit, or `NAME/KEY` for one key.
--   ARGV[4] setting  What to set. `rate` counts the costs of the starts within `per` ms. A key
--                    gets `weight` turns for one. While `paused` is 1, no task of the limit
--                    starts, and with `hold` none starts for so many ms.
--   ARGV[5] value    The number. `none` and 0 mean no restriction, and end a hold. `zero` allows
--                    nothing, as `running`, `rate` or `waiting`. If it is empty, `NAME/KEY` takes
--                    the value of `NAME`.
-- Reply: <now_us> <verdict:OK|NONE>
--   verdict  NONE means that the limit has no settings any more.
-- Refuses: INVALID, STATE
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local texts = require 'base.texts'
local writer = require 'base.writer'
local line_badge = require 'task.line_badge'
local customers = require 'features.parts.customers'
local hooks = require 'features.hooks'
local limit_copies = require 'features.parts.limit_copies'
local limit_holds = require 'features.limits.limit_holds'
local limit_settings = require 'features.limits.limit_settings'
local limits = require 'features.limits.limits'
local settings = require 'features.parts.settings'

local LIMITS_MAX = 100000 -- in one group

return function(KEYS, ARGV)
    local base, name = KEYS[1], texts.limit_stored(ARGV[3])
    local now, now_us = protocol.enter(ARGV, base)
    if not name then
        return redis.error_reply('INVALID a limit is NAME or NAME/KEY, with a NAME of '
                                 .. 'A-Za-z0-9_.- and any KEY of up to 512 bytes')
    end
    local has_original, plain_name = customers.has_original(base, name), limits.plain_name(name)
    local is_copied = has_original and name == plain_name
    local is_new = has_original and not limit_copies.is_known(base, plain_name)
    if has_original == false then
        return redis.error_reply('STATE this limit is set in another part of the group: use a client of '
                                 .. 'release 0.4.0 or later')
    end
    local key = base .. keys.LIMITS
    local stored = redis.call('HGET', key, name)
    local values, refusal = limit_settings.apply(limits.read_values(ARGV[4] and stored), {unpack(ARGV, 4)})
    if not values then
        return refusal
    elseif not stored and redis.call('HLEN', key) >= LIMITS_MAX then
        return redis.error_reply('STATE the group has 100000 limits already')
    end
    local is_session = limits.read_values(redis.call('HGET', key, plain_name)).session
    if is_session and name == plain_name and not ARGV[4] then
        return redis.error_reply(string.format('INVALID %s is a session, so its limit cannot be deleted', plain_name))
    elseif is_session and (values.running or name ~= plain_name and 1) ~= 1 then
        return redis.error_reply(string.format('INVALID %s is a session, so its running is always 1', plain_name))
    end
    refusal = is_new and limit_copies.refusal_of_new(base)
    if refusal then
        return refusal
    end

    -- Whoever gives this group a quota means it, also if the code has the limit in another group.
    for i = 4, values.away and #ARGV or 0, 2 do
        if ARGV[i] == 'running' or ARGV[i] == 'rate' then
            values.away, values.kept = nil, 1
        end
    end

    local w = hooks.writer(base, 'set_limit')
    local has_settings = limit_settings.store(w, name, values)
    if values.hold and is_copied then
        limit_copies.hold(w, name, now + values.hold)
    elseif values.hold then
        limit_holds.set(w, name, now + values.hold)
    end
    writer.flush(w, now)
    line_badge.ensure(w)
    if is_new or is_copied then
        settings.note_settings(base, now)
    end
    return {num(now_us), has_settings and 'OK' or 'NONE'}
end
