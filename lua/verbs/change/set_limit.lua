-- set_limit: sets how many tasks that name a limit may run, start and wait.
--
-- The new settings hold for every task that has not started. This call reconsiders some of the
-- lines that wait, and later calls the others (features/lines.lua).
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
local DAY = require('base.numbers').DAY
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local texts = require 'base.texts'
local writer = require 'base.writer'
local put = require('base.writer').put
local line_fence = require 'task.line_fence'
local costs = require 'features.costs'
local hooks = require 'features.hooks'
local limit_holds = require 'features.limit_holds'
local limits = require 'features.limits'

local find, match = string.find, string.match

local LIMITS_MAX = 100000 -- in one group
local LINES_TOUCHED = 20  -- With more lines at a key, a change of that key reconsiders all lines.

-- The settings, each with its highest value. `rate` counts the costs within `per` ms.
local MOST = {running = 1000000, rate = costs.MAX, per = 31 * DAY, burst = costs.MAX,
              waiting = 10 ^ 9, weight = 1000, paused = 1, hold = limit_holds.MS_MAX}
local MAY_BE_ZERO = {running = true, rate = true, waiting = true}

-- Returns `values` with the settings of the call applied, or nil and an error reply.
local function apply_settings(values, argv)
    if #argv == 3 then
        return {}
    end
    for i = 4, #argv, 2 do
        local setting, value = argv[i], argv[i + 1] == 'none' and '0' or argv[i + 1]
        local n = tonumber(value or nil)
        if not MOST[setting] then
            return nil, redis.error_reply('INVALID the settings of a limit are running, rate, per, '
                                          .. 'burst, waiting, weight, paused and hold')
        elseif value == limits.ZERO and MAY_BE_ZERO[setting] then
            n = value
        elseif value ~= '' and not (find(value or '', '^%d+$') and n <= MOST[setting]) then
            return nil, redis.error_reply(
                (setting == 'per' or setting == 'hold')
                    and string.format('INVALID %s must be from 0 to 31 days', setting)
                or string.format('INVALID %s must be from 0 to %d', setting, MOST[setting]))
        end
        values[setting] = n
    end
    values.paused = values.paused == 1 and 1 or nil -- A key cannot override the pause of its NAME.
    return values
end

-- Has the lines reconsidered that wait at a key, or have claims on it.
local function touch_lines_of(w, name)
    for _, set in ipairs({keys.TURNS_OF, keys.CLAIMS_OF}) do
        local found = redis.call('ZRANGE', w.base .. set .. name, '0', num(LINES_TOUCHED))
        for _, line in ipairs(found) do
            limits.touch(w, found[LINES_TOUCHED + 1] and '*' or '=' .. line)
        end
    end
end

return function(KEYS, ARGV)
    local base, name = KEYS[1], texts.limit_stored(ARGV[3])
    local now, now_us = protocol.enter(ARGV, base)
    if not name then
        return redis.error_reply('INVALID a limit is NAME or NAME/KEY, with a NAME of '
                                 .. 'A-Za-z0-9_.- and any KEY of up to 512 bytes')
    elseif (redis.call('GET', base .. keys.PARTS) or '1') ~= '1' then
        return redis.error_reply('STATE limits need a group in one part')
    end
    local key = base .. keys.LIMITS
    local stored = redis.call('HGET', key, name)
    local values, refusal = apply_settings(limits.read_values(stored), ARGV)
    if not values then
        return refusal
    elseif (tonumber(values.rate) or 0) > 0 and (values.per or 0) == 0 then
        return redis.error_reply('INVALID a rate needs its period: set per, too')
    elseif not stored and redis.call('HLEN', key) >= LIMITS_MAX then
        return redis.error_reply('STATE the group has 100000 limits already')
    end

    local w, text = hooks.writer(base, 'set_limit'), limits.write_values(values)
    if text == '' then
        put(w, 'HDEL', key, name)
    else
        put(w, 'HSET', key, name, text)
    end
    local plain_name = match(name, '^[^/]+')
    put(w, 'ZREM', base .. keys.UNSET, plain_name)
    if values.hold then
        limit_holds.set(w, name, now + values.hold)
    end
    limits.touch(w, '+' .. name)
    if name == plain_name then -- It may concern any line.
        limits.touch(w, '*')
    else
        touch_lines_of(w, name)
    end
    writer.flush(w, now)
    line_fence.put_up(w)
    return {num(now_us), text == '' and 'NONE' or 'OK'}
end
