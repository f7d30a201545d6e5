-- sample: how the group is doing goes to its rings, :history:hour, :day and
-- :month, each at most once a step, and only if it is another than the last:
-- a group in which nothing happens writes nothing. Nor does one without tasks,
-- counts and workers: it may have been forgotten, or Redis emptied.
-- FLAGS: allow-oom
-- Returns now_us, how many rings it was written to
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local writer = require 'base.writer'
local samples = require 'features.samples'

local match = string.match

return function(KEYS, ARGV)
    local base = KEYS[1]
    local now, now_us = protocol.enter(ARGV)
    if redis.call('EXISTS', base .. keys.TASK, base .. keys.ENDED,
                  base .. keys.WORKERS) == 0 then
        return {num(now_us), '0'}
    end
    local line, n = nil, 0
    for _, ring in ipairs(samples.RINGS) do
        local key = base .. keys.HISTORY_OF .. ring.name
        writer.check_type(key, 'list')
        local last = redis.call('LINDEX', key, '0') or ''
        local at, was = match(last, '^(%d+) (.*)$')
        -- Not "later": Redis's clock may have gone back.
        if math.floor(tonumber(at or 0) / ring.step)
            ~= math.floor(now / ring.step) then
            line = line or samples.take(base, now)
            if line ~= was then
                redis.call('LPUSH', key, num(now) .. ' ' .. line)
                redis.call('LTRIM', key, '0', num(ring.n - 1))
                redis.call('PEXPIRE', key, num(ring.step * (ring.n + 1)))
                n = n + 1
            end
        end
    end
    return {num(now_us), num(n)}
end
