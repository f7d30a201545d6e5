-- Keeps tasks that are due in the same ms in the order in which they were queued.
--
-- The score of a QUEUED task is the time when it is due. Redis sorts equal scores by id. If its
-- id would put a task before one that was queued earlier, the task's score gets a fraction,
-- from .001 to .999. This fraction is called the task's turn. Because of the fraction, a task
-- is due if its score is below now + 1.
--
-- A task with a turn always has a state record. Version 0.1.0 would otherwise copy the
-- score, with its fraction, into the task's first record.
local num = require('base.numbers').num
local writer = require 'base.writer'

local floor, format, min = math.floor, string.format, math.min

local turns = {}

-- Lua compares strings by the locale, and Redis by bytes. This is true if both agree.
turns.IN_BYTES = 'B' < 'a' and 'a-c' < 'ab'

-- Returns the score for a time and a turn, as text. The turn may be nil.
function turns.score_of(due, turn)
    return turn and turn > 0 and format('%d.%03d', due, turn) or num(due)
end

-- Returns the turn in a score.
function turns.turn_of(score)
    return floor(score % 1 * 1000 + 0.5)
end

-- Returns the turn that a task has in the set `key`, so that the task can keep its turn when it
-- moves to another set.
function turns.turn_in(key, id)
    return turns.turn_of(redis.call('ZSCORE', key, id) or 0)
end

-- Returns the turn that puts the task `id` after the task `last`, which has `turn`.
-- When the turns run out, all further tasks share the last one.
function turns.turn_after(turn, last, id)
    return turns.IN_BYTES and last < id and turn or min(turn + 1, 999)
end

-- Returns the turn that puts a task after all tasks of a set that are due at `due` (text).
function turns.next_turn(key, due, id)
    local last = redis.pcall('ZRANGE', key, '(' .. num(due + 1), due, 'BYSCORE',
                             'REV', 'LIMIT', '0', '1', 'WITHSCORES')
    if last.err then
        writer.check_type(key, 'zset')
        error(last)
    end
    return last[1] and turns.turn_after(turns.turn_of(last[2]), last[1], id) or 0
end

return turns
