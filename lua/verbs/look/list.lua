-- list: returns a page of the tasks of a group. RUNNING tasks come first, then ASSIGNED ones, then
-- QUEUED ones, and last the ended ones, the newest first. A task that moves between two calls may
-- be missed or come twice.
--
-- A cursor is "SET OFFSET[+DONE]". SET is the number of a set (task/walk.lua). OFFSET is a rank
-- if the set is sorted, and otherwise a cursor of SSCAN. If an earlier call stopped within the
-- page that SSCAN returns for that cursor, DONE says how many ids of the page that call has
-- covered.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: no-writes
-- Arguments: <status> <function> <count> <cursor>
--   ARGV[3] status    Only tasks with this status. Empty means all.
--   ARGV[4] function  Only tasks of this function. Empty means all.
--   ARGV[5] count     How many tasks the call looks at.
--   ARGV[6] cursor    Where to go on. It is empty in the first call, and in the last reply.
-- Reply: <now_us> <cursor> [<id> <record> <task> <due>]...
--   id      The id of a task.
--   record  A task's state record. It is empty if the task has none, because it has no rules and
--           is still as it was queued.
--   task    The task's payload: the function, a blank, and a JSON object.
--   due     When a task without a record is due, in ms since the epoch.
-- end generated: call
local bounds = require 'base.bounds'
local keys = require 'base.keys'
local numbers = require 'base.numbers'
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local protocol = require 'base.protocol'
local ranges = require 'base.ranges'
local reads = require 'base.reads'
local ENDED = require('base.records').ENDED
local walk = require 'task.walk'

local match = string.match

local PROBES = 100 -- how many sets a call looks into
local SINGLE_QUEUES = {keys.SUSPECTS, keys.QUEUED, keys.WAITING, keys.BROADCAST, keys.HELD}

-- Returns the plan of the sets that hold tasks with that status, or all tasks if it is ''.
local function sets_of(base, status)
    local sets, is_any = {base = base, n = 0}, status == ''
    if is_any or status == 'RUNNING' then
        walk.add_sets(sets, keys.RUNNING_OF, 'worker')
        walk.add_sets(sets, keys.CASTING)
    end
    if is_any or status == 'ASSIGNED' then
        walk.add_sets(sets, keys.ASSIGNED_OF, 'worker')
    end
    if is_any or status == 'QUEUED' then
        walk.add_sets(sets, keys.QUEUED_OF, 'level')
        for _, name in ipairs(SINGLE_QUEUES) do
            walk.add_sets(sets, name)
        end
        walk.add_sets(sets, keys.LINE_OF, 'line')
    end
    if is_any or ENDED[status] then
        walk.add_sets(sets, keys.FINISHED)
    end
    return sets
end

-- Reads about `count` ids of a set. Returns the ids, their scores, and the offset at which to read
-- on. That offset is '0' at the end of the set.
local function read_ids(key, row, offset, count)
    if row.of == 'worker' then
        local ids, next_offset = ranges.some_of(key, offset, count)
        -- A plain set has no order. Sort the ids, so that the next call can skip the ones that
        -- this call has covered.
        table.sort(ids)
        return ids, {}, next_offset
    end
    local ids, scores = {}, {}
    local found = redis.call(row.name == keys.FINISHED and 'ZREVRANGE' or 'ZRANGE', key,
                             offset, num(offset + count - 1), 'WITHSCORES')
    for i = 1, #found, 2 do
        ids[#ids + 1], scores[#scores + 1] = found[i], numbers.whole(found[i + 1])
    end
    return ids, scores, #ids == count and num(offset + count) or '0'
end

-- Adds the tasks that fit the filters to the reply, until the reply has no room for more bytes.
-- Skips the first `done` ids. Returns how many ids are dealt with, including the skipped ones.
local function add_tasks(call, ids, scores, done)
    local base, reply = call.base, call.reply
    local states, picked, indexes = reads.fetch(base .. keys.STATE, ids), {}, {}
    for i = done + 1, #ids do
        local status = states[i] and match(states[i], '^%u+') or 'QUEUED'
        if call.status == '' or status == call.status then
            picked[#picked + 1], indexes[#indexes + 1] = ids[i], i
        end
    end
    local n = call.has_large
        and reads.fitting(base .. keys.TASK, picked, 1, bounds.ROOM - call.bytes) or #picked
    for i = n + 1, #picked do
        picked[i] = nil
    end
    for k, task in ipairs(reads.fetch(base .. keys.TASK, picked)) do
        call.bytes = call.bytes + #(task or '')
        if task and (call.fn == '' or payloads.function_of(task) == call.fn) then
            reply[#reply + 1] = picked[k]
            reply[#reply + 1] = states[indexes[k]] or ''
            reply[#reply + 1] = task
            reply[#reply + 1] = scores[indexes[k]] or '0'
        end
    end
    return indexes[n + 1] and indexes[n + 1] - 1 or #ids
end

return function(KEYS, ARGV)
    local base, count = KEYS[1], tonumber(ARGV[5])
    local now, now_us = protocol.enter(ARGV, base)
    local call = {base = base, status = ARGV[3], fn = ARGV[4], reply = {num(now_us), ''},
                  bytes = 0, has_large = reads.has_large(base)}
    local sets = sets_of(base, call.status)
    local number, offset, done = match(ARGV[6], '^(%d+) (%d+)%+?(%d*)$')
    number, offset, done = tonumber(number or 1), offset or '0', tonumber(done or nil) or 0

    local looked_at = 0
    for _ = 1, PROBES do
        local name, row = walk.set_name(sets, number)
        if not name then
            break
        end
        local ids, scores, next_offset = read_ids(base .. name, row, offset, count)
        local n = #ids > 0 and add_tasks(call, ids, scores, done) or 0
        looked_at = looked_at + n - done
        if n < #ids then -- The call has no room for more bytes.
            if row.of == 'worker' then
                done = n
            else
                offset, done = num(offset + n), 0
            end
            break
        end
        offset, done = next_offset, 0
        if next_offset == '0' then
            number = number + 1
        end
        -- There is a set for each worker, each priority and each line of tasks that wait for
        -- limits. There may be many such sets with few tasks each, so a page spans several of
        -- them. After any other set that had tasks, the page ends.
        if looked_at >= (row.of and count or 1) or call.bytes >= bounds.ROOM then
            break
        end
    end
    if number <= sets.n then
        local tail = done > 0 and '+' .. num(done) or ''
        call.reply[2] = num(number) .. ' ' .. offset .. tail
    end
    return call.reply
end
