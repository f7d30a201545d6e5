-- Deals with a task whose record or payload is lost or cannot be read. A repair calls this,
-- and so does any verb that comes across such a task.
--
-- The rule that must not break: nothing disappears unnoticed. What is left of the record
-- goes to the hash :quarantine, and a task that cannot run any more becomes FAILED.
local bounds = require 'base.bounds'
local keys = require 'base.keys'
local HOUR = require('base.numbers').HOUR
local num = require('base.numbers').num
local records = require 'base.records'
local ENDED = require('base.records').ENDED
local put = require('base.writer').put
local moves = require 'task.moves'
local placement = require 'task.placement'
local events = require 'features.observing.events'

local byte, format, match, sub = string.byte, string.format, string.match, string.sub

local damage = {}

-- The stand-in for a lost payload. No function has this name, so the task can only fail.
damage.LOST = '? {}'

local FIELD_MAX = 500 -- set_aside() cuts a name to this many bytes

-- Returns any bytes as a JSON string, with its quotes. Each byte outside of ASCII becomes
-- one escaped character.
function damage.quoted(bytes)
    return '"' .. string.gsub(bytes, '[%c"\\\128-\255]', function(c)
        return format('\\u%04x', byte(c))
    end) .. '"'
end

-- Stores the text `was` in :quarantine under `name`, with the time and the reason. If that
-- name is taken, the time is appended to it, so the older entry stays.
function damage.set_aside(w, name, now, why, was)
    local key = w.base .. keys.QUARANTINE
    local field = sub(name, 1, FIELD_MAX)
    if redis.call('HSTRLEN', key, field) > 0 then
        field = field .. ' ' .. num(now)
    end
    put(w, 'HSET', key, field, '{"at":' .. num(now) .. ',"why":' .. damage.quoted(why)
        .. ',"was":' .. damage.quoted(sub(was or '', 1, bounds.PAYLOAD_MAX)) .. '}')
end

-- Handles a task that has lost its record, its payload or both. `r` is nil or BROKEN if the
-- record is lost, and `task` is nil if the payload is.
--
-- The task normally becomes FAILED. If only its payload is lost, there are two exceptions. An
-- ended task keeps its status. An ASSIGNED or RUNNING task is left to its worker, unless
-- `is_worker_lost` says that this worker is gone.
function damage.lose(w, id, r, now, now_us, task, why, is_worker_lost)
    local base = w.base
    local is_readable = r and r.status ~= 'BROKEN'
    local broadcast_id = not is_readable and match(id, '^(.+)@%d+$')
    local text = broadcast_id and redis.call('HGET', base .. keys.STATE, broadcast_id)
    local is_copy = text and records.decode(text).broadcast
    if is_copy then
        -- The task is a copy of a broadcast, so just erase it. The broadcast then counts one open
        -- copy too many, which the verb repair corrects.
        moves.erase(w, id)
        events.tell(w, id, {status = 'GONE', worker = '-', fence = '0'})
        if not task and not r then
            return
        end
    end
    damage.set_aside(w, id, now, why, redis.call('HGET', base .. keys.STATE, id) or '')
    if is_copy then
        return
    end
    if not task then
        put(w, 'HSET', base .. keys.TASK, id, damage.LOST)
    end
    if is_readable and r.status ~= 'QUEUED'
        and not (is_worker_lost and not ENDED[r.status]) then
        return
    end
    if is_readable then
        moves.leave(w, id, r, task or damage.LOST)
        r.token = '-'
    else -- With a new fence, no worker that was given this task earlier can report on it.
        r = records.fresh(0)
        r.fence = num(now_us)
        r.has_children = redis.call('EXISTS', base .. keys.CHILDREN_OF .. id) == 1 and '1'
    end
    if task == '-' then -- An older version has deleted the task, and kept its id.
        r.status, r.stop = 'FAILED', now
        moves.save(w, id, r)
        events.tell(w, id, r)
        put(w, 'ZADD', base .. keys.IDS, num(now + HOUR), id)
        return
    end
    moves.finish(w, id, r, r.copy_of and 'LOST' or 'FAILED', now,
                 '{"error":"record lost: ' .. match(why, '^[%w ]*') .. '"}')
end

-- Removes an id from `key`, a set of a worker's tasks, when the task cannot go back to its
-- queue. That happens if the task does not belong in that set, or if its record or payload is
-- lost. In the second case this also calls lose(). `kind` is S for a plain set, and Z for a
-- sorted one.
function damage.give_up(w, key, kind, id, r, task, now, now_us)
    put(w, kind .. 'REM', key, id)
    local is_readable = r and r.status ~= 'BROKEN'
    if is_readable and not task and placement.set_of(w.base, r, damage.LOST) == key then
        damage.lose(w, id, r, now, now_us, nil, 'what was queued is gone', true)
    elseif r and not is_readable and task ~= '-' then
        damage.lose(w, id, r, now, now_us, task or nil, 'its state record cannot be read')
    elseif not r and task ~= '-'
        and not redis.call('ZSCORE', w.base .. keys.QUEUED, id) then
        damage.lose(w, id, nil, now, now_us, task or nil, 'its state record is gone')
    end
end

return damage
