-- Checks and stores the settings of a limit, for the verbs set_limit and declare_limits.
local keys = require 'base.keys'
local DAY = require('base.numbers').DAY
local num = require('base.numbers').num
local put = require('base.writer').put
local costs = require 'features.limits.costs'
local limit_holds = require 'features.limits.limit_holds'
local limit_state = require 'features.limits.limit_state'
local limits = require 'features.limits.limits'

local find = string.find

local LINES_TOUCHED = 20 -- With more lines at a key, a change of that key reconsiders all lines.

-- The settings, each with its highest value. `rate` counts the costs within `per` ms.
local MOST = {running = 1000000, rate = costs.MAX, per = 31 * DAY, burst = costs.MAX,
              waiting = 10 ^ 9, weight = 1000, paused = 1, hold = limit_holds.MS_MAX}
local MAY_BE_ZERO = {running = true, rate = true, waiting = true}

local limit_settings = {}

-- Returns `values` with a list of settings and their values applied, or nil and an error reply.
function limit_settings.apply(values, words)
    for i = 1, #words, 2 do
        local setting, value = words[i], words[i + 1] == 'none' and '0' or words[i + 1]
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
    if (tonumber(values.rate) or 0) > 0 and (values.per or 0) == 0 then
        return nil, redis.error_reply('INVALID a rate needs its period: set per, too')
    end
    values.paused = values.paused == 1 and 1 or nil -- A key cannot override the pause of its NAME.
    return values
end

-- Has the lines reconsidered that wait at a key, or have claims on it.
local function touch_lines_of(w, name)
    for _, set in ipairs({keys.TURNS_OF, keys.CLAIMS_OF}) do
        local found = redis.call('ZRANGE', w.base .. set .. name, '0', num(LINES_TOUCHED))
        for _, line in ipairs(found) do
            limit_state.touch(w, found[LINES_TOUCHED + 1] and '*' or '=' .. line)
        end
    end
end

-- Gives a limit these values in place of its own, and has its lines reconsidered. Returns true if it
-- has any setting.
function limit_settings.store(w, name, values)
    local key, text, plain_name = w.base .. keys.LIMITS, limits.write_values(values), limits.plain_name(name)
    if text == '' then
        put(w, 'HDEL', key, name)
    else
        put(w, 'HSET', key, name, text)
    end
    limits.make_known(w, plain_name)
    limit_state.touch(w, '+' .. name)
    if name == plain_name then -- It may concern any line.
        limit_state.touch(w, '*')
    else
        touch_lines_of(w, name)
    end
    return text ~= ''
end

return limit_settings
