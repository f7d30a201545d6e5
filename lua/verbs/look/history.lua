-- history: returns the present counts of a group, and those that the verb sample has stored.
-- FLAGS: no-writes
--
-- ARGV[3] is hour, day or month. ARGV[4] is the most stored samples to return.
-- Returns now_us, the time between two samples in ms, and the samples, the newest first. The first
-- one is taken now. A sample is its time, a blank, and the line that samples.take describes.
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local samples = require 'features.samples'

return function(KEYS, ARGV)
    local base = KEYS[1]
    local now, now_us = protocol.enter(ARGV, base)
    for _, ring in ipairs(samples.RINGS) do
        if ring.name == ARGV[3] then
            local key, n = base .. keys.HISTORY_OF .. ring.name, math.min(tonumber(ARGV[4]), ring.n)
            local present = num(now) .. ' ' .. samples.take(base, now)
            local stored = n > 0 and redis.call('LRANGE', key, '0', num(n - 1)) or {}
            return {num(now_us), num(ring.step), present, unpack(stored)}
        end
    end
    return redis.error_reply('INVALID there is no such history')
end
