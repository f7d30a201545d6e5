-- set_limit: how many tasks that name a limit may run, start and wait. Tasks that wait
-- for it may pass at once: some are let through here, the others by those who look at
-- :gates. If the limit has become stricter, assign and start send the tasks that have a
-- slot back into their lines.
-- FLAGS: allow-oom
-- ARGV[3] NAME, for each of its keys, or NAME/KEY, for that one
-- ARGV[4...] two a value: running, rate (starts), per (ms), burst or waiting, and how
-- many; 0: no limit; '': as it is for NAME, of NAME itself no limit. None: all of them
-- Returns now_us, OK, or NONE: nothing is set any more. Refuses: INVALID, STATE
local keys = require 'base.keys'
local DAY = require('base.numbers').DAY
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local writer = require 'base.writer'
local put = require('base.writer').put
local hooks = require 'features.hooks'
local limits = require 'features.limits'

local find, match = string.find, string.match

return function(KEYS, ARGV)
    local RATE_MAX, PER_MAX, LIMITS_MAX = 100000, 31 * DAY, 100000
    local MOST = {running = 1000000, rate = RATE_MAX, per = PER_MAX, burst = RATE_MAX,
                  waiting = 10 ^ 9}
    local base, name = KEYS[1], ARGV[3]
    local now, now_us = protocol.enter(ARGV, base)
    local key = base .. keys.LIMITS
    if not limits.is_name(name) then
        return redis.error_reply('INVALID a limit is NAME or NAME/KEY, of up to 128 of '
                                 .. 'A-Za-z0-9_.-')
    elseif (redis.call('GET', base .. keys.PARTS) or '1') ~= '1' then
        return redis.error_reply('STATE limits need a group in one part')
    end
    local values = limits.read_values(redis.call('HGET', key, name))
    for i = 4, #ARGV, 2 do
        local n = tonumber(ARGV[i + 1] or nil)
        if not MOST[ARGV[i]] or ARGV[i + 1] ~= '' and not (
                find(ARGV[i + 1], '^%d+$') and n <= MOST[ARGV[i]]) then
            return redis.error_reply('INVALID a value of a limit is unknown or too high')
        end
        values[ARGV[i]] = n
    end
    if #ARGV == 3 then
        values = {}
    end
    if (values.rate or 0) > 0 and (values.per or 0) == 0 then
        return redis.error_reply('INVALID a rate needs a time: per')
    elseif not redis.call('HGET', key, name) and redis.call('HLEN', key) >= LIMITS_MAX then
        return redis.error_reply('STATE the group has 100000 limits already')
    end
    local text = limits.write_values(values)
    local w = hooks.writer(base, 'set_limit')
    if text == '' then
        put(w, 'HDEL', key, name)
    else
        put(w, 'HSET', key, name, text)
    end
    local first = match(name, '^[^/]+')
    put(w, 'ZREM', base .. keys.UNSET, first)
    -- With running=1, all lines that wait for it must give up their tickets and claims.
    local is_strict = (values.running or limits.read_values(
        redis.call('HGET', key, first)).running) == 1
    local is_reordered = is_strict and redis.call('ZCARD', base .. keys.TURNS_OF .. name) > 1
    limits.touch(w, (name == first or is_reordered) and '*' or '+' .. name)
    writer.flush(w, now)
    return {num(now_us), text == '' and 'NONE' or 'OK'}
end
