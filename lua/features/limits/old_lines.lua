-- Converts the lines that versions up to 0.3 have stored, in bounded steps, while workers go on.
--
-- Most of that data needs no change. A task that has slots in a queue starts like a parked one.
-- The scores in :turns and :claims read as those of seniors, and features/limits/rates.lua reads
-- :starts.
-- What remains is to replace :gates by :timers, to give each line its place, and to move the tasks
-- with a priority to their own lines. Until then, their records say where they are.
local keys = require 'base.keys'
local num = require('base.numbers').num
local ranges = require 'base.ranges'
local reads = require 'base.reads'
local records = require 'base.records'
local turns = require 'base.turns'
local put = require('base.writer').put
local line_badge = require 'task.line_badge'
local placement = require 'task.placement'
local limit_order = require 'features.limits.limit_order'
local limit_state = require 'features.limits.limit_state'
local limits = require 'features.limits.limits'
local slot_return = require 'features.limits.slot_return'

local find, format = string.find, string.format

local TASKS_STEP = 40 -- how many tasks and lines a call looks at

local old_lines = {}

-- Starts the two walks through all lines. Returns false if the badge (task/line_badge.lua) needs
-- another call first.
function old_lines.begin(w, now)
    if not line_badge.ensure(w) then
        return false
    elseif redis.call('EXISTS', w.base .. keys.LINES) == 1 then
        redis.call('ZADD', w.base .. keys.TIMERS, num(now), '*', num(now), '#')
    end
    line_badge.write(w.base, 'lines')
    return true
end

-- Converts one task of a line. Versions before 0.3 may have left it a slot while it keeps its
-- place, or a score without its turn in :naming.
local function convert_task(w, line, id, score, text)
    local r = (line.name ~= line[1] or find(text, ' level=', 1, true)) and records.decode(text)
    if not r or limit_order.line_of(r) ~= line.name then
        return
    elseif r.priority ~= r.line_priority then
        slot_return.line_up(w, id, r, r.next, turns.turn_of(score))
        redis.call('ZADD', placement.queued_set(w.base, r), score, id)
        redis.call('HSET', w.base .. keys.STATE, id, records.encode(r))
    end
    for _, name in ipairs(line) do
        if r.keeps_place then
            put(w, 'ZREM', w.base .. keys.SLOTS_OF .. name, id)
        end
        put(w, 'ZADD', w.base .. keys.NAMING_OF .. name, r.keeps_place and '0' or score, id)
        limit_state.touch(w, '+' .. name)
    end
end

-- Lets the limits of an old line restrict nothing if they have no settings, as when it was stored. The
-- limits of a new line are in :unknown.
local function keep_open(w, line)
    for _, name in ipairs(line) do
        local plain = limits.plain_name(name)
        if not limits.of(w, name).is_set and not redis.call('ZSCORE', w.base .. keys.UNKNOWN, plain) then
            limits.make_known(w, plain)
        end
    end
end

-- Takes one step of the walk through all tasks in lines. `cursor` is empty, or "LINE SCORE ID" of
-- the last task that it has seen. Returns the entry of :timers that goes on, or nil at the end.
function old_lines.convert_some(w, cursor)
    local name, score, id = string.match(cursor, '^(%S+) (%S+) (%S+)$')
    local all, left = w.base .. keys.LINES, TASKS_STEP
    local number, is_there = ranges.rank_of(all, '0', name or '')
    for i, line in ipairs(redis.call('ZRANGE', all, num(number), num(number + TASKS_STEP))) do
        local key, rank, has_id = w.base .. keys.LINE_OF .. line, 0, false
        if i == 1 and is_there then
            rank, has_id = ranges.rank_of(key, score, id)
        end
        local ids, scores = ranges.first_of(key, '+inf', left, rank + (has_id and 1 or 0))
        keep_open(w, limits.parse_line(line))
        for k, text in ipairs(reads.fetch(w.base .. keys.STATE, ids)) do
            convert_task(w, limits.parse_line(line), ids[k], scores[k], text or '')
        end
        left = left - math.max(#ids, 1)
        if left == 0 then
            return format('#%s %s %s', line, scores[#ids] or '+inf', ids[#ids] or '-')
        end
    end
end

return old_lines
