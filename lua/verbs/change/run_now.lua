-- run_now: QUEUED and due later -> due now. The series of a task with a cronline
-- or a grid (prevent_drift) goes on as if this were a run more; with a start_time
-- to come, at that. Of another task the start_time is now. Fine if it is due. A task
-- that names limits waits for them as ever.
-- FLAGS: allow-oom
-- ARGV[3] id
-- Returns now_us, QUEUED. Refuses: NOTFOUND, STATE (the status is the last word
-- of one that is not QUEUED)
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local writer = require 'base.writer'
local put = require('base.writer').put
local moves = require 'task.moves'
local placement = require 'task.placement'
local hooks = require 'features.hooks'

return function(KEYS, ARGV)
    local base, id = KEYS[1], ARGV[3]
    local now, now_us = protocol.enter(ARGV, base)
    local r, task, refusal = reads.live_task(base, id)
    if refusal then
        return refusal
    end
    if r.status ~= 'QUEUED' then
        return redis.error_reply('STATE it is ' .. r.status)
    elseif r.disabled then
        return redis.error_reply('STATE it is disabled: enable it first')
    elseif r.open_parents then
        return redis.error_reply('STATE it waits for tasks it depends on')
    end
    local w = hooks.writer(base, 'run_now')
    if r.next > now then
        local begin = tonumber(r.start_time or r.next)
        if begin > now and not r.prevent_drift and not r.has_cronline then
            begin = now
        end
        r.start_time, r.slot = num(begin), r.slot and num(now)
        put(w, 'ZREM', (placement.set_of(base, r, task)), id)
        moves.requeue(w, id, r, now, task, now_us % 1000)
    end
    writer.flush(w, now)
    return {num(now_us), 'QUEUED'}
end
