-- expire: ends QUEUED and ASSIGNED tasks as EXPIRED if their stop_time has passed.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: allow-oom
-- Arguments: <most>
--   ARGV[3] most  The call handles at most this many tasks.
-- Reply: <now_us> <handled> <more:0|1>
--   handled  How many tasks the call has handled.
--   more     1 if there may be more to do, so that the caller should call again; otherwise 0.
-- end generated: call
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local writer = require 'base.writer'
local expiry = require 'features.ending.expiry'
local hooks = require 'features.hooks'

return function(KEYS, ARGV)
    local now, now_us = protocol.enter(ARGV)
    local limit = tonumber(ARGV[3])
    local w = hooks.writer(KEYS[1], 'expire')
    local _, n = expiry.expire_due(w, now, limit)
    writer.flush(w, now)
    return {num(now_us), num(n), (n == limit or w.is_spent) and '1' or '0'}
end
