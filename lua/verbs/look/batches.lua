-- batches: shows batches. The group main knows the state of each batch. Each part counts its own
-- members, and the caller adds these counts up.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: no-writes
-- Arguments: [<name> [<life>]]
--   ARGV[3] name  The name of a batch.
--   ARGV[4] life  A number that tells this batch from earlier ones of its name.
-- Reply: <now_us> [<name>]...
--    or: <now_us> <state:open|closed|stopped|ended> <life> <ended> [<part>]...
--    or: <now_us> <pending> <completed> <failed> <timeout> <stopped> <expired> <deleted>
--        <per_day>
--   state      The state of the batch.
--   ended      When the batch has ended, in ms since the epoch, or 0.
--   part       A part that has members of the batch.
--   pending    How many members have not ended.
--   completed  How many members are COMPLETED.
--   failed     How many members are FAILED.
--   timeout    How many members are TIMEOUT.
--   stopped    How many members are STOPPED.
--   expired    How many members are EXPIRED.
--   deleted    How many members were deleted before their end.
--   per_day    How many members end in a day, at the present rate.
-- Refuses: NOTFOUND
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local batch_home = require 'features.links.batch_home'
local batches = require 'features.links.batches'

local CLOSED_MAX, NAMES_MAX = 50, 100

local function counts_of_part(base, name, life, now)
    local c = batches.decode(redis.call('HGET', base .. keys.BATCHED, name) or '')
    if c.life ~= tonumber(life) then
        -- These counts belong to an earlier or later batch of the same name.
        c = batches.decode('')
    end
    return num(c.pending), num(c.COMPLETED), num(c.FAILED), num(c.TIMEOUT), num(c.STOPPED),
        num(c.EXPIRED), num(c.DELETED), num(batches.per_day(c, now))
end

-- Returns the names of closed batches, and then those of the newest open and ended ones. A
-- batch's score in :batches is the time when prune looks at it next. prune looks at a closed
-- batch every ASK_MS, and at other batches much later. So this function regards a batch as closed
-- if its score is at most ASK_MS from now.
local function list_names(base, now)
    local key, soon = base .. keys.BATCHES, num(now + batch_home.ASK_MS)
    local names = redis.call('ZRANGE', key, '-inf', soon, 'BYSCORE', 'LIMIT', '0', num(CLOSED_MAX))
    table.sort(names)
    for _, name in ipairs(redis.call('ZRANGE', key, '+inf', '(' .. soon, 'BYSCORE', 'REV',
                                     'LIMIT', '0', num(NAMES_MAX - #names))) do
        names[#names + 1] = name
    end
    return names
end

return function(KEYS, ARGV)
    local base, name, life = KEYS[1], ARGV[3], ARGV[4]
    local now, now_us = protocol.enter(ARGV, base)
    if life then
        return {num(now_us), counts_of_part(base, name, life, now)}
    elseif not name then
        return {num(now_us), unpack(list_names(base, now))}
    end
    local batch = batch_home.load(base, name)
    if not batch then
        return redis.error_reply('NOTFOUND no such batch')
    end
    return {num(now_us), batch_home.state(batch), batch.life, batch.ended or '0',
            unpack(batch.parts)}
end
