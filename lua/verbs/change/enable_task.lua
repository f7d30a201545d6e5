-- enable_task: lets a disabled task run. It is no error if the task is enabled already.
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
        else
            moves.save(w, id, r)
            events.tell(w, id, r, payloads.function_of(task))
        end
    end
    writer.flush(w, now)
    return {num(now_us), 'OK'}
end
