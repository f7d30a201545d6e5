-- kinds: counts some of the QUEUED tasks of a group by their kind (task/kind.lua), or all of
-- its tasks by their status (features/observing/statuses.lua).
--
-- Redis keeps no index of kinds, so that no task pays for one. The verb goes through each queue
-- from its end: a flood is due at once, and hides no schedule, retry or workflow there.
--
-- A cursor is "SET RANK". SET is the number of a set (task/walk.lua), and RANK counts from its
-- end. A task that moves between two calls may be missed or counted twice.
--
-- begin generated: call
-- FLAGS: no-writes
-- Arguments: <cursor> <depth> [status]
--   ARGV[3] cursor  Where to go on. It is empty in the first call, and in the last reply.
--   ARGV[4] depth   Of how many tasks in each queue the records are read. These are the tasks
--                   that are due last. With `status`, it is the number of the newest finished
--                   tasks whose records are read.
-- Reply: <now_us> <cursor> <read> <guessed> [<kind> <tasks>]...
--   read     How many records the call has read.
--   guessed  How many tasks the call has counted by their queue and their time alone.
--   kind     A kind, such as `due` or `retrying`, or a status.
--   tasks    How many tasks of that kind the call has counted.
-- Refuses: INVALID
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local kind_of = require('task.kind').of
local walk = require 'task.walk'
local statuses = require 'features.observing.statuses'

local PROBES = 100 -- how many sets a call looks into
local TASKS = 400  -- how many records a call reads

-- The kind of the tasks of a set whose records are not read.
local USUAL = {[keys.HELD] = 'disabled', [keys.WAITING] = 'waiting'}

local function sets_of(base)
    local sets = {base = base, n = 0}
    for _, name in ipairs({keys.QUEUED, keys.SUSPECTS, keys.BROADCAST, keys.WAITING, keys.HELD}) do
        walk.add_sets(sets, name)
    end
    walk.add_sets(sets, keys.QUEUED_OF, 'level')
    walk.add_sets(sets, keys.LINE_OF, 'line')
    return sets
end

local function add(call, kind, n)
    call.counts[kind] = (call.counts[kind] or 0) + n
end

-- Counts n tasks of a set by their records, from `rank` on.
local function count_exactly(call, name, rank, n)
    local found = redis.call('ZREVRANGE', call.base .. name, num(rank), num(rank + n - 1),
                             'WITHSCORES')
    local ids = {}
    for i = 1, #found, 2 do
        ids[#ids + 1] = found[i]
    end
    for i, record in ipairs(reads.fetch(call.base .. keys.STATE, ids)) do
        add(call, kind_of(record, found[2 * i], call.now), 1)
    end
end

-- Counts the first n tasks of a set by their scores.
local function count_roughly(call, name, n)
    local till = '(' .. num(call.now + 1)
    local due = math.min(redis.call('ZCOUNT', call.base .. name, '-inf', till), n)
    add(call, USUAL[name] or 'due', due)
    add(call, USUAL[name] or 'later', n - due)
    call.guessed = call.guessed + n
end

-- Counts from the cursor on, and returns the next cursor.
local function count_sets(call, first, rank, depth)
    local sets = sets_of(call.base)
    for number = first, sets.n do
        if number - first == PROBES then
            return num(number) .. ' 0'
        end
        local name = walk.set_name(sets, number)
        local size = redis.call('ZCARD', call.base .. name)
        local last = math.min(size, depth)
        local n = math.min(last - rank, TASKS - call.read)
        if n > 0 then
            count_exactly(call, name, rank, n)
            rank, call.read = rank + n, call.read + n
        end
        if rank < last then
            return num(number) .. ' ' .. num(rank)
        elseif rank < size then
            count_roughly(call, name, size - rank)
        end
        rank = 0
    end
    return ''
end

-- Returns the next cursor, or nil if `cursor` is none.
local function count_kinds(call, cursor, depth)
    local first, rank = string.match(cursor == '' and '1 0' or cursor, '^([1-9]%d*) (%d+)$')
    return first and #cursor <= 15 and count_sets(call, tonumber(first), tonumber(rank), depth)
        or nil
end

return function(KEYS, ARGV)
    local base = KEYS[1]
    local now, now_us = protocol.enter(ARGV, base)
    local depth = tonumber(string.match(ARGV[4], '^%d+$'))
    local call = {base = base, now = now, counts = {}, read = 0, guessed = 0}
    local count = ARGV[5] == 'status' and statuses.count or count_kinds
    local cursor = depth and count(call, ARGV[3], depth)
    if not cursor then
        return redis.error_reply('INVALID kinds: the cursor or the depth is wrong')
    end
    local reply, names = {num(now_us), cursor, num(call.read), num(call.guessed)}, {}
    for kind in pairs(call.counts) do
        names[#names + 1] = kind
    end
    table.sort(names)
    for _, kind in ipairs(names) do
        reply[#reply + 1], reply[#reply + 2] = kind, num(call.counts[kind])
    end
    return reply
end
