-- set_limit: sets how many tasks that name a limit may run, start and wait.
--
-- If the limit now has more room, this call lets some waiting tasks pass, and later calls let the
-- others pass (features/gates.lua). If the limit has become stricter, some tasks may have passed
-- it that have not begun to run. The verbs assign and start make such tasks wait again.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: allow-oom
-- Arguments: <limit> [<setting:running|rate|per|burst|waiting|paused> <value>]...
--   ARGV[3] limit    `NAME` for each key of a limit, or `NAME/KEY` for one key.
--   ARGV[4] setting  What to set. `rate` counts starts within `per` ms. While `paused` is 1, no
--                    task of the limit starts.
--   ARGV[5] value    The number. 0 means no limit. If it is empty, `NAME/KEY` takes the value of
--                    `NAME`.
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
local hooks = require 'features.hooks'
local limits = require 'features.limits'

local find, match = string.find, string.match

local LIMITS_MAX = 100000 -- in one group

-- The settings, each with its highest value. `rate` counts the starts within `per` ms.
local MOST = {running = 1000000, rate = 100000, per = 31 * DAY, burst = 100000, waiting = 10 ^ 9,
              paused = 1}

-- Returns `values` with the settings of the call applied, or nil and an error reply.
local function apply_settings(values, argv)
    if #argv == 3 then
        return {}
    end
    for i = 4, #argv, 2 do
        local setting, value = argv[i], argv[i + 1]
        local n = tonumber(value or nil)
        if not MOST[setting] then
            return nil, redis.error_reply(
                'INVALID the settings of a limit are running, rate, per, burst, waiting and paused')
        elseif value ~= '' and not (find(value or '', '^%d+$') and n <= MOST[setting]) then
            return nil, redis.error_reply(
                setting == 'per' and 'INVALID per must be from 0 to 31 days'
                or string.format('INVALID %s must be from 0 to %d', setting, MOST[setting]))
        end
        values[setting] = n
    end
    values.paused = values.paused == 1 and 1 or nil -- A key cannot override the pause of its NAME.
    return values
end

-- Returns true if the limit now has running=1, and several lines of tasks wait for it. So far
-- those lines were served in the order of their arrival. From now on the limit serves tasks by
-- their due times (rule 3 in features/gates.lua), so all lines have to be tested again.
local function needs_new_order(base, name, plain_name, values)
    local running = values.running
        or limits.read_values(redis.call('HGET', base .. keys.LIMITS, plain_name)).running
    return running == 1 and redis.call('ZCARD', base .. keys.ARRIVALS_OF .. name) > 1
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
    elseif (values.rate or 0) > 0 and (values.per or 0) == 0 then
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
    local is_reordered = needs_new_order(base, name, plain_name, values)
        or values.paused and redis.call('EXISTS', base .. keys.CLAIMS_OF .. name) == 1
    -- Have features/gates.lua check which waiting tasks can pass now. With '*', it checks all
    -- lines of waiting tasks in the group. With '+', it checks only those that wait for this key.
    limits.touch(w, (name == plain_name or is_reordered) and '*' or '+' .. name)
    writer.flush(w, now)
    return {num(now_us), text == '' and 'NONE' or 'OK'}
end
