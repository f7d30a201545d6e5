-- stop_task: stops a task. A QUEUED or ASSIGNED task is STOPPED at once. For a RUNNING task, the
-- call tells the worker, which ends the run and reports STOPPED. The task does not run again.
-- Stopping a broadcast stops all its copies.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: allow-oom
-- Arguments: <id>
--   ARGV[3] id  The id of a task.
-- Reply: <now_us> <status:STOPPED|STOPPING>
--   status  STOPPING means that the task is running, and that its worker has been told.
-- Refuses: NOTFOUND, STATE
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local records = require 'base.records'
local writer = require 'base.writer'
local put = require('base.writer').put
local moves = require 'task.moves'
local events = require 'features.events'
local hooks = require 'features.hooks'

-- Marks a RUNNING task as stopping, and tells its worker. A broadcast has no worker of its own.
local function stop_running(w, id, r, task, now)
    if r.stopping and not r.restart_at then
        return
    end
    r.stopping, r.restart_at = '1', nil
    moves.save(w, id, r)
    events.tell(w, id, r, payloads.function_of(task))
    if not r.broadcast then
        put(w, 'ZADD', w.base .. keys.STOPS_OF .. r.worker, num(now), id)
        writer.signal(w, r.worker)
    end
end

-- Stops a task or the copy of a broadcast. Returns true if it is still RUNNING.
local function stop(w, id, r, task, now)
    if r.status == 'RUNNING' then
        stop_running(w, id, r, task, now)
        return true
    end
    moves.leave(w, id, r, task)
    r.token = '-'
    if not r.copy_of then
        r.worker = '-'
    end
    moves.finish(w, id, r, 'STOPPED', now)
    return false
end

-- A client that stops many tasks first sets doomed_until on each of them (postpone_task.lua).
-- When the client then stops a parent, the child becomes STOPPED too, before the client has
-- called stop_task for the child. That call must still succeed, but only once. Returns true if
-- this is the first call for such a child.
local function confirm_doomed(w, id)
    local r = records.decode(redis.call('HGET', w.base .. keys.STATE, id) or '')
    if r.status ~= 'STOPPED' or not r.doomed_until then
        return false
    end
    r.doomed_until = nil
    moves.save(w, id, r)
    return true
end

return function(KEYS, ARGV)
    local base, id = KEYS[1], ARGV[3]
    local now, now_us = protocol.enter(ARGV, base)
    local r, task, refusal = reads.live_task(base, id)
    local w, is_running = hooks.writer(base, 'stop_task'), false
    if r then
        for i = 1, tonumber(r.copies or 0) do
            local copy_id = id .. '@' .. num(i)
            local copy, copy_task = reads.look_up(base, copy_id)
            is_running = copy and stop(w, copy_id, copy, copy_task, now) or is_running
        end
        is_running = stop(w, id, r, task, now) or is_running
    elseif not confirm_doomed(w, id) then
        return refusal
    end
    writer.flush(w, now)
    return {num(now_us), is_running and 'STOPPING' or 'STOPPED'}
end
