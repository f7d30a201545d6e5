-- release: takes back ASSIGNED and RUNNING tasks that a worker gives up. They are QUEUED again,
-- due as before, and lose no attempt. A task that a user has asked to stop is STOPPED instead.
-- With max_crashes=1, a run that has begun is given up (features/ending/cut_off.lua).
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: allow-oom
-- Arguments: <worker> [<id> <ticket>]...
--   ARGV[3] worker  The name of a worker.
--   ARGV[4] id      The id of a task.
--   ARGV[5] ticket  `FENCE TOKEN`, the ticket of the run. A blank and one of these reasons may
--                   follow:
--                   - `!zone`: the worker lacks the time zone of the task's cronline, and has not
--                     run the task.
--                   - `@KEY`: the run needs that encryption key, and the worker lacks it.
--                   - `unrun`: the worker could not start the run.
--                   - `unbegun`: the run has not begun.
--                   - `apart`: the worker ran the task together with others in one call of their
--                     function, and that call has failed. The task will next be run by itself.
--                   - `disturbed`: the run did not complete in a process that was disturbed. The
--                     task will next have a process to itself.
-- Reply: <now_us> [<verdict:OK|STALE>]...
--   verdict  One word for each task. STALE means that the task no longer belongs to the worker.
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local records = require 'base.records'
local writer = require 'base.writer'
local moves = require 'task.moves'
local recent = require 'task.recent'
local cut_off = require 'features.ending.cut_off'
local hooks = require 'features.hooks'
local large = require 'features.values.large'
local measures = require 'features.observing.measures'

local find, format, match, sub = string.find, string.format, string.match, string.sub

local KEY_PAUSE_MS = 2000

-- Parks the task in a set that assign skips for workers that lack a time zone. The copy of a
-- broadcast cannot go to another worker, so it ends as SKIPPED.
local function release_for_zone(w, id, r, task, now, turn)
    if r.copy_of then
        moves.finish(w, id, r, 'SKIPPED', now)
        w.ended_copies[r.copy_of].zoned = '1'
    else
        r.status, r.start = 'ASSIGNED', 0 -- No run has begun.
        r.parked, r.zone_was_missing = '1', '1'
        moves.give_back(w, id, r, now, task, turn)
    end
end

-- Queues the task again for the workers that have the encryption key `key`. A run may need
-- several keys, but the record can name only one. So if no worker has all of them, the task goes
-- from worker to worker for ever. To keep that loop slow, a task that was already released for a
-- missing key waits KEY_PAUSE_MS before the next worker gets it. The same goes for a worker or a
-- package that does not know large values, and takes them for encrypted.
local function release_for_key(w, id, r, task, now, turn, key)
    local pauses = r.key_was_missing and not r.stopping
    r.seal, r.key_was_missing = key ~= large.KEY and key or r.seal, '1'
    if pauses then
        r.token = '-'
        moves.requeue(w, id, r, now + KEY_PAUSE_MS, task, turn)
    else
        moves.give_back(w, id, r, now, task, turn)
    end
end

-- Returns why a run that has begun was cut off, or nil if `reason` says that it has not begun.
-- Workers of 0.3 give no reason for a task that still waited, which then counts as begun.
local function cause_of_cut(reason)
    return reason == 'apart' and 'its call of many tasks has failed'
        or reason == 'disturbed' and 'its process was disturbed'
        or reason == '' and 'its worker was shut down, or its shared process ended'
        or nil
end

local function give_up(w, id, r, task, now, cause)
    local fn = payloads.function_of(task)
    measures.tally_lost(w, fn ~= '*' and fn or measures.OTHER)
    local outcome = format('{"error":"%s, and the run is not repeated (max_crashes)"}', cause)
    if r.copy_of then
        moves.finish(w, id, r, 'FAILED', now, outcome)
        return
    elseif recent.is_schedule(r) then
        recent.note(r, 'FAILED', now)
    end
    r.stop = now
    moves.add_to_history(w, id, r, 'FAILED', now, outcome)
    cut_off.give_up(w, id, r, task, now, outcome)
end

-- Returns the outcome that the task's history shows for the released run.
local function outcome_of(reason)
    return format('{"error":"released: %s"}',
        reason == 'apart' and 'its call of many tasks has failed, and it is tried alone'
        or reason == 'disturbed' and 'its process was disturbed, and it is tried alone'
        or reason == 'unrun' and 'its worker could not start it, and logs why'
        or sub(reason, 2) == large.KEY and 'its worker or its package is too old for large values'
        or find(reason, '^@%d+$') and 'its worker lacks key ' .. sub(reason, 2)
        or 'its worker was shut down or reloaded, or its shared process ended')
end

local function release(w, id, r, task, now, turn, reason)
    moves.leave(w, id, r, task)
    local cause = r.status == 'RUNNING' and cut_off.is_final(r) and cause_of_cut(reason)
    if cause then
        give_up(w, id, r, task, now, cause)
        return
    elseif r.status == 'RUNNING' and reason ~= '!zone' then
        if not r.copy_of then
            moves.add_to_history(w, id, r, 'STOPPED', now, outcome_of(reason))
        end
        r.stop = now
        if r.stop_time and cause_of_cut(reason) then
            r.was_cut_off = '1' -- If the task expires now, it counts as failed.
        end
    end
    if reason == 'apart' then
        r.runs_alone = '1'
    elseif reason == 'disturbed' then
        r.runs_unshared = '1'
    end
    local key = match(reason, '^@([1-9]%d*)$')
    if reason == '!zone' then
        release_for_zone(w, id, r, task, now, turn)
    elseif key and #key <= 9 then
        release_for_key(w, id, r, task, now, turn, key)
    else
        moves.give_back(w, id, r, now, task, turn)
    end
end

return function(KEYS, ARGV)
    local base = KEYS[1]
    local now, now_us = protocol.enter(ARGV)
    local ids = {}
    for i = 4, #ARGV, 2 do
        ids[#ids + 1] = ARGV[i]
    end
    local states, tasks = reads.fetch(base .. keys.STATE, ids), reads.fetch_heads(base, ids)
    local w, reply = hooks.writer(base, 'release'), {num(now_us)}
    local released = {} -- A call may name a task twice, with an old ticket and the present one.
    for i, id in ipairs(ids) do
        local ticket, reason = match(ARGV[3 + 2 * i] or '', '^(%S+ %S+) ?(.*)$')
        local r = states[i] and records.decode(states[i])
        local verdict = 'STALE'
        if r and not released[id] and tasks[i]
            and (r.status == 'ASSIGNED' or r.status == 'RUNNING')
            and r.fence .. ' ' .. r.token == ticket then
            -- Tasks that are due in the same ms keep the order that they have in this call. For
            -- that, each gets its index as its turn (base/turns.lua).
            release(w, id, r, tasks[i], now, math.min(i - 1, 999), reason)
            verdict, released[id] = 'OK', true
        end
        reply[#reply + 1] = verdict
    end
    writer.flush(w, now)
    return reply
end
