-- batches: shows batches. The group main knows the state of each batch. Each part counts its own
-- members, and the caller adds these counts up.
-- FLAGS: no-writes
--
-- ARGV[3] is the name of a batch. ARGV[4] is its life: a number that tells the batch from earlier
-- ones with that name. The reply is now_us, followed by:
--   without arguments, on the group main  the names of up to 100 batches
--   with a name, on the group main        the state, the life, the time of the end, and the parts
--   with both, on one of these parts      the counts of that part
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local batch_home = require 'features.batch_home'
local batches = require 'features.batches'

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
