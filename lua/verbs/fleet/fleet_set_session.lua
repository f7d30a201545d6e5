-- fleet_set_session: begins, renews or ends a user's login at the brokers. If there are too many
-- sessions, it removes the one that ends first. KEYS[1] is the base of the fleet.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: allow-oom
-- Arguments: <name> <lasts> <is_new:0|1>
--   ARGV[3] name    The name of the session.
--   ARGV[4] lasts   How long it lasts from now on, in ms. 0 ends it.
--   ARGV[5] is_new  1 begins a session. With 0, a session that has ended stays ended.
-- Reply: <now_us>
-- Refuses: INVALID
-- end generated: call
local keys = require 'base.keys'
local DAY = require('base.numbers').DAY
local num = require('base.numbers').num
local protocol = require 'base.protocol'

local match = string.match

local SESSIONS_MAX = 10000

return function(KEYS, ARGV)
    local name, lasts = ARGV[3] or '', tonumber(match(ARGV[4] or '', '^%d+$'))
    local now, now_us = protocol.enter(ARGV, KEYS[1])
    local key = KEYS[1] .. keys.SESSIONS
    if name == '' or #name > 128 or not lasts or lasts > 30 * DAY then
        return redis.error_reply('INVALID a session needs a name, and may last at most 30 days')
    end
    if lasts == 0 then
        redis.call('ZREM', key, name)
    elseif ARGV[5] == '1' or (tonumber(redis.call('ZSCORE', key, name)) or 0) > now then
        redis.call('ZADD', key, num(now + lasts), name)
        redis.call('ZREMRANGEBYRANK', key, '0', num(-SESSIONS_MAX - 1))
    end
    return {num(now_us)}
end
