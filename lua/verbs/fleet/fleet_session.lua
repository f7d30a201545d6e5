-- fleet_session: returns how long a user's login at the brokers still lasts. KEYS[1] is the base
-- of the fleet.
-- FLAGS: no-writes
--
-- ARGV[3] is the name of the session. Returns now_us, and the ms that are left, or 0.
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'

return function(KEYS, ARGV)
    local now, now_us = protocol.enter(ARGV, KEYS[1])
    local ends = redis.call('ZSCORE', KEYS[1] .. keys.SESSIONS, ARGV[3] or '')
    return {num(now_us), num(math.max((tonumber(ends) or 0) - now, 0))}
end
