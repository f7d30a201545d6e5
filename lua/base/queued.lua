-- Keeps the time at which a task was queued, at no cost for most tasks.
--
-- Clients read that time from r.queued_time. If the record has none, they take the task's start
-- time, or the time in the task's id if Stint has made the id and that time is earlier. So a
-- record needs the field only if the task does not start at once.
local num = require('base.numbers').num

local find = string.find

local queued = {}

-- Returns true if the id has the form of those that Stint makes, and so begins with a time.
function queued.is_in_id(id)
    return #id == 26 and find(id, '^0.........[ef]..[89abrstv]') ~= nil
        and not find(id, '[^0-9a-hjkmnp-tv-z]')
end

-- Notes the time in the record. Call this before you change the start time of a task.
function queued.keep(id, r)
    if not r.queued_time and not queued.is_in_id(id) then
        r.queued_time = r.start_time or num(r.next)
    end
end

return queued
