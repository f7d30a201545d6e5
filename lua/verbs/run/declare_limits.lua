-- declare_limits: sets the limits that stand in a worker's code or configuration. The hash
-- :declared_limits has the last declaration of each. The same declaration changes nothing, so what
-- an operator has set outlasts a restart. Another one replaces all settings but the pause.
-- In a group with parts, the reaper copies a changed NAME from part 0 to the others.
--
-- begin generated: call
-- FLAGS: allow-oom
-- Arguments: [<limit> <settings>]...
--   ARGV[3] limit     `NAME` or `NAME/KEY`. A call has up to 20. After `*`, limits without
--                     settings restrict nothing, as in the testing mode.
--   ARGV[4] settings  Settings and their values as `set_limit` takes them, with blanks between
--                     them.
-- Reply: <now_us>
-- Refuses: INVALID
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local texts = require 'base.texts'
local writer = require 'base.writer'
local line_fence = require 'task.line_fence'
local customers = require 'features.parts.customers'
local hooks = require 'features.hooks'
local limit_copies = require 'features.parts.limit_copies'
local limit_settings = require 'features.limits.limit_settings'
local limits = require 'features.limits.limits'
local settings = require 'features.parts.settings'

local CALL_MAX = 20 -- limits in one call

-- Returns true if it has changed something.
local function declare(w, name, values)
    local base, text, plain_name = w.base, limits.write_values(values), limits.plain_name(name)
    local has_original = customers.has_original(base, name)
    local is_new = has_original ~= nil and not limit_copies.is_known(base, plain_name)
    if is_new and limit_copies.refusal_of_new(base) then
        return false -- Its tasks wait as for any limit that is not set, and `why` says so.
    elseif has_original == false then -- Its tasks need not wait for the first copy from part 0.
        if is_new and name == plain_name then
            limit_settings.store(w, name, values)
        elseif is_new then
            limits.make_known(w, plain_name)
        end
        return is_new
    elseif text == redis.call('HGET', base .. keys.DECLARED_LIMITS, name) and not is_new then
        return false
    end
    values.paused = limits.read_values(redis.call('HGET', base .. keys.LIMITS, name)).paused
    writer.put(w, 'HSET', base .. keys.DECLARED_LIMITS, name, text)
    limit_settings.store(w, name, values)
    return true
end

return function(KEYS, ARGV)
    local base = KEYS[1]
    local now, now_us = protocol.enter(ARGV, base)
    if #ARGV % 2 ~= 0 or #ARGV > 2 + 2 * CALL_MAX then
        return redis.error_reply('INVALID pass up to ' .. num(CALL_MAX) .. ' limits and settings')
    end
    local w, has_changed = hooks.writer(base, 'declare_limits'), false
    for i = 3, #ARGV, 2 do
        local name, words = texts.limit_stored(ARGV[i]), {}
        for word in string.gmatch(ARGV[i + 1], '%S+') do
            words[#words + 1] = word
        end
        local values, refusal = limit_settings.apply({}, words)
        if not (name or ARGV[i] == '*') or not values then
            return refusal or redis.error_reply('INVALID a limit is NAME or NAME/KEY')
        end
        if not name then
            limits.make_known(w, '*')
        else
            has_changed = declare(w, name, values) or has_changed
        end
    end
    writer.flush(w, now)
    if has_changed then
        line_fence.put_up(w)
        settings.note_settings(base, now)
    end
    return {num(now_us)}
end
