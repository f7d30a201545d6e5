-- postpone_task: a task that waits for others, or for a limit, does not start before the
-- time given. Whoever stops, deletes or disables many tasks says so first, so that none
-- of them runs because another one, for which it waits, went before it. Its start_time
-- stays.
-- FLAGS: allow-oom
-- ARGV[3] id  ARGV[4] ms since the epoch
-- ARGV[5] "doom": the task gets that time as its mark `doomed`, even if it is disabled. Until
-- then, a parent that does not complete makes it STOPPED and not FAILED. It keeps the mark,
-- by which the caller finds it. In the line of a limit it stays where it is, so that no
-- later task passes it. "line": the same, but only for a task in a line. Absent: the task
-- is due at that time
-- Returns now_us, OK. Refuses: NOTFOUND, STATE (it does not wait for others, or
-- is disabled), INVALID
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local writer = require 'base.writer'
local put = require('base.writer').put
local moves = require 'task.moves'
local placement = require 'task.placement'
local hooks = require 'features.hooks'
local limits = require 'features.limits'

local find = string.find

return function(KEYS, ARGV)
    local base, id, at = KEYS[1], ARGV[3], ARGV[4]
    local now, now_us = protocol.enter(ARGV, base)
    if not find(at, '^%d+$') or #at > 15 then
        return redis.error_reply('INVALID not a time')
    end
    local r, _, refusal = reads.live_task(base, id)
    if refusal then
        return refusal
    end
    local is_in_line = r.status == 'QUEUED' and r.limits and not r.slot
        and not r.parked and not r.disabled and not r.open_parents
    local dooms = ARGV[5] == 'doom'
    local stays = is_in_line and (dooms or ARGV[5] == 'line')
    if not is_in_line and (not r.open_parents or ARGV[5] == 'line') or r.disabled and not dooms then
        return redis.error_reply('STATE it does not wait for others')
    end
    local w = hooks.writer(base, 'postpone_task')
    if r.next < tonumber(at) and not stays then
        r.next = tonumber(at)
        if is_in_line then
            limits.line_up(w, id, r, at)
        end
        put(w, 'ZADD', (placement.set_of(base, r)), at, id)
    end
    r.doomed_until = (dooms or stays) and at or r.doomed_until
    moves.save(w, id, r)
    writer.flush(w, now)
    return {num(now_us), 'OK'}
end
