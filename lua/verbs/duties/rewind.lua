-- rewind: corrects stored times after Redis's clock has gone back. Leases end as if the clock had
-- not jumped, and so do the waits that count from a run, such as the delay of a retry.
--
-- A task that waits for a date goes on waiting for that date. This applies to tasks with a
-- cronline or with prevent_drift. It also applies to a task that has never run, because its
-- record does not say whether the user gave a date or a delay. The copies of broadcasts are
-- corrected when their worker asks for them (features/links/broadcasts.lua).
--
-- Several processes may report the same jump. That does no harm, because the verb changes only
-- times that lie too far in the future, and a corrected time no longer lies there.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: allow-oom
-- Arguments: <most> <jump> <set> <offset>
--   ARGV[3] most    The call handles at most this many tasks.
--   ARGV[4] jump    How far the clock has gone back, in ms.
--   ARGV[5] set     The set of tasks in which to go on. It is 1 in the first call, and 0 in the
--                   last reply. On the key of the fleet, pass 0 to correct the fleet's leases.
--   ARGV[6] offset  How many tasks at the end of that set need no correction. It is 0 in the
--                   first call.
-- Reply: <now_us> <handled> <set> <offset>
--   handled  How many tasks the call has handled.
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local records = require 'base.records'
local writer = require 'base.writer'
local put = require('base.writer').put
local moves = require 'task.moves'
local hooks = require 'features.hooks'
local limit_state = require 'features.limits.limit_state'
local slot_return = require 'features.limits.slot_return'
local workflows = require 'features.workflows.workflows'

local find, format, match, max = string.find, string.format, string.match, math.max

local SETS_STEP = 250 -- how many sets a call looks into

-- Each set of QUEUED tasks has a number, its position, and the calls go through the positions in
-- order. Below, P is a priority, plus 0.5 for immediate tasks. Each P has its own queue.
--   1 to 5                  the sets in FIXED_SETS
--   PRIORITIES + 2 * P      the queue of that P. Such queues come and go between two calls, so
--                           their rank in keys.LEVELS could shift, and cannot serve as position
--   PARKED + RANK           a set of parked tasks, by its rank in keys.LEVELS
--   LINES + RANK            a line of tasks that wait for limits, by its rank in keys.LINES
local FIXED_SETS = {keys.QUEUED, keys.SUSPECTS, keys.HELD, keys.WAITING, keys.BROADCAST}
local PRIORITIES, PARKED, LINES = 2 ^ 32, 2 ^ 40, 2 ^ 44

-- Finds the first queue of a priority at or after the position. Returns the same values as
-- find_set.
local function find_level(base, position)
    local from = position > #FIXED_SETS + 1 and format('%.1f', (position - PRIORITIES) / 2)
        or '-inf'
    local level, score = unpack(redis.call('ZRANGEBYSCORE', base .. keys.LEVELS, from, '+inf',
                                           'WITHSCORES', 'LIMIT', '0', '1'))
    if not level then
        return nil, position, PARKED
    end
    -- The queue "5" sorts before the parked sets "5:FUNCTION", which have the same score. So if
    -- the first name has a colon, this priority has only parked tasks.
    position = PRIORITIES + math.floor(2 * score)
    return not find(level, ':', 1, true) and base .. keys.QUEUED_OF .. level, position, position + 1
end

-- Looks for the set at a position, and returns four values:
--   1. the key of the set, or a false value if there is none
--   2. the exact position of that set
--   3. the next position, or 0 at the end
--   4. the function of the set's tasks, if they are parked
local function find_set(base, position)
    if FIXED_SETS[position] then
        return base .. FIXED_SETS[position], position, position + 1
    elseif position < PARKED then
        return find_level(base, position)
    elseif position < LINES then
        local rank = num(position - PARKED)
        local level = redis.call('ZRANGE', base .. keys.LEVELS, rank, rank)[1]
        local fn = level and match(level, ':(.+)$')
        return fn and base .. keys.QUEUED_OF .. level, position, level and position + 1 or LINES, fn
    end
    local rank = num(position - LINES)
    local line = redis.call('ZRANGE', base .. keys.LINES, rank, rank)[1]
    return line and base .. keys.LINE_OF .. line, position, line and position + 1 or 0
end

-- The functions below share the table `call`. It has the time `now`, the `jump` in ms, and two
-- counts. `changed` counts the tasks and leases that the call has corrected. `skipped` counts the
-- tasks of the present set that needed no correction.

