-- breakers: shows what set_breaker has set, and the functions whose breaker is open or closing.
-- FLAGS: no-writes
--
-- Returns now_us, the number of failures that opens a breaker, their window in ms, and the number
-- of parts of the group. Then come seven values for each function: its name, open or closing,
-- since when, when its next task may start, how many of its tasks are held, the digest of the
-- error, and the id of a task that has failed with that error.
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local breaker = require 'features.breaker'

local match = string.match

return function(KEYS, ARGV)
    local base = KEYS[1]
    local now, now_us = protocol.enter(ARGV, base)
    local reply = {num(now_us), redis.call('HGET', base .. keys.SETTINGS, 'breaker') or '0',
                   redis.call('HGET', base .. keys.SETTINGS, 'window') or '0',
                   match(redis.call('GET', base .. keys.PARTS) or '', '%d+$') or '1'}
    local all = breaker.read_breakers(base, now, true)
    for _, fn in ipairs(all) do
        local b, held = all[fn], 0
        for key in pairs(b.sets) do
            held = held + redis.call('ZCARD', key)
        end
        if held > 0 or not b.is_over then
            for _, word in ipairs({fn, b.is_open and 'open' or 'closing', num(b.since),
                                   num(math.max(b.next, now)), num(held), b.digest, b.id}) do
                reply[#reply + 1] = word
            end
        end
    end
    return reply
end
