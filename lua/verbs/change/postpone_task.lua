-- postpone_task: keeps a task that waits for parents or for a limit from starting before a
-- given time. The task's start_time does not change.
--
-- A client that stops, deletes or disables many tasks does so one by one. Ending one of the tasks
-- could let another one start: the ended task may free a slot of a limit, or be the other task's
-- last parent. So the client first postpones all the tasks.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: allow-oom
-- Arguments: <id> <until> [<how:doom|line> [unneeded]]
--   ARGV[3] id     The id of a task.
--   ARGV[4] until  The time in ms since the epoch.
--   ARGV[5] how    Without this argument, the task becomes due at that time, unless it is due
--                  later anyway.
--                  - With `doom`, the record also gets that time as `doomed`, even if the task is
--                    disabled. Until then, a parent that does not complete makes the task STOPPED
--                    instead of FAILED. The field stays when the task ends that way, so that the
--                    client can find the task. A task that waits for a limit stays where it is in
--                    its line, and no later task overtakes it.
--                  - `line` works like `doom`, but the call is refused unless the task waits for
--                    a limit.
--                  - A deletion by kind adds `unneeded`. The call is then refused for a task that
--                    something needs.
-- Reply: <now_us> OK
-- Refuses: INVALID, NOTFOUND, STATE
-- end generated: call
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local writer = require 'base.writer'
local put = require('base.writer').put
local moves = require 'task.moves'
local placement = require 'task.placement'
local hooks = require 'features.hooks'
local limits = require 'features.limits'
local needs = require 'features.needs'

local find = string.find

local function is_in_line(r)
    return r.status == 'QUEUED' and r.limits and not r.slot
        and not r.parked and not r.disabled and not r.open_parents
end

local function may_postpone(r, how)
    if is_in_line(r) then
        return true
    end
    return r.status == 'QUEUED' and r.open_parents
        and how ~= 'line' and (not r.disabled or how == 'doom')
end

return function(KEYS, ARGV)
    local base, id, at, how = KEYS[1], ARGV[3], ARGV[4], ARGV[5]
    local now, now_us = protocol.enter(ARGV, base)
    if not find(at, '^%d+$') or #at > 15 then
        return redis.error_reply('INVALID not a time')
    end
    local r, _, refusal = reads.live_task(base, id)
    if refusal then
        return refusal
    elseif not may_postpone(r, how) then
        return redis.error_reply('STATE it waits neither for parents nor for a limit')
    elseif ARGV[6] == 'unneeded' and needs.must_stay(base, id, r, now) then
        return redis.error_reply('STATE something needs it')
    end

    local w = hooks.writer(base, 'postpone_task')
    local dooms = how == 'doom' or how == 'line'
    local stays = dooms and is_in_line(r)
    if r.next < tonumber(at) and not stays then
        r.next = tonumber(at)
        if is_in_line(r) then
            limits.line_up(w, id, r, r.next)
        end
        put(w, 'ZADD', (placement.set_of(base, r)), at, id)
    end
    if dooms then
        r.doomed_until = at
    end
    moves.save(w, id, r)
    writer.flush(w, now)
    return {num(now_us), 'OK'}
end
