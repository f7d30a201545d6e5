-- Keeps tasks that are due in the same ms in the order in which they were queued.
--
-- The score of a QUEUED task is the time when it is due, and Redis sorts equal scores by id. So a
-- task could come before one that was queued earlier. To prevent that, the later task's score
-- gets a fraction from .001 to .999. That fraction, as a number from 1 to 999, is the task's
-- *turn*. For example, if "b" and then "a" are queued for the time 5000, their scores are 5000
-- and 5000.001. Because of the fraction, a task is due if its score is below now + 1.
--
-- A task with a turn above 0 always gets a state record. So a task without a record has a whole
-- score, which is its due time.
local num = require('base.numbers').num
local writer = require 'base.writer'

local floor, format, min = math.floor, string.format, math.min

local turns = {}

-- Lua compares strings by the server's locale, and Redis compares them by their bytes. IN_BYTES
-- is true if both give the same order, so that Lua can tell how Redis will sort two ids.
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

-- Returns the turn for the task `id`, which has to come after the task `last`. `turn` is the turn
-- of `last`. If the ids already sort in the right order, both tasks share that turn. The highest
-- turn is 999, and all further tasks share it.
function turns.turn_after(turn, last, id)
    return turns.IN_BYTES and last < id and turn or min(turn + 1, 999)
end

-- Returns the id and the score of the last task in the sorted set `key` that is due at `due`, in
-- a list. The list is empty if there is no such task. `due` is a time in ms, as text. With `from`,
-- tasks that are due between `from` and `due` count too.
local function last_due_at(key, due, from)
    local last = redis.pcall('ZRANGE', key, '(' .. num(due + 1), from or due, 'BYSCORE',
                             'REV', 'LIMIT', '0', '1', 'WITHSCORES')
    if last.err then
        writer.check_type(key, 'zset')
        error(last)
    end
    return last
end

-- Returns the turn that puts the task `id` after the task that last_due_at() has found.
local function turn_behind(last, id)
    return last[1] and turns.turn_after(turns.turn_of(last[2]), last[1], id) or 0
end

-- Returns the turn that puts the task `id` after all tasks in the sorted set `key` that are due
-- at `due`. `due` is a time in ms, as text.
function turns.next_turn(key, due, id)
    return turn_behind(last_due_at(key, due), id)
end

-- Finds the last task in the sorted set `key` that is due by the time `due`, a number. Returns its
-- id, or nil. If that task is due in the same ms, its turn follows.
function turns.last_by(key, due)
    local last = redis.pcall('ZRANGE', key, '-1', '-1', 'WITHSCORES') -- the usual answer
    local score = last[1] and last[2] + 0
    if score and score >= due + 1 or not score and last.err then
        last = last_due_at(key, due, '-inf')
        score = last[1] and last[2] + 0
    end
    return last[1], score and score >= due and turns.turn_of(score)
end

return turns
