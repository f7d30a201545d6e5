-- Lets the new workflows of a function wait while Redis is short of memory and the function's footprint
-- is over half of maxmemory (features/values/footprints.lua).
--
-- Such a workflow is only due a little later, and is asked again then. So nothing has to wake it. The
-- record's first_due keeps the time at which it was due, and the run that follows gets that time back. The
-- function's score in :heavy says when the last of them is due.
--
-- The rule that must not break: nothing waits that a workflow which holds memory may need for its end.
local keys = require 'base.keys'
local memory = require 'base.memory'
local num = require('base.numbers').num
local put = require('base.writer').put
local moves = require 'task.moves'
local footprints = require 'features.values.footprints'
local limits = require 'features.limits.limits'
local slot_return = require 'features.limits.slot_return'

local SHORT = 0.8 -- of maxmemory
-- The waiting workflows of a function are asked in their order, with so many ms between them. That bounds
-- the work for a long backlog.
local AGAIN_MS, APART_MS = 500, 2

local memory_waits = {}

-- Without INFO, the footprint alone decides.
local function find_shortage(w, fn, now)
    local last_due = redis.pcall('ZSCORE', w.base .. keys.HEAVY, fn)
    if type(last_due) ~= 'string' then
        return false
    end
    local f, used, limit = footprints.read(w.base, fn, now), memory.read()
    f.limit = limit or f.limit
    if not footprints.is_heavy(w.base, f) then
        put(w, 'ZREM', w.base .. keys.HEAVY, fn)
        return false
    end
    return (not used or used > SHORT * limit) and {last_due = last_due + 0}
end

-- Returns a true value if the new workflows of the function have to wait.
function memory_waits.shortage(w, fn, now)
    w.shortages = w.shortages or {}
    if w.shortages[fn] == nil then
        w.shortages[fn] = find_shortage(w, fn, now)
    end
    return w.shortages[fn]
end

-- Returns a true value if the task, which is about to start, has to wait. Under a limit that keeps an
-- order, it would either lose its place or hold up children that stand behind it.
function memory_waits.applies(w, r, fn, now)
    return not (r.step_count or r.values_bytes or r.caller or r.copy_of or r.own_limits)
        and memory_waits.shortage(w, fn, now) and not (r.limits and limits.runs_in_order(w, r))
end

-- Queues a task again for which applies() is true. The caller takes it out of its set.
function memory_waits.put_off(w, id, r, fn, task, now)
    local shortage, events = w.shortages[fn], w.events
    local due = math.max(now + AGAIN_MS, shortage.last_due + APART_MS)
    if r.limits then
        slot_return.free_slots(w, id, r)
    end
    r.first_due, r.next, r.parked, shortage.last_due = r.first_due or num(r.next), due, nil, due
    put(w, 'ZADD', w.base .. keys.HEAVY, num(due), fn)
    if r.status == 'QUEUED' then -- Its status stays, so there is nothing to tell.
        w.events = false
    end
    moves.requeue(w, id, r, due, task)
    w.events = w.events or events
end

-- Ends the wait of a task with r.first_due.
function memory_waits.finish(r)
    r.next, r.first_due = tonumber(r.first_due), nil
end

return memory_waits
