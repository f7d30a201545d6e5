-- disable_task: keeps a task from starting until it is enabled. An ASSIGNED task is QUEUED
-- again. A RUNNING task finishes its run, and its next run has to wait.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: allow-oom
-- Arguments: <id>
--   ARGV[3] id  The id of a task.
-- Reply: <now_us> OK
-- Refuses: NOTFOUND, STATE
-- end generated: call
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local turns = require 'base.turns'
local writer = require 'base.writer'
local put = require('base.writer').put
local moves = require 'task.moves'
local placement = require 'task.placement'
local events = require 'features.observing.events'
local hooks = require 'features.hooks'
local slot_return = require 'features.limits.slot_return'

-- Disables a QUEUED or ASSIGNED task, and moves it to the set of disabled tasks.
local function disable_waiting(w, id, r, task, now)
    local old_set, kind = placement.set_of(w.base, r, task)
    if r.status == 'ASSIGNED' then
        r.token = '-' -- The worker gets STALE when it tries to start the task.
        r.next = math.min(r.next, now) -- It stays due, even if the clock has gone back.
    end
    r.disabled = '1'
    put(w, kind .. 'REM', old_set, id)
    local turn = r.slot and slot_return.step_back(w, id, r)
        or kind == 'Z' and turns.turn_in(old_set, id)
    moves.requeue(w, id, r, r.next, task, turn)
end

return function(KEYS, ARGV)
    local base, id = KEYS[1], ARGV[3]
    local now, now_us = protocol.enter(ARGV, base)
    local r, task, refusal = reads.live_task(base, id)
    if refusal then
        return refusal
    end
    local w = hooks.writer(base, 'disable_task')
    if not r.disabled and r.status == 'RUNNING' then
        r.disabled = '1'
        moves.save(w, id, r)
        events.tell(w, id, r, payloads.function_of(task))
    elseif not r.disabled then
        disable_waiting(w, id, r, task, now)
    elseif r.arrives_from then -- Otherwise the end of its move would enable the schedule.
        r.arrives_from = nil
        moves.save(w, id, r)
    end
    writer.flush(w, now)
    return {num(now_us), 'OK'}
end
