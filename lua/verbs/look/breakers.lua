-- breakers: shows what set_breaker has set, and the functions whose breaker is open or closing.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: no-writes
-- Arguments: none
-- Reply: <now_us> <failures> <window> <parts> [<function> <state:open|closing> <since> <next>
--        <tasks> <digest> <id>]...
--   failures  After how many failures a breaker opens. 0 means never.
--   window    The time within which those failures must happen, in ms.
--   parts     How many parts the group has.
--   function  The name of a task's function.
--   state     An open breaker holds its function's tasks back. A closing one lets more and more
--             of them run.
--   since     Since when the breaker has been in this state, in ms since the epoch.
--   next      When the breaker next lets a task run.
--   tasks     How many tasks the breaker holds back.
--   digest    The digest of the error.
--   id        A task that has failed with that error.
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local breaker = require 'features.limits.breaker'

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
