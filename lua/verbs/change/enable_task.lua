-- enable_task: lets a disabled task run. It also undoes postpone_task for a task that waits for a
-- limit. A client postpones such tasks before it changes many of them, and that client may have
-- died.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: allow-oom
-- Arguments: <id>
--   ARGV[3] id  The id of a task.
-- Reply: <now_us> OK
-- Refuses: NOTFOUND, STATE
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local records = require 'base.records'
local turns = require 'base.turns'
local writer = require 'base.writer'
local put = require('base.writer').put
local moves = require 'task.moves'
local placement = require 'task.placement'
local events = require 'features.events'
local hooks = require 'features.hooks'
local limits = require 'features.limits'

-- While the task `r` was disabled, a later task may have got the slot of a limit with running=1.
-- If that task has not started, this makes it pass its limits anew, so that the earlier of the two
-- runs first. The verbs assign and start send it back to its line: see limits.is_tightened.
local function recall_slots(w, r)
    for _, name in ipairs(limits.names(r.limits)) do
        local id = limits.of(w, name).running == 1
            and redis.call('ZRANGE', w.base .. keys.SLOTS_OF .. name, '0', '0')[1]
        local other = id and reads.look_up(w.base, id)
        if other and other.passed_under and other.turn_in_line ~= 'first' then
            other.passed_under = nil
            put(w, 'HSET', w.base .. keys.STATE, id, records.encode(other))
        end
    end
end

return function(KEYS, ARGV)
    local base, id = KEYS[1], ARGV[3]
    local now, now_us = protocol.enter(ARGV, base)
    local r, task, refusal = reads.live_task(base, id)
    if refusal then
        return refusal
    end
    local w = hooks.writer(base, 'enable_task')
    if r.disabled then
        local old_set = placement.set_of(base, r, task)
        r.disabled, r.arrives_from = nil, nil
        if r.status == 'QUEUED' then
            put(w, 'ZREM', old_set, id)
            moves.requeue(w, id, r, r.next, task, turns.turn_in(old_set, id))
            if limits.line_of(r) then
                recall_slots(w, r)
            end
        else
            moves.save(w, id, r)
            events.tell(w, id, r, payloads.function_of(task))
        end
    elseif r.doomed_until and limits.line_of(r) then
        r.doomed_until = nil
        moves.save(w, id, r)
        limits.touch(w, string.format('=%s', limits.line_of(r)))
    end
    writer.flush(w, now)
    return {num(now_us), 'OK'}
end
