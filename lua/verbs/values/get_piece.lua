-- get_piece: returns a piece of a large value (features/values/large.lua).
--
-- begin generated: call
-- FLAGS: no-writes
-- Arguments: <id> <step> <digest> <k>
--   ARGV[3] id      The id of a task.
--   ARGV[4] step    The name of the step that has the value. It is empty for the task's result.
--   ARGV[5] digest  The digest of the value. If the argument is empty, any value will do.
--   ARGV[6] k       The number of the piece, from 0 on.
-- Reply: <now_us> <pieces> <piece> <digest> <reference>
--   pieces     How many pieces the value has.
--   piece      The piece, which may be encrypted.
--   reference  With piece 0 of a step, what the journal has as the value of that step. Otherwise
--              it is empty.
-- Refuses: INVALID, NOTFOUND
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local records = require 'base.records'
local journal = require 'features.workflows.journal'
local large = require 'features.values.large'

-- Returns the step's stored value, if that is the reference with this digest. A requeue may have
-- discarded the step, and left its pieces.
local function reference_of(base, id, name, digest)
    local r = records.decode(redis.call('HGET', base .. keys.STATE, id) or '')
    local step = r.step_count and journal.find(base, id, r, name)
    return step and large.digest_in(step.value or '') == digest and step.value
end

return function(KEYS, ARGV)
    local base, id, step, digest, k = KEYS[1], ARGV[3], ARGV[4], ARGV[5], ARGV[6]
    local _, now_us = protocol.enter(ARGV, base)
    if #ARGV ~= 6 or #k > 4 or not string.find(k, '^%d+$') then
        return redis.error_reply('INVALID get_piece takes an id, a step, a digest and a number')
    end
    local piece, n, found = large.piece(base, id, step, digest ~= '' and digest or nil, k + 0)
    local reference = piece and (k + 0 > 0 or step == large.RESULT) and ''
        or piece and reference_of(base, id, step, found)
    if not reference then
        return redis.error_reply(step == large.RESULT
            and 'NOTFOUND the result is gone: its task was deleted, or has run again'
            or "NOTFOUND the value is gone: its workflow was deleted, or has forgotten that step")
    end
    return {num(now_us), num(n), piece, found, reference}
end
