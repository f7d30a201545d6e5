-- history: returns the present counts of a group, and those that the verb sample has stored.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: no-writes
-- Arguments: <period:hour|day|month> <count> [load]
--   ARGV[3] period  How far back the samples reach.
--   ARGV[4] count   The most samples to return.
-- Reply: <now_us> <step> [<sample>]...
--   step    The time between two samples, in ms.
--   sample  Numbers with blanks between them: the time; the queued, due and running tasks; the
--           oldest due time; and the counts and durations of runs. The newest sample comes first,
--           and is taken now. With the argument `load`, it ends with `a=MS s=N`: how long the
--           present runs have taken so far on average, and the slots of the last worker that has
--           joined.
-- Refuses: INVALID
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local samples = require 'features.observing.samples'

return function(KEYS, ARGV)
    local base = KEYS[1]
    local now, now_us = protocol.enter(ARGV, base)
    for _, ring in ipairs(samples.RINGS) do
        if ring.name == ARGV[3] then
            local key, n = base .. keys.HISTORY_OF .. ring.name, math.min(tonumber(ARGV[4]), ring.n)
            local present = num(now) .. ' ' .. samples.take(base, now)
            if ARGV[5] == 'load' then
                present = string.format('%s %s', present, samples.load(base, now))
            end
            local stored = n > 0 and redis.call('LRANGE', key, '0', num(n - 1)) or {}
            return {num(now_us), num(ring.step), present, unpack(stored)}
        end
    end
    return redis.error_reply('INVALID there is no such history')
end
