-- Ends the tasks that have not started by their stop_time. The set :expiry has the stop_time
-- of each QUEUED or ASSIGNED task that has one. task/moves.lua keeps that set up to date. It also
-- has the workflows whose calls have a deadline (features/workflows/open_calls.lua).
local bounds = require 'base.bounds'
local keys = require 'base.keys'
local num = require('base.numbers').num
local reads = require 'base.reads'
local records = require 'base.records'
local put = require('base.writer').put
local moves = require 'task.moves'
local placement = require 'task.placement'
local events = require 'features.observing.events'
local limit_work = require 'features.limits.limit_work'
local open_calls = require 'features.workflows.open_calls'
local workflows = require 'features.workflows.workflows'

local expiry = {}

-- Stops the children of the calls whose deadline has come, and wakes a workflow that waits for them.
local function end_calls(w, id, r, task, now)
    local old_set = placement.set_of(w.base, r, task)
    local has_any = workflows.stop_calls(w, id, r, open_calls.STOPPED, function(call)
        return call.deadline > 0 and call.deadline <= now
    end)
    r.call_deadline = tonumber(r.call_deadline or 0) > now and r.call_deadline or nil
    if has_any and workflows.end_join(w, id, r, now) then
        r.wanted_until = r.own_limits and '0' -- See features/limits/step_waits.lua.
        put(w, 'ZREM', old_set, id)
        moves.requeue(w, id, r, math.min(r.next, now), task)
    else
        moves.save(w, id, r)
    end
    moves.follow_expiry(w, id, r)
end

-- Makes at most `limit` overdue tasks EXPIRED. Returns their ids as a set, and a count of
-- the overdue entries. If the count equals `limit`, or if the call has used up its budget of work
-- (`w.is_spent`), there may be more.
function expiry.expire_due(w, now, limit)
    local ids = redis.call('ZRANGEBYSCORE', w.base .. keys.EXPIRY, '-inf',
                           '(' .. num(now), 'LIMIT', '0', num(limit))
    local expired = {}
    if #ids == 0 then
        return expired, 0
    end
    local verb = events.tell_as(w, 'expire')
    local states = reads.fetch(w.base .. keys.STATE, ids)
    local tasks, bytes, n = reads.fetch_heads(w.base, ids), 0, #ids
    for i, id in ipairs(ids) do
        local r = states[i] and records.decode(states[i])
        if w.is_spent then
            n = i - 1
            break
        elseif r and r.limits then
            limit_work.charge(w, r.limits)
        end
        if r and r.parked and tasks[i] == reads.HEAD then
            -- The task is parked, so its queue is named after its function. Read the large
            -- payload after all, to learn that function.
            tasks[i] = redis.call('HGET', w.base .. keys.TASK, id)
            bytes = bytes + #tasks[i]
            if bytes > bounds.PAYLOAD_MAX then
                break -- The next call expires the others.
            end
        end
        local waits = r and tasks[i] and (r.status == 'QUEUED' or r.status == 'ASSIGNED')
        if waits and r.call_deadline and (records.deadline(r) or now) >= now then
            end_calls(w, id, r, tasks[i], now)
        elseif waits and not r.ending then
            moves.leave(w, id, r, tasks[i])
            r.token, r.worker = '-', '-'
            moves.finish(w, id, r, 'EXPIRED', now)
            expired[id] = true
        else -- The task has started, ended or gone, so it does not belong in :expiry.
            put(w, 'ZREM', w.base .. keys.EXPIRY, id)
        end
    end
    events.tell_as(w, verb)
    return expired, n
end

return expiry