-- Corrects up to `most` leases, and returns true if there may be more. A lease from before the
-- jump ends about `jump` ms from now, while a lease that was renewed since ends much sooner. So
-- only leases that end more than half a jump from now are corrected.
local function correct_leases(w, call, key, most)
    local far = redis.call('ZRANGEBYSCORE', key, '(' .. num(call.now + call.jump / 2), '+inf',
                           'WITHSCORES', 'LIMIT', '0', num(most))
    for i = 1, #far, 2 do
        put(w, 'ZADD', key, num(max(0, tonumber(far[i + 1]) - call.jump)), far[i])
    end
    call.changed = call.changed + #far / 2
    return #far == 2 * most
end

-- Returns true if the task's wait counts from a run that now seems to lie in the future.
local function waits_by_old_clock(r, now)
    return r.status == 'QUEUED' and (r.awaits or not r.has_cronline and not r.prevent_drift)
        and (r.start > now or r.stop > now)
end

-- Corrects the times of a task if they need it, and returns true if it has changed them. For a
-- parked task, `task` is the start of the payload, which names the function.
local function correct_task(w, call, id, r, task)
    local now, jump = call.now, call.jump
    if waits_by_old_clock(r, now) then
        r.start, r.stop = max(0, r.start - jump), max(0, r.stop - jump)
        r.slot = r.slot and num(max(0, tonumber(r.slot) - jump))
        workflows.rewind(w, id, r, jump)
        moves.requeue(w, id, r, max(0, r.next - jump), task)
        return true
    elseif r.slot and r.next <= now then
        -- The task is due, but the time when it took its slots now lies in the future. That
        -- time is its score, so no worker would take the task.
        r.slot = num(now)
        moves.requeue(w, id, r, r.next, task)
        return true
    elseif r.slot and r.status == 'QUEUED' and not r.parked then
        -- The task has its slots, but has to wait for its date again. Meanwhile its slots
        -- would hold back tasks that are due, so it goes back to its line.
        moves.leave(w, id, r, task)
        moves.requeue(w, id, r, r.next, task, slot_return.step_back(w, id, r))
        return true
    end
    return false
end

-- Looks at up to `room` of those tasks in a set that are not due yet. It begins at the end of the
-- set, because tasks may leave the front of the set between two calls. Returns how many tasks it
-- has looked at, and true if the set is done.
local function correct_set(w, call, key, fn, room)
    local left = redis.call('ZCOUNT', key, '(' .. num(call.now), '+inf') - call.skipped
    local n = max(0, math.min(left, room))
    local ids = n > 0 and redis.call('ZRANGE', key, num(-call.skipped - n), num(-call.skipped - 1))
        or {}
    for i, record in ipairs(reads.fetch(w.base .. keys.STATE, ids)) do
        if record and correct_task(w, call, ids[i], records.decode(record), fn and fn .. ' ') then
            call.changed = call.changed + 1
        else
            call.skipped = call.skipped + 1
        end
    end
    return n, left <= n
end

-- Corrects the leases of a group, and has features/limits/lines.lua check again all tasks that wait
-- for limits. The first call for a group does this. Returns true if there may be more leases.
local function begin_group(w, call)
    if redis.call('EXISTS', w.base .. keys.LINES) == 1 then
        -- The times at which the limits have room again follow the old clock.
        limit_state.touch(w, '*')
    end
    local has_more = correct_leases(w, call, w.base .. keys.WORKERS, 1000)
    has_more = correct_leases(w, call, w.base .. keys.HOLDS, 1000) or has_more
    return correct_leases(w, call, w.base .. keys.RESTING, 1000) or has_more
end

return function(KEYS, ARGV)
    local base = KEYS[1]
    local now, now_us = protocol.enter(ARGV)
    local room, position = tonumber(ARGV[3]), tonumber(ARGV[5])
    local call = {now = now, jump = tonumber(ARGV[4]), changed = 0, skipped = tonumber(ARGV[6])}
    local w = hooks.writer(base, 'rewind')
    if position == 0 then
        correct_leases(w, call, base .. keys.LEASES, 4000)
    elseif position == 1 and call.skipped == 0 and begin_group(w, call) then
        room = 0 -- Stay at the beginning, so that the next call corrects the other leases.
    end
    for _ = 1, SETS_STEP do
        if position == 0 or room <= 0 then
            break
        end
        local key, exact_position, next_position, fn = find_set(base, position)
        local n, is_done = 0, true
        if key then
            n, is_done = correct_set(w, call, key, fn, room)
        end
        position = exact_position
        if is_done then
            position, call.skipped = next_position, 0
        end
        -- Reading a set that has tasks costs as much as one more task.
        room = room - n - math.min(n, 1)
    end
    writer.flush(w, now)
    return {num(now_us), num(call.changed), num(position), num(call.skipped)}
end
