-- fleet_session: how long a session at the brokers still lasts. KEYS[1] is the
-- base of the fleet.
-- FLAGS: no-writes
-- ARGV[3] the session's name
-- Returns now_us, the ms that are left; 0: it has ended
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'

return function(KEYS, ARGV)
    local now, now_us = protocol.enter(ARGV, KEYS[1])
    local ends = redis.call('ZSCORE', KEYS[1] .. keys.SESSIONS, ARGV[3] or '')
    return {num(now_us), num(math.max((tonumber(ends) or 0) - now, 0))}
end
