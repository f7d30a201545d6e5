-- fire: starts the broadcasts that are due. Each becomes RUNNING, with one copy for each live
-- worker of the group. If the group has no such worker, the broadcasts stay QUEUED.
-- FLAGS:
--
-- ARGV[3] is the most broadcasts to handle.
-- Returns now_us, how many it has handled, and 1 if there may be more, otherwise 0.
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local writer = require 'base.writer'
local broadcasts = require 'features.broadcasts'
local hooks = require 'features.hooks'

return function(KEYS, ARGV)
    local now, now_us = protocol.enter(ARGV, KEYS[1])
    local limit = tonumber(ARGV[3])
    local w = hooks.writer(KEYS[1], 'fire')
    local n = broadcasts.fire_due(w, now, now_us, limit)
    writer.flush(w, now)
    return {num(now_us), num(n), n == limit and '1' or '0'}
end
