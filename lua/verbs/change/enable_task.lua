-- enable_task: lets a disabled task run. It is no error if the task is enabled already.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: allow-oom
-- Arguments: <id> [<mark>]
--   ARGV[3] id    The id of a task.
--   ARGV[4] mark  A random number, by which the verb recognizes a repeated call, even if the task
--                 has ended since.
-- Reply: <now_us> <verdict:OK|AGAIN>
--   verdict  AGAIN means that a call with this mark has succeeded already, and that this call has
--            done nothing.
-- Refuses: INVALID, NOTFOUND, STATE
-- end generated: call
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
local events = require 'features.observing.events'
local hooks = require 'features.hooks'

return function(KEYS, ARGV)
    local base, id, mark = KEYS[1], ARGV[3], ARGV[4]
    local now, now_us = protocol.enter(ARGV, base)
    if mark and not records.is_mark(mark) then
        return redis.error_reply('INVALID a mark is a number of up to 15 digits')
    end
    local r, task, refusal = reads.live_task(base, id, mark)
    if refusal then
        return refusal
    elseif mark and r.action_mark == mark then
        return {num(now_us), 'AGAIN'}
    end
    local w = hooks.writer(base, 'enable_task')
    r.action_mark = mark or r.action_mark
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
    elseif mark then
        moves.save(w, id, r)
    end
    writer.flush(w, now)
    return {num(now_us), 'OK'}
end
