-- The *badge* is the string :gates, which says whether the lines of a group have today's form. In data
-- up to 0.3, that key is a sorted set. The scripts of 0.4.0 read the string in the same way.
--
-- Its value is UNCONVERTED until features/limits/old_lines.lua has begun its walks.
local keys = require 'base.keys'
local DAY = require('base.numbers').DAY
local num = require('base.numbers').num
local first_score = require('base.ranges').first_score

local UNCONVERTED = 'unconverted'
local GATES_STEP = 100 -- how many entries of the sorted set a call takes over
local PERIOD_MAX = 31 * DAY -- of a rate

local line_badge = {}

-- Returns the value of the badge, or nil if the group's lines have yet to be converted.
function line_badge.read(base)
    local key = base .. keys.GATES
    local value = redis.call('TYPE', key).ok == 'string' and redis.call('GET', key)
    return value ~= UNCONVERTED and value or nil
end

function line_badge.write(base, value)
    redis.call('SET', base .. keys.GATES, value)
end

-- Takes over some entries of the sorted set :gates. The walks of features/limits/old_lines.lua
-- replace most of them. Returns true if none is left.
local function take_over(base)
    local key = base .. keys.GATES
    local found = redis.call('ZRANGE', key, '0', num(GATES_STEP - 1), 'WITHSCORES')
    for i = 1, #found, 2 do
        local kind, name = string.sub(found[i], 1, 1), string.sub(found[i], 2)
        if kind == '-' then
            redis.call('ZADD', base .. keys.TIMERS, found[i + 1], found[i])
        elseif kind == '+' then
            redis.call('PEXPIRE', base .. keys.STARTS_OF .. name, num(PERIOD_MAX))
        end
    end
    redis.call('ZREMRANGEBYRANK', key, '0', num(GATES_STEP - 1))
    return #found < 2 * GATES_STEP
end

-- Writes the badge, or takes a step towards that. Returns true if it is there. Call this before you
-- add a line to :lines.
function line_badge.ensure(w)
    local kind = w.has_badge and 'string' or redis.call('TYPE', w.base .. keys.GATES).ok
    if kind == 'zset' and (w.has_taken_over or not take_over(w.base)) then
        w.has_taken_over = true
        return false
    elseif kind ~= 'string' then
        line_badge.write(w.base, redis.call('EXISTS', w.base .. keys.LINES) == 0 and 'lines'
                         or UNCONVERTED)
    end
    w.has_badge = true
    return true
end

-- Returns when assign next has work on the lines of limits, or nil.
function line_badge.next_work(base, now)
    if redis.call('EXISTS', base .. keys.READY) == 1
        or redis.call('EXISTS', base .. keys.LINES) == 1 and not line_badge.read(base) then
        return now
    end
    return tonumber(first_score(base .. keys.TIMERS) or nil)
end

return line_badge
