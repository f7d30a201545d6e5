-- What a script does when it finds that a record or a payload is lost.
local bounds = require 'base.bounds'
local keys = require 'base.keys'
local HOUR = require('base.numbers').HOUR
local num = require('base.numbers').num
local records = require 'base.records'
local ENDED = require('base.records').ENDED
local put = require('base.writer').put
local moves = require 'task.moves'
local placement = require 'task.placement'
local events = require 'features.events'

local byte, format, match, sub = string.byte, string.format, string.match, string.sub

local damage = {}

-- What stands in :task for what was queued, when that is gone: no function is
-- called so, and whoever comes to run it says FAILED.
damage.LOST = '? {}'

-- Any bytes as a JSON text: each byte that is not plain ASCII as one character.
function damage.quoted(bytes)
    return '"' .. string.gsub(bytes, '[%c"\\\128-\255]', function(c)
        return format('\\u%04x', byte(c))
    end) .. '"'
end

-- Into :quarantine, under `name`; what is there already stays.
function damage.set_aside(w, name, now, why, was)
    local key = w.base .. keys.QUARANTINE
    local field = sub(name, 1, 500)
    if redis.call('HSTRLEN', key, field) > 0 then
        field = field .. ' ' .. num(now)
    end
    put(w, 'HSET', key, field, '{"at":' .. num(now) .. ',"why":' .. damage.quoted(why)
        .. ',"was":' .. damage.quoted(sub(was or '', 1, bounds.PAYLOAD_MAX)) .. '}')
end

-- The record or the payload of a task is lost. r: its record, nil or BROKEN:
-- that is; task: nil: that is. What was left of it is set aside. What a worker
-- holds goes on, unless that is lost, too; what has ended stays so; all else is
-- FAILED, for people to see.
function damage.lose(w, id, r, now, now_us, task, why, is_worker_lost)
    local base = w.base
    local is_read = r and r.status ~= 'BROKEN'
    local of = not is_read and match(id, '^(.+)@%d+$')
    local cast = of and redis.call('HGET', base .. keys.STATE, of)
    if cast and records.decode(cast).broadcast then
        -- A part of a broadcast: which counts those that are left in a repair.
        moves.erase(w, id)
        events.tell(w, id, {status = 'GONE', worker = '-', fence = '0'})
        if not task and not r then
            return
        end
    end
    damage.set_aside(w, id, now, why, redis.call('HGET', base .. keys.STATE, id) or '')
    if cast and records.decode(cast).broadcast then
        return
    end
    if not task then
        put(w, 'HSET', base .. keys.TASK, id, damage.LOST)
    end
    if is_read and r.status ~= 'QUEUED'
        and not (is_worker_lost and not ENDED[r.status]) then
        return
    end
    if is_read then
        moves.leave(w, id, r, task or damage.LOST)
        r.token = '-'
    else -- no ticket that anybody has fits the new one
        r = records.fresh(0)
        r.fence = num(now_us)
        r.has_children = redis.call('EXISTS', base .. keys.CHILDREN_OF .. id) == 1 and '1'
    end
    if task == '-' then
        r.status, r.stop = 'FAILED', now
        moves.save(w, id, r)
        events.tell(w, id, r)
        put(w, 'ZADD', base .. keys.IDS, num(now + HOUR), id)
        return
    end
    moves.finish(w, id, r, r.copy_of and 'LOST' or 'FAILED', now,
           '{"error":"record lost: ' .. match(why, '^[%w ]*') .. '"}')
end

-- An id in what a worker held that does not go back to the queue: it is not the
-- worker's, or its record or payload is lost.
function damage.give_up(w, key, kind, id, r, task, now, now_us)
    put(w, kind .. 'REM', key, id)
    local is_read = r and r.status ~= 'BROKEN'
    if is_read and not task and placement.set_of(w.base, r, damage.LOST) == key then
        damage.lose(w, id, r, now, now_us, nil, 'what was queued is gone', true)
    elseif r and not is_read and task ~= '-' then
        damage.lose(w, id, r, now, now_us, task or nil, 'its state record cannot be '
             .. 'read')
    elseif not r and task ~= '-'
        and not redis.call('ZSCORE', w.base .. keys.QUEUED, id) then
        damage.lose(w, id, nil, now, now_us, task or nil, 'its state record is gone')
    end
end

return damage
