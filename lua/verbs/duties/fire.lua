-- fire: due broadcasts, QUEUED -> RUNNING: one part for each live worker of the
-- group. With no such worker they stay QUEUED.
-- FLAGS:
-- ARGV[3] at most so many
-- Returns now_us, how many, 1 if there may be more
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
