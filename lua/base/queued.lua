-- Keeps the time at which a task was queued, at no cost for most tasks.
--
-- Clients read that time from r.queued_time. If the record has none, they take the task's start
-- time, or the time in the task's id if Stint has made the id and that time is earlier. So a
-- record needs the field only if the task does not start at once.
local num = require('base.numbers').num

local find = string.find

local ID_SLACK_MS = 10000 -- A client makes an id before it queues the task, and by its own clock.

local queued = {}

queued.DIGITS = '0123456789abcdefghjkmnpqrstvwxyz' -- of the ids that Stint makes

-- Returns true if the id has the form of those that Stint makes, and so begins with a time.
function queued.is_in_id(id)
    return #id == 26 and find(id, '^0.........[ef]..[89abrstv]') ~= nil
        and not find(id, '[^0-9a-hjkmnp-tv-z]')
end

-- Returns the time at which Stint has made the id, or nil if it is the user's own.
function queued.time_in_id(id)
    if not queued.is_in_id(id) then
        return nil
    end
    local ms = 0
    for i = 1, 10 do
        ms = ms * 32 + find(queued.DIGITS, string.sub(id, i, i), 1, true) - 1
    end
    return ms
end

-- Returns true if the task was queued to start at a later time.
function queued.is_for_later(id, r)
    if r.queued_time or r.start_time then
        return r.queued_time ~= nil and tonumber(r.start_time or r.next) > tonumber(r.queued_time)
    end
    return r.next > (queued.time_in_id(id) or math.huge) + ID_SLACK_MS
end

-- Notes the time in the record. Call this before you change the start time of a task.
function queued.keep(id, r)
    if not r.queued_time and not queued.is_in_id(id) then
        r.queued_time = r.start_time or num(r.next)
    end
end

return queued
