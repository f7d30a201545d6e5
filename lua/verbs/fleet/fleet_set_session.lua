-- fleet_set_session: begins, renews or ends a session at the brokers. Above
-- 10,000, the one that ends first goes. KEYS[1] is the base of the fleet.
-- FLAGS: allow-oom
-- ARGV[3] the session's name  ARGV[4] it lasts so many ms from now; 0: end it
-- ARGV[5] 1: it is new. Otherwise a session that has ended stays ended
-- Returns now_us
-- Refuses: INVALID
local keys = require 'base.keys'
local DAY = require('base.numbers').DAY
local num = require('base.numbers').num
local protocol = require 'base.protocol'

local match = string.match

return function(KEYS, ARGV)
    local name, lasts = ARGV[3] or '', tonumber(match(ARGV[4] or '', '^%d+$'))
    local now, now_us = protocol.enter(ARGV, KEYS[1])
    local key = KEYS[1] .. keys.SESSIONS
    if name == '' or #name > 128 or not lasts or lasts > 30 * DAY then
        return redis.error_reply('INVALID a session has a name and at most 30 days')
    end
    if lasts == 0 then
        redis.call('ZREM', key, name)
    elseif ARGV[5] == '1'
        or (tonumber(redis.call('ZSCORE', key, name)) or 0) > now then
        redis.call('ZADD', key, num(now + lasts), name)
        redis.call('ZREMRANGEBYRANK', key, '0', '-10001')
    end
    return {num(now_us)}
end
