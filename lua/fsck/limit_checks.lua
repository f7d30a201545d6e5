-- Checks that tasks, lines and limits agree, and that no line waits for ever. A *line* holds the
-- waiting tasks that name the same limits. A line moves only when an entry of :gates makes
-- features/gates.lua test it, and such a test is called a *look*. That file and features/limits.lua
-- explain the keys.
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

local CHAIN_MAX = 4    -- how many lines is_stuck follows
local CLAIMS_READ = 10 -- how many claims of a limit are checked

-- For a name :slots:LIMIT or :naming:LIMIT, returns LIMIT and "slots" or "naming". Returns
-- false for any other name.
function limit_checks.set_of(name)
    local kind, limit = match(name, '^:(%l+):(.+)$')
    return (kind == 'slots' or kind == 'naming') and limit, kind
end

-- Returns a true value if the task belongs in the set `name`, which is :slots:LIMIT or
-- :naming:LIMIT.
local function belongs_in(r, name)
    local limit, kind = limit_checks.set_of(name)
    local names = r.limits and not ENDED[r.status] and limits.names(r.limits) or {}
    for _, one in ipairs(names) do
        if one == limit and kind == 'slots' then
            -- In data of older versions, a task that keeps its place may still be in :slots. That
            -- is no fault: free_old_slots in features/gates.lua deals with it.
            return r.slot or r.keeps_place
        elseif one == limit then
            return r.status == 'QUEUED' and not r.slot and (r.keeps_place or r.parked)
                and not r.disabled and not r.open_parents
                or #names > 1 and limits.line_of(r)
        end
    end
end

-- Checks an id that was found in :slots:LIMIT or :naming:LIMIT. `r` is the task's record, or nil if
-- there is no such task.
function limit_checks.check_member(f, id, name, r)
    if r and belongs_in(r, name) then
        return
    end
    faults.report(f, id .. ': is in ' .. f.base .. name .. ', where it does not belong')
    if f.w then
        put(f.w, 'ZREM', f.base .. name, id)
        local limit = limit_checks.set_of(name)
        limits.touch(f.w, '+' .. limit)
    end
end

-- Checks that a task with limits is in each set :slots:LIMIT and :naming:LIMIT where it belongs. A
-- parked task that has slots also needs an entry in :gates, or it would never give them back.
function limit_checks.check_task(f, id, r)
    for _, name in ipairs(limits.names(r.limits)) do
        for _, set in ipairs({keys.SLOTS_OF, keys.NAMING_OF}) do
            local key = f.base .. set .. name
            if (r.slot or not (r.keeps_place or r.parked)) and belongs_in(r, set .. name)
                and not faults.score_in(f, key, id) then
                faults.report(f, id .. ': is missing from ' .. key)
                if f.w then
                    put(f.w, 'ZADD', key, num(set == keys.SLOTS_OF and r.start or r.next), id)
                end
            end
        end
    end
    if r.parked and r.slot and not faults.score_in(f, f.base .. keys.GATES, '-' .. id) then
        faults.report(f, id .. ': is parked, and would never give back its slots')
        if f.w then
            limits.touch(f.w, '-' .. id)
        end
    end
end

-- Returns true if entries of :gates are due. Any line may be about to move then, so no line
-- counts as stuck.
local function has_due_gates(f)
    local gates_key = f.base .. keys.GATES
    return faults.type_of(f, gates_key) == 'zset'
        and tonumber(ranges.first_score(gates_key) or f.now + 1) <= f.now
end

-- Returns a description of the first task of a line (head_of in features/obstacles.lua), or false
-- if the line does not exist.
local function head_in(f, line)
    local key = f.base .. keys.LINE_OF .. line
    local first = faults.type_of(f, key) == 'zset'
        and redis.call('ZRANGE', key, '0', '0', 'WITHSCORES')
    return first and obstacles.head_of(f, line, first[1], first[2])
end

-- Returns true if nothing will ever let the first task of the line pass its limits. That task may
-- wait for a task in another line, which may wait for a third, so this function follows the chain.
-- All is well if the chain ends at a task that is in no line, or at a line for which :gates plans a
-- look. If the chain forms a circle, the line is stuck.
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
        local i, reason, at, blocker = obstacles.find(f, head, f.now)
        if not i or at and i == head.waits_at then
            return true -- The task can pass now or at a known time, but no look is planned.
        end
        blocker = blocker or reason == 'running' and limits.of(f, head.names[i]).running == 1
            and obstacles.slot_holder(f, head.names[i])
        local text = blocker and redis.call('HGET', f.base .. keys.STATE, blocker)
        seen[line], line = true, text and limits.line_of(records.decode(text))
        if not line then
            return false
        end
    end
    return false
end

-- Checks that a line is listed in :lines, and is not stuck.
local function check_line(f, key, line)
    if not faults.score_in(f, f.base .. keys.LINES, line)
        or not has_due_gates(f) and is_stuck(f, line) then
        faults.report(f, key .. ': holds tasks that would wait for their limits for ever')
        if f.w then
            put(f.w, 'ZADD', f.base .. keys.LINES, '0', line)
            limits.touch(f.w, '=' .. line)
        end
    end
end

-- Checks :turns:LIMIT, the set of the lines that wait at a limit. The limit must really hold back
-- the first of these lines, unless :gates already plans a look at the limit.
local function check_arrivals(f, key, name)
    local head = head_in(f, redis.call('ZRANGE', key, '0', '0')[1])
    if has_due_gates(f) or faults.score_in(f, f.base .. keys.GATES, '+' .. name)
        or head and head.names[obstacles.find(f, head, f.now) or 0] == name then
        return
    end
    faults.report(f, key .. ': lists waiting tasks that this limit does not hold back')
    if f.w then
        limits.touch(f.w, '+' .. name)
    end
end

-- Checks that each line in :claims:LIMIT still has tasks. The limit keeps a slot free for such a
-- line (features/gates.lua).
local function check_claims(f, key, name)
    for _, line in ipairs(redis.call('ZRANGE', key, '0', num(CLAIMS_READ - 1))) do
        if faults.type_of(f, f.base .. keys.LINE_OF .. line) ~= 'zset' and not has_due_gates(f) then
            faults.report(f, key .. ': keeps a slot free for tasks that no longer wait')
            if f.w then
                put(f.w, 'ZREM', key, line)
                limits.touch(f.w, '+' .. name)
            end
        end
    end
end

-- Checks the key :KIND:NAME if KIND is line, turns or claims.
function limit_checks.check_key(f, kind, key, name)
    if kind == 'line' then
        check_line(f, key, name)
    elseif kind == 'turns' then
        check_arrivals(f, key, name)
    elseif kind == 'claims' then
        check_claims(f, key, name)
    end
end

return limit_checks
