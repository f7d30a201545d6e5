-- release: ASSIGNED, RUNNING -> QUEUED, due as it was; no attempt is burned.
-- One that was to be stopped: -> STOPPED.
-- If the worker lacks the time zone of the task's cronline, it has not run the task. The
-- task is parked then, in a set that assign skips for such workers. A part of a broadcast
-- is skipped.
-- FLAGS: allow-oom
-- ARGV[3] worker  ARGV[4...] two a task: id, ticket ('fence token'). Behind the ticket
-- may stand a blank and a reason:
--   !zone   the worker lacks the task's time zone
--   @KEY    the run needs that key, which the worker lacks
--   apart   its call of many tasks has failed as a whole. The record says `apart` from
--           then on, so that workers give it calls of its own
-- Returns now_us, then a word a task: OK or STALE
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local records = require 'base.records'
local writer = require 'base.writer'
local moves = require 'task.moves'
local hooks = require 'features.hooks'

local find, format, match, sub = string.find, string.format, string.match, string.sub

return function(KEYS, ARGV)
    local KEYS_PAUSE_MS = 2000
    local base = KEYS[1]
    local now, now_us = protocol.enter(ARGV)
    local ids = {}
    for i = 4, #ARGV, 2 do
        ids[#ids + 1] = ARGV[i]
    end
    local states, tasks = reads.fetch(base .. keys.STATE, ids), reads.fetch_heads(base, ids)
    local w, reply, seen = hooks.writer(base, 'release'), {num(now_us)}, {}

    local function leave_to_others(id, r, task, turn)
        if r.copy_of then
            moves.finish(w, id, r, 'SKIPPED', now)
            w.parts[r.copy_of].zoned = '1'
        else
            r.status, r.start, r.parked, r.zone_was_missing = 'ASSIGNED', 0, '1', '1' -- it has not begun
            moves.give_back(w, id, r, now, task, turn)
        end
    end

    -- A record names one key (`seal`), but a run may need several. If no worker has them all,
    -- the task goes from one worker to the next. So from the second time on (`asked`) it pauses.
    local function wait_for_key(id, r, key, task, turn)
        local pauses = r.key_was_missing and not r.stopping
        r.seal, r.key_was_missing = key, '1'
        if pauses then
            r.token = '-'
            moves.requeue(w, id, r, now + KEYS_PAUSE_MS, task, turn)
        else
            moves.give_back(w, id, r, now, task, turn)
        end
    end

    -- What the history says of the run.
    local function outcome_of(reason)
        return format('{"error":"released: %s"}',
            reason == 'apart' and 'its call of many tasks has failed, and it is tried alone'
            or find(reason, '^@%d+$') and 'its worker lacks key ' .. sub(reason, 2)
            or 'its worker was shut down or reloaded, or its shared process ended')
    end

    for i, id in ipairs(ids) do
        local ticket, reason = match(ARGV[3 + 2 * i] or '', '^(%S+ %S+) ?(.*)$')
        local r = states[i] and records.decode(states[i])
        local word = 'STALE'
        if r and not seen[id] and tasks[i]
            and (r.status == 'ASSIGNED' or r.status == 'RUNNING')
            and r.fence .. ' ' .. r.token == ticket then
            word = 'OK'
            moves.leave(w, id, r, tasks[i])
            if r.status == 'RUNNING' and reason ~= '!zone' then
                if not r.copy_of then
                    moves.add_to_history(w, id, r, 'STOPPED', now, outcome_of(reason))
                end
                r.stop = now
            end
            local key, turn = match(reason, '^@([1-9]%d*)$'), math.min(i - 1, 999)
            r.runs_alone = reason == 'apart' and '1' or r.runs_alone
            if reason == '!zone' then
                leave_to_others(id, r, tasks[i], turn)
            elseif key and #key <= 9 then
                wait_for_key(id, r, key, tasks[i], turn)
            else
                moves.give_back(w, id, r, now, tasks[i], turn)
            end
            seen[id] = true -- and only now: a stale ticket says nothing of others
        end
        reply[#reply + 1] = word
    end
    writer.flush(w, now)
    return reply
end
