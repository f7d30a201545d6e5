-- fleet_session: returns how long a user's login at the brokers still lasts. KEYS[1] is the base
-- of the fleet.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: no-writes
-- Arguments: <name>
--   ARGV[3] name  The name of the session.
-- Reply: <now_us> <left>
--   left  The time that is left, in ms. 0 means that the session has ended.
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'

return function(KEYS, ARGV)
    local now, now_us = protocol.enter(ARGV, KEYS[1])
    local ends = redis.call('ZSCORE', KEYS[1] .. keys.SESSIONS, ARGV[3] or '')
    return {num(now_us), num(math.max((tonumber(ends) or 0) - now, 0))}
end
