-- Checks that tasks, lines and limits agree, and that no line waits for ever.
-- features/limits/limits.lua and features/limits/lines.lua explain the keys.
local keys = require 'base.keys'
local num = require('base.numbers').num
local ENDED = require('base.records').ENDED
local put = require('base.writer').put
local line_badge = require 'task.line_badge'
local costs = require 'features.limits.costs'
local limit_order = require 'features.limits.limit_order'
local limit_state = require 'features.limits.limit_state'
local limits = require 'features.limits.limits'
local lines = require 'features.limits.lines'
local obstacles = require 'features.limits.obstacles'
local sessions = require 'features.limits.sessions'
local step_slots = require 'features.limits.step_slots'
local faults = require 'fsck.faults'

local match = string.match

local limit_checks = {}

local MEMBERS_READ = 10 -- how many claims and peers of a limit are checked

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
            -- is no fault: features/limits/old_lines.lua deals with it.
            return r.slot or r.keeps_place
        elseif one == limit and r.blocks and sessions.of(r)[limit] then
            return r.status ~= 'RUNNING'
        elseif one == limit then
            return r.status ~= 'RUNNING' and not r.disabled and not r.open_parents
                and (r.slot or r.parked or limit_order.line_of(r) ~= limit)
        end
    end
end

-- Checks an id that was found in :slots:LIMIT or :naming:LIMIT. `r` is the task's record, or nil if
-- there is no such task.
function limit_checks.check_member(f, id, name, r)
    if r and belongs_in(r, name) or step_slots.is_member(f.base, id) then
        return
    end
    faults.report(f, id .. ': is in ' .. f.base .. name .. ', where it does not belong')
    if f.w then
        put(f.w, 'ZREM', f.base .. name, id)
        local limit = limit_checks.set_of(name)
        limit_state.touch(f.w, '+' .. limit)
    end
end

-- Checks that a task with limits is in each set :slots:LIMIT and :naming:LIMIT where it belongs. A
-- parked task that has slots also needs an entry in :timers, or it would never give them back.
function limit_checks.check_task(f, id, r)
    for i, name in ipairs(limits.names(r.limits)) do
        local slot_score = r.status == 'RUNNING' and r.start or -costs.of(r.costs, i)
        for _, set in ipairs({keys.SLOTS_OF, keys.NAMING_OF}) do
            local key = f.base .. set .. name
            -- Older versions have left holders, and tasks that keep their place, out of :naming.
            local is_optional = set == keys.NAMING_OF and r.slot
                or not r.slot and (r.keeps_place or r.parked)
            local is_blocked = set == keys.NAMING_OF and r.blocks and sessions.of(r)[name]
            if (is_blocked or not is_optional) and belongs_in(r, set .. name)
                and not faults.score_in(f, key, id) then
                faults.report(f, id .. ': is missing from ' .. key)
                if f.w then
                    put(f.w, 'ZADD', key, num(set == keys.SLOTS_OF and slot_score or is_blocked and 0 or r.next), id)
                end
            end
        end
    end
    if r.parked and r.slot and not faults.score_in(f, f.base .. keys.TIMERS, '-' .. id)
        and line_badge.read(f.base) then
        faults.report(f, id .. ': is parked, and would never give back its slots')
        if f.w then
            put(f.w, 'ZADD', f.base .. keys.TIMERS, num(f.now), '-' .. id)
        end
    end
end

-- Returns true if the sets of a line or a limit can be read, and no work on lines is pending that
-- might move any of them.
local function is_at_rest(f, names)
    local is_readable = faults.check_type(f, f.base .. keys.READY, 'zset')
        and faults.check_type(f, f.base .. keys.TIMERS, 'zset')
        and faults.check_type(f, f.base .. keys.HOLDS, 'zset')
    for _, name in ipairs(names) do
        for _, set in ipairs({keys.TURNS_OF, keys.CLAIMS_OF, keys.SLOTS_OF, keys.NAMING_OF}) do
            is_readable = faults.check_type(f, f.base .. set .. name, 'zset') and is_readable
        end
    end
    return is_readable and not lines.due_timers(f.base, f.now)[1]
        and (line_badge.read(f.base) or faults.type_of(f, f.base .. keys.LINES) == 'none')
end

local function is_planned(f, entry, in_ready)
    return faults.score_in(f, f.base .. keys.TIMERS, entry)
        or faults.score_in(f, f.base .. keys.READY, in_ready)
end

local function report_and_touch(f, text, entry)
    faults.report(f, text)
    if f.w then
        limit_state.touch(f.w, entry)
    end
end

-- Checks that a line is listed in :lines, and stands in one of the sets that give it a turn.
local function check_line(f, key, name)
    local line = limits.parse_line(name)
    if not faults.score_in(f, f.base .. keys.LINES, name)
        or is_at_rest(f, line) and not is_planned(f, '=' .. name, name)
            and not lines.place_of(f, line) then
        report_and_touch(f, key .. ': holds tasks that would wait for their limits for ever',
                         '=' .. name)
    end
end

-- Checks :turns:LIMIT. The limit must be open or have a timer, unless it holds back the line whose
-- turn it is until a run ends or a setting changes.
local function check_turns(f, key, name)
    local first = limits.parse_line(redis.call('ZRANGE', key, '0', '0')[1])
    if not is_at_rest(f, first) or is_planned(f, '+' .. name, '+' .. name) then
        return
    end
    local line, rank = lines.next_at(f, name)
    local head = limits.index_in(line, name)
        and faults.type_of(f, f.base .. keys.LINE_OF .. line.name) == 'zset'
        and obstacles.head_of(f, line, name, rank)
    local stop, _, room_at
    if head then
        stop, _, room_at = obstacles.find(f, head, f.now)
    end
    if stop ~= name or room_at then
        report_and_touch(f, key .. ': lists waiting tasks that this limit would hold back for ever',
                         '+' .. name)
    end
end

-- Checks that the lines in :claims:LIMIT or :peers:LIMIT still have tasks.
local function check_members(f, key, name, kind)
    for _, line in ipairs(kind == 'claims' and redis.call('ZRANGE', key, '0', num(MEMBERS_READ - 1))
                          or redis.call('SRANDMEMBER', key, num(MEMBERS_READ))) do
        if faults.type_of(f, f.base .. keys.LINE_OF .. line) ~= 'zset'
            and is_at_rest(f, {name}) then
            report_and_touch(f, key .. ': keeps room free for tasks that no longer wait',
                             '+' .. name)
            if f.w then
                put(f.w, kind == 'claims' and 'ZREM' or 'SREM', key, line)
            end
        end
    end
end

-- Checks the key :KIND:NAME if KIND is line, turns, claims or peers.
function limit_checks.check_key(f, kind, key, name)
    if kind == 'line' then
        check_line(f, key, name)
    elseif kind == 'turns' then
        check_turns(f, key, name)
    elseif kind == 'claims' or kind == 'peers' then
        check_members(f, key, name, kind)
    end
end

return limit_checks
