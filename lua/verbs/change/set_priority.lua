-- set_priority: changes the priority of a task that has not ended. A QUEUED task changes its
-- place in the queue at once. If a worker has the task, the task's next run has the new priority.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: allow-oom
-- Arguments: <id> <priority>
--   ARGV[3] id        The id of a task.
--   ARGV[4] priority  The new priority, from -100 to 100.
-- Reply: <now_us> <status:QUEUED|ASSIGNED|RUNNING>
--   status  The status of the task.
-- Refuses: INVALID, NOTFOUND, STATE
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

local find, format = string.find, string.format

return function(KEYS, ARGV)
    local base, id = KEYS[1], ARGV[3]
    local now, now_us = protocol.enter(ARGV, base)
    local priority = find(ARGV[4], '^-?%d%d?%d?$') and tonumber(ARGV[4])
    if not priority or priority < -100 or priority > 100 then
        return redis.error_reply('INVALID a priority is from -100 to 100')
    end
    local r, task, refusal = reads.live_task(base, id)
    if refusal then
        return refusal
    end
    -- r.priority is the priority, plus 0.5 if the task has the option immediate. The task keeps
    -- that 0.5 when it gets a new priority.
    local is_immediate = r.priority and find(r.priority, '.', 1, true)
    local exact = is_immediate and priority + 0.5 or priority
    local w = hooks.writer(base, 'set_priority')
    if tonumber(r.priority or '0') ~= exact then
        local old_set = placement.set_of(base, r, task)
        r.priority = is_immediate and format('%.1f', exact) or exact ~= 0 and num(exact) or nil
        if r.status == 'QUEUED' then
            put(w, 'ZREM', old_set, id)
            moves.requeue(w, id, r, r.next, task, turns.turn_in(old_set, id))
        else
            moves.save(w, id, r)
            events.tell(w, id, r, payloads.function_of(task))
        end
    end
    writer.flush(w, now)
    return {num(now_us), r.status}
end
