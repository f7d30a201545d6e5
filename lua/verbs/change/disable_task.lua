-- disable_task: a task that has not begun waits until it is enabled, ASSIGNED
-- -> QUEUED; of one that runs the next run does.
-- FLAGS: allow-oom
-- ARGV[3] id
-- Returns now_us, OK. Refuses: NOTFOUND, STATE (the status is the last word)
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local turns = require 'base.turns'
local writer = require 'base.writer'
local put = require('base.writer').put
local moves = require 'task.moves'
local placement = require 'task.placement'
local events = require 'features.events'
local hooks = require 'features.hooks'
local limits = require 'features.limits'

return function(KEYS, ARGV)
    local base, id = KEYS[1], ARGV[3]
    local now, now_us = protocol.enter(ARGV, base)
    local r, task, refusal = reads.live_task(base, id)
    if refusal then
        return refusal
    end
    local w = hooks.writer(base, 'disable_task')
    if not r.disabled then
        local before, kind = placement.set_of(base, r, task)
        if r.status == 'ASSIGNED' then -- its worker finds out when it starts it
            r.token = '-'
        end
        r.disabled = '1'
        if r.status ~= 'RUNNING' then
            put(w, kind .. 'REM', before, id)
            r.doomed_until = r.open_parents and r.doomed_until -- it holds up its line no longer
            moves.requeue(w, id, r, r.next, task, r.slot and limits.step_back(w, id, r)
                    or kind == 'Z' and turns.turn_in(before, id))
        else
            moves.save(w, id, r)
            events.tell(w, id, r, payloads.function_of(task))
        end
    end
    writer.flush(w, now)
    return {num(now_us), 'OK'}
end
