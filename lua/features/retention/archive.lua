-- Keeps the ended tasks of a group with the setting `archive` until an archiver has written them.
--
-- Each end enters keys.UNARCHIVED with its time. A task that stands there is needed
-- (features/retention/needs.lua). The verb unarchived hands such tasks to an archiver, and the verb
-- archived takes them out. A requeue or a deletion takes the task out, too. Only the children of a
-- deleted workflow stay (features/ending/deleting.lua). archive_rounds.lua keeps the rounds of schedules.
--
-- The setting is 1, or 0 if the group once had an archive.
local keys = require 'base.keys'
local num = require('base.numbers').num
local ranges = require 'base.ranges'
local put = require('base.writer').put
local retention = require 'task.retention'
local events = require 'features.observing.events'

local archive = {}

-- Returns how many events the group keeps, and true if it has an archive. One command reads both, so
-- that a group without an archive pays nothing for it.
function archive.read_settings(base)
    local found = redis.pcall('HMGET', base .. keys.SETTINGS, 'events', 'archive')
    return found[1] and tonumber(found[1]) or events.EVENTS_KEPT, found[2] == '1'
end

-- Call this before the call's first event, which then need not read the settings again.
function archive.is_on(w)
    if w.archives == nil then
        local kept
        kept, w.archives = archive.read_settings(w.base)
        if w.events == nil then
            events.note_kept(w, kept)
        end
    end
    return w.archives
end

function archive.is_on_in(base)
    local _, archives = archive.read_settings(base)
    return archives
end

-- Returns true if prune may have held tasks for an archiver.
function archive.has_been_on(base)
    return type(redis.pcall('HGET', base .. keys.SETTINGS, 'archive')) == 'string'
end

function archive.note_end(w, id, r)
    if archive.is_on(w) then
        put(w, 'ZADD', w.base .. keys.UNARCHIVED, num(r.stop), id)
    end
end

function archive.forget(w, id)
    if archive.is_on(w) then
        put(w, 'ZREM', w.base .. keys.UNARCHIVED, id)
    end
end

function archive.needs(w, id)
    return archive.is_on(w) and redis.call('ZSCORE', w.base .. keys.UNARCHIVED, id)
end

-- Lets go of the tasks. If prune has held one of them, it looks at that task again.
function archive.release(w, ids, now)
    local finished = w.base .. keys.FINISHED
    for i, score in ipairs(ids[1] and redis.call('ZMSCORE', finished, unpack(ids)) or {}) do
        put(w, 'ZREM', w.base .. keys.UNARCHIVED, ids[i])
        if score and retention.is_held(tonumber(score)) then
            put(w, 'ZADD', finished, retention.held_score(now), ids[i])
        end
    end
end

-- Returns how many tasks and rounds wait for an archiver, and when the first of them has ended, or 0.
function archive.lag(base)
    local n, oldest = 0, nil
    for _, name in ipairs({keys.UNARCHIVED, keys.ENDED_ROUNDS}) do
        local first = tonumber(ranges.first_score(base .. name) or nil)
        n = n + redis.call('ZCARD', base .. name)
        oldest = first and math.min(first, oldest or first) or oldest
    end
    return n, oldest or 0
end

return archive
