-- Says in which set a task belongs, and with which score. The record decides, and the sets
-- are indexes of the records. Every task is in exactly one set, and fsck checks that.
local keys = require 'base.keys'
local HOUR = require('base.numbers').HOUR
local payloads = require 'base.payloads'
local retention = require 'task.retention'

local format = string.format

local placement = {}

-- A suspect is a task that may have killed its worker. A worker holds only one suspect at a time,
-- so not every idle worker can take one. Suspects therefore have a marker of their own, the key
-- that wakes an idle worker (see wake in base/writer.lua). That key is keys.WAKE_OF ..
-- placement.SUSPECTS.
placement.SUSPECTS = '!lost'

-- Returns the name of the line in which a task with limits waits (features/limits/limits.lua).
function placement.line_name(r)
    local name = r.line_priority and r.limits .. '^' .. r.line_priority or r.limits
    if r.line_function then
        name = format('%s^%s~%s', r.limits, r.line_priority or '', r.line_function)
    end
    return r.keeps_place and name .. (r.keeps_place == '2' and '!!' or '!') or name
end

-- Returns the sorted set in which a QUEUED task waits. If that set is keys.QUEUED_OF .. LEVEL,
-- this also returns LEVEL. The payload `task` is needed only if the task is parked.
-- task/priorities.lua explains levels and parking.
function placement.queued_set(base, r, task)
    if r.copy_of then
        return base .. keys.CAST_OF .. r.worker
    elseif r.disabled then
        return base .. keys.HELD
    elseif r.open_parents then
        return base .. keys.WAITING
    elseif r.broadcast then
        return base .. keys.BROADCAST
    elseif r.limits and not r.slot and not r.parked then
        return base .. keys.LINE_OF .. placement.line_name(r)
    end
    local level = r.priority or '0'
    if r.parked then
        level = format('%s%s:%s%s', level, r.zone_was_missing and r.parked == '1' and 'z' or '',
                       payloads.asked_as(r, task), r.module and '@~' .. r.module or '')
    elseif r.suspect_losses then
        return base .. keys.SUSPECTS
    elseif level == '0' then
        return base .. keys.QUEUED
    end
    return base .. keys.QUEUED_OF .. level, level
end

-- Returns the set that holds a task in any state, and the first letter of the commands for that
-- set: Z for a sorted set, S for a plain one. The tasks of a worker are in plain sets for speed:
-- to find a member of a small sorted set, Redis goes through the whole set.
function placement.set_of(base, r, task)
    if r.status == 'QUEUED' then
        return (placement.queued_set(base, r, task)), 'Z'
    elseif r.status == 'ASSIGNED' then
        return base .. keys.ASSIGNED_OF .. r.worker, 'S'
    elseif r.status == 'RUNNING' and not r.broadcast then
        return base .. keys.RUNNING_OF .. r.worker, 'S'
    elseif r.status == 'RUNNING' then
        return base .. keys.CASTING, 'Z'
    elseif task == '-' then
        return base .. keys.IDS, 'Z' -- An older version has deleted all but the id.
    end
    return base .. keys.FINISHED, 'Z'
end

-- Returns the score of a task that is in a sorted set, without the fraction that orders the
-- tasks of one ms (base/turns.lua).
function placement.score_of(r, task)
    if r.status == 'QUEUED' then
        -- A task with the slots of its limits is sorted by r.slot (features/limits/limits.lua). Any
        -- other task is sorted by the time when it is due.
        return tonumber(r.slot or r.next)
    elseif r.status == 'RUNNING' then -- Only a broadcast is in a sorted set while it runs.
        return tonumber(r.fence)
    end
    return task == '-' and r.stop + HOUR or retention.ordinary_score(r)
end

return placement
