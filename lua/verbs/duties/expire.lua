-- expire: ends QUEUED and ASSIGNED tasks as EXPIRED if their stop_time has passed.
-- FLAGS: allow-oom
--
-- ARGV[3] is the most tasks to handle.
-- Returns now_us, how many it has handled, and 1 if there may be more, otherwise 0.
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local writer = require 'base.writer'
local expiry = require 'features.expiry'
local hooks = require 'features.hooks'

return function(KEYS, ARGV)
    local now, now_us = protocol.enter(ARGV)
    local limit = tonumber(ARGV[3])
    local w = hooks.writer(KEYS[1], 'expire')
    local _, n = expiry.expire_due(w, now, limit)
    writer.flush(w, now)
    return {num(now_us), num(n), (n == limit or w.is_spent) and '1' or '0'}
end
