-- list: tasks of a group, a step at a time: running, assigned, queued (highest
-- level first), disabled, then ended ones, newest first. A task that moves
-- while the steps go on can be missed or come twice.
-- FLAGS: no-writes
-- ARGV[3] status or ''  ARGV[4] function or ''  ARGV[5] how many to look at
-- ARGV[6] cursor ('' at first)
-- Returns now_us, the next cursor ('' at the end), then four a task: id, state
-- record, task, due
local bounds = require 'base.bounds'
local keys = require 'base.keys'
local numbers = require 'base.numbers'
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local protocol = require 'base.protocol'
local ranges = require 'base.ranges'
local reads = require 'base.reads'
local walk = require 'task.walk'

local match = string.match

return function(KEYS, ARGV)
    local PROBES = 100 -- sets a call looks into
    local base, status, fn = KEYS[1], ARGV[3], ARGV[4]
    local now, now_us = protocol.enter(ARGV, base)
    local step, large = tonumber(ARGV[5]), reads.has_large(base)
    local places = {base = base, n = 0}

    local function want(...)
        for _, s in ipairs({...}) do
            if status == '' or status == s then
                return true
            end
        end
    end

    if want('RUNNING') then
        walk.add_places(places, keys.RUNNING_OF, 'worker')
        walk.add_places(places, keys.CASTING)
    end
    if want('ASSIGNED') then
        walk.add_places(places, keys.ASSIGNED_OF, 'worker')
    end
    if want('QUEUED') then
        walk.add_places(places, keys.QUEUED_OF, 'level')
        for _, name in ipairs({keys.SUSPECTS, keys.QUEUED, keys.WAITING, keys.BROADCAST,
                               keys.HELD}) do
            walk.add_places(places, name)
        end
        walk.add_places(places, keys.LINE_OF, 'line')
    end
    if want('COMPLETED', 'FAILED', 'TIMEOUT', 'STOPPED', 'EXPIRED') then
        walk.add_places(places, keys.FINISHED)
    end

    -- Where this step begins: a place, where in it, and how many of the ids there
    -- were seen (of a set without scores: its order is by chance, and so by name).
    local at, offset, seen = match(ARGV[6], '^(%d+) (%d+)%+?(%d*)$')
    at, offset, seen = tonumber(at or 1), offset or '0', tonumber(seen or nil) or 0
    local reply, bytes = {num(now_us), ''}, 0 -- of what it tells

    -- Ids from there on, when they are due, and the offset behind them ('0': that was
    -- all).
    local function ids_of(key, of)
        if of == 'worker' then
            local some, behind = ranges.some_of(key, offset, step)
            table.sort(some)
            return some, {}, behind
        end
        local ids, dues = {}, {}
        local found = redis.call(
            key == base .. keys.FINISHED and 'ZREVRANGE' or 'ZRANGE', key,
            offset, num(offset + step - 1), 'WITHSCORES')
        for i = 1, #found, 2 do
            ids[#ids + 1] = found[i]
            dues[#dues + 1] = numbers.whole(found[i + 1])
        end
        return ids, dues, #ids == step and num(offset + step) or '0'
    end

    -- Tells of as many as there is room for; returns how many were looked at.
    local function tell_some(ids, dues)
        local states, picked, which = reads.fetch(base .. keys.STATE, ids), {}, {}
        for i = seen + 1, #ids do
            local s = states[i] and match(states[i], '^%u+') or 'QUEUED'
            if status == '' or s == status then
                picked[#picked + 1], which[#which + 1] = ids[i], i
            end
        end
        local n, behind = #picked, #ids
        if large then
            n = reads.fitting(base .. keys.TASK, picked, 1, bounds.ROOM - bytes)
            behind = n < #picked and which[n + 1] - 1 or behind
        end
        for i = n + 1, #picked do
            picked[i] = nil
        end
        for k, task in ipairs(reads.fetch(base .. keys.TASK, picked)) do
            bytes = bytes + #(task or '')
            if task and (fn == '' or payloads.function_of(task) == fn) then
                reply[#reply + 1] = picked[k]
                reply[#reply + 1] = states[which[k]] or ''
                reply[#reply + 1] = task
                reply[#reply + 1] = dues[which[k]] or '0'
            end
        end
        return behind
    end

    local n_seen = 0
    for _ = 1, PROBES do
        local name, row = walk.place_name(places, at)
        if not name then
            break
        end
        local ids, dues, behind = ids_of(base .. name, row.of)
        local n = #ids > 0 and tell_some(ids, dues) or 0
        n_seen = n_seen + n - seen
        if n < #ids then
            seen = n
            if row.of ~= 'worker' then
                offset, seen = num(offset + n), 0
            end
            break
        end
        offset, seen = behind, 0
        if behind == '0' then
            at = at + 1
        end
        -- Of workers and levels there may be many, with few tasks each.
        if n_seen >= (row.of and step or 1) or bytes >= bounds.ROOM then
            break
        end
    end
    if at <= places.n then
        local tail = seen > 0 and '+' .. num(seen) or ''
        reply[2] = num(at) .. ' ' .. offset .. tail
    end
    return reply
end
