-- The last phase of assign: makes sure that idle workers wake up for the work that is left.
--
-- A marker (base/markers.lua) wakes only one worker, and is used up then. So every call of assign
-- sets the markers of due tasks again. That wakes the next worker, and so on. Work that is due
-- later is left to assigning/alarms.lua.
local keys = require 'base.keys'
local markers = require 'base.markers'
local num = require('base.numbers').num
local first_score = require('base.ranges').first_score
local line_badge = require 'task.line_badge'
local placement = require 'task.placement'
local priorities = require 'task.priorities'
local breaker = require 'features.limits.breaker'
local alarms = require 'assigning.alarms'
local queues = require 'assigning.queues'

local NONE = {}

local wakeups = {}

-- Sets the marker `key` if `time` (text) has come, and otherwise notes it in a.later. `name` is the
-- function whose workers watch the marker, if not all do.
local function set_marker(a, key, time, name)
    local ms = math.floor(time)
    if ms <= a.now then
        markers.set(a.base, key, time)
        return
    end
    a.later = a.later or {}
    local later = a.later[key] or {key = key, name = name, ms = math.huge}
    if not a.later[key] then
        a.later[key], a.later[#a.later + 1] = later, later
    end
    if ms < later.ms then
        later.ms, later.text = ms, time
    end
end

-- Returns the earlier of two times. The first may be nil.
local function earlier(time, other)
    return time and time < other and time or other
end

-- Sets the markers of the worker's queues. Returns the earliest due time in those queues, or
-- nil. Queues of parked tasks and of suspects do not count for that time.
local function wake_for_queues(a)
    local next_due
    for i = 1, #a.queues do
        local queue = a.queues[i]
        local time = not queue.has_suspects and first_score(queue.key)
        if time and a.breakers and a.breakers[queue.key] then
            time = breaker.due(a.breakers[queue.key], time)
        end
        if time then
            local ms = time + 0
            a.has_more = a.has_more or a.n_wanted > 0 and ms <= a.now
            if queue.fn then
                set_marker(a, priorities.marker_of(a.base, queue.fn), time,
                           string.match(queue.fn, '^(.+)@~') or queue.fn)
            else
                set_marker(a, a.k.WAKE, time)
                next_due = earlier(next_due, ms)
            end
        end
    end
    return next_due
end

-- Sets the markers of the functions whose lines the worker has left to others. Returns true if no
-- other line is ready.
local function wake_for_skipped(a)
    local n = 0
    for fn, entry in pairs(a.skipped) do
        set_marker(a, priorities.marker_of(a.base, fn), a.now_text)
        n = n + (redis.call('ZSCORE', a.base .. keys.READY, entry) and 1 or 0)
    end
    return n == redis.call('ZCARD', a.base .. keys.READY)
end

-- Does the same for the lines of limits. Returns their time or `next_due`, whichever is earlier.
local function wake_for_lines(a, next_due)
    local time
    if a.skipped and wake_for_skipped(a) then
        time = tonumber(first_score(a.base .. keys.TIMERS) or nil)
    else
        time = line_badge.next_work(a.base, a.now)
    end
    if not time then
        return next_due
    end
    a.has_more = a.has_more or a.n_wanted > 0 and time <= a.now
    set_marker(a, a.k.WAKE, num(time))
    return earlier(next_due, time)
end

-- Some sets hold times at which assign has a duty: to expire a task, or to start a
-- broadcast. `name` is such a set. This sets the group's marker to the earliest
-- time in the set, plus `delay` ms. Returns that time or `next_due`, whichever is earlier.
local function wake_for_duty(a, name, delay, next_due)
    local score = first_score(a.base .. name)
    if not score then
        return next_due
    end
    local time = score + delay
    -- If the time has already come, no marker is needed: the reply makes this worker call again
    -- at once. A worker that rests does not call again, so the marker has to wake another one.
    if time > a.now or a.rests then
        set_marker(a, a.k.WAKE, num(time))
    end
    return earlier(next_due, time)
end

-- Makes sure that the worker comes back for its next copy of a broadcast. No marker is used,
-- because only this worker can take the copy. If the copy is due later, this returns that time or
-- `next_due`, whichever is earlier. If it is due now and the worker has room for it, this wakes
-- the worker directly. A worker without room calls assign anyway when it has room again.
local function wake_for_copies(a, next_due)
    local time = tonumber(first_score(a.base .. keys.CAST_OF .. a.worker) or nil)
    if time and time > a.now then
        return earlier(next_due, time)
    elseif time and a.n_copies > 0 then
        redis.call('ZADD', a.base .. keys.SIGNAL_OF .. a.worker, '0', 's')
    end
    return next_due
end

-- Sets all markers. Returns when the worker should call again, or nil if it need not.
function wakeups.pass_on(a)
    for key, time in next, a.passed_on or NONE do
        set_marker(a, key, time, string.sub(key, #a.base + #keys.WAKE_OF + 1))
    end
    local has_rare_tasks = queues.has_rare_tasks(a) -- The call itself may have added some.
    local suspect_due = has_rare_tasks and first_score(a.base .. keys.SUSPECTS)
    if suspect_due then
        set_marker(a, a.base .. keys.WAKE_OF .. placement.SUSPECTS, suspect_due)
    end
    local next_due = wake_for_queues(a)
    if not a.is_plain then
        -- A task may still start at its stop_time, so it expires 1 ms later.
        next_due = wake_for_duty(a, keys.EXPIRY, 1, next_due)
    end
    if has_rare_tasks then
        next_due = wake_for_duty(a, keys.BROADCAST, 0, next_due)
    end
    if a.has_lines or a.w.limits and a.w.limits.has_moved_lines then
        next_due = wake_for_lines(a, next_due)
    end
    -- The reply has one time, so it cannot carry an alarm while something is due.
    local is_due = next_due and next_due < a.now + 1
    local alarm = (a.later or a.rests)
        and alarms.share(a, not (is_due or a.rests or a.collects))
    next_due = is_due and next_due or alarm or nil
    if has_rare_tasks then
        next_due = wake_for_copies(a, next_due)
    end
    return next_due
end

return wakeups
