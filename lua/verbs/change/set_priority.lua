-- set_priority: of a task that has not ended. One that is QUEUED changes its
-- place at once; of one a worker has, the next run does. Immediate stays so.
-- FLAGS: allow-oom
-- ARGV[3] id  ARGV[4] priority, -100 to 100
-- Returns now_us, the status. Refuses: NOTFOUND, STATE (the status is the last
-- word), INVALID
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
    local level = priority
    if r.level and find(r.level, '.', 1, true) then -- it is immediate
        level = priority + 0.5
    end
    local w = hooks.writer(base, 'set_priority')
    if tonumber(r.level or '0') ~= level then
        local before = placement.set_of(base, r, task)
        r.level = level ~= 0 and (level == priority and num(level)
                                  or format('%.1f', level)) or nil
        if r.status == 'QUEUED' then
            put(w, 'ZREM', before, id)
            moves.requeue(w, id, r, r.next, task, turns.turn_in(before, id))
        else
            moves.save(w, id, r)
            events.tell(w, id, r, payloads.function_of(task))
        end
    end
    writer.flush(w, now)
    return {num(now_us), r.status}
end
