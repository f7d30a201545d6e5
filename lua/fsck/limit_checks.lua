-- Do tasks, lines and limits agree?
local keys = require 'base.keys'
local num = require('base.numbers').num
local ranges = require 'base.ranges'
local records = require 'base.records'
local ENDED = require('base.records').ENDED
local put = require('base.writer').put
local limits = require 'features.limits'
local obstacles = require 'features.obstacles'
local faults = require 'fsck.faults'

local match = string.match

local limit_checks = {}

local CHAIN_MAX = 4 -- lines that is_stuck follows

-- The limit of ':slots:LIMIT' and ':naming:LIMIT', and which of them it is.
function limit_checks.set_of(name)
    local kind, limit = match(name, '^:(%l+):(.+)$')
    return (kind == 'slots' or kind == 'naming') and limit, kind
end

-- Does a task with that record belong there?
local function is_limited(r, name)
    local limit, kind = limit_checks.set_of(name)
    local names = r.limits and not ENDED[r.status] and limits.names(r.limits) or {}
    for _, one in ipairs(names) do
        if one == limit and kind == 'slots' then
            return r.slot or r.holds_slot -- see free_kept_slots
        elseif one == limit then
            return r.status == 'QUEUED' and not r.slot and r.holds_slot and not r.disabled
                or #names > 1 and limits.line_of(r)
        end
    end
end

-- An id in a set of a limit. r: nil: there is no such task.
function limit_checks.check_member(f, id, name, r)
    if r and is_limited(r, name) then
        return
    end
    faults.fault(f, id .. ': is in ' .. f.base .. name .. ', where it does not belong')
    if f.w then
        put(f.w, 'ZREM', f.base .. name, id)
        local limit = limit_checks.set_of(name)
        limits.touch(f.w, '+' .. limit)
    end
end

-- A task is in the slots of its limits, or in a line.
function limit_checks.check_task(f, id, r)
    for _, name in ipairs(limits.names(r.limits)) do
        for _, set in ipairs({keys.SLOTS_OF, keys.NAMING_OF}) do
            local key = f.base .. set .. name
            if not r.holds_slot and is_limited(r, set .. name) and not faults.score_in(f, key, id) then
                faults.fault(f, id .. ': belongs into ' .. key)
                if f.w then
                    put(f.w, 'ZADD', key, num(set == keys.SLOTS_OF and r.start or r.next), id)
                end
            end
        end
    end
    if r.parked and r.slot and not faults.score_in(f, f.base .. keys.GATES, '-' .. id) then
        faults.fault(f, id .. ': is parked, and would never give back its slots')
        if f.w then
            limits.touch(f.w, '-' .. id)
        end
    end
end

-- Is something about to change? Then nothing can be said yet.
local function is_moving(f)
    local gates_key = f.base .. keys.GATES
    return faults.type_of(f, gates_key) == 'zset'
        and tonumber(ranges.first_score(gates_key) or f.now + 1) <= f.now
end

local function head_in(f, line)
    local key = f.base .. keys.LINE_OF .. line
    local first = faults.type_of(f, key) == 'zset' and redis.call('ZRANGE', key, '0', '0', 'WITHSCORES')
    return first and obstacles.head_of(f, line, first[1], first[2])
end

-- Will nothing ever let the first task of the line pass? Follows the tasks for which it
-- waits, until one has a slot, waits for a worker or will be looked at.
local function is_stuck(f, line)
    local gates_key, seen = f.base .. keys.GATES, {}
    for _ = 1, CHAIN_MAX do
        local head = head_in(f, line)
        if seen[line] then
            return true
        elseif not head or faults.score_in(f, gates_key, '=' .. line) then
            return false
        elseif not head.waits_at then
            return true
        elseif faults.score_in(f, gates_key, '+' .. head.names[head.waits_at]) then
            return false
        end
        local i, what, at, by = obstacles.find(f, head, f.now)
        if not i or at and i == head.waits_at then
            return true -- it could go on, or only time makes room
        end
        by = by or what == 'running' and limits.of(f, head.names[i]).running == 1
            and obstacles.slot_holder(f, head.names[i])
        local text = by and redis.call('HGET', f.base .. keys.STATE, by)
        seen[line], line = true, text and limits.line_of(records.decode(text))
        if not line then
            return false
        end
    end
    return false
end

-- Somebody has to look at each line: when its time comes, or its turn.
local function check_line(f, key, line)
    if not faults.score_in(f, f.base .. keys.LINES, line) or not is_moving(f) and is_stuck(f, line) then
        faults.fault(f, key .. ': holds tasks that nothing will ever wake')
        if f.w then
            put(f.w, 'ZADD', f.base .. keys.LINES, '0', line)
            limits.touch(f.w, '=' .. line)
        end
    end
end

-- Lines wait for a limit only while it has no room.
local function check_turns(f, key, name)
    local head = head_in(f, redis.call('ZRANGE', key, '0', '0')[1])
    if is_moving(f) or faults.score_in(f, f.base .. keys.GATES, '+' .. name)
        or head and head.names[obstacles.find(f, head, f.now) or 0] == name then
        return
    end
    faults.fault(f, key .. ': holds lines that could go on')
    if f.w then
        limits.touch(f.w, '+' .. name)
    end
end

-- A limit keeps a slot free only for a line that has tasks.
local function check_claims(f, key, name)
    for _, line in ipairs(redis.call('ZRANGE', key, '0', '9')) do
        if faults.type_of(f, f.base .. keys.LINE_OF .. line) ~= 'zset' and not is_moving(f) then
            faults.fault(f, key .. ': keeps a slot for a line without tasks')
            if f.w then
                put(f.w, 'ZREM', key, line)
                limits.touch(f.w, '+' .. name)
            end
        end
    end
end

-- A line, or those that wait for a limit.
function limit_checks.check_key(f, kind, key, name)
    if kind == 'line' then
        check_line(f, key, name)
    elseif kind == 'turns' then
        check_turns(f, key, name)
    elseif kind == 'claims' then
        check_claims(f, key, name)
    end
end

return limit_checks
