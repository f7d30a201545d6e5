-- How long ended tasks are kept beyond their usual time.
--
-- The score of a task in keys.FINISHED is the time when the verb prune may delete it, by default
-- one day after its end. But if the task has failed and has no result_ttl, prune *spares* it
-- then: it keeps the task for longer, and gives it a new score. That score is the time of the
-- task's end in seconds, not in ms, so it is lower than every ordinary score. The spared failures
-- therefore sort first, the oldest at the front. When the set is full, they are the first to be
-- deleted.
--
-- A task that the workflow which has called it still needs is *held* (features/callers.lua). Its
-- score lies between 0 and 1, and says when prune asks the workflow again. It stays even when the
-- set is full.
local DAY = require('base.numbers').DAY
local recent = require 'task.recent'

local retention = {}

-- How long a spared failure is kept, in ms.
retention.FAILURES = 14 * DAY

-- The scores of spared failures are below this one, and all other scores are above it.
retention.BORDER = '10000000000'

-- Returns true if prune spares the task after its first day.
function retention.is_long(r)
    return not r.result_ttl and (r.status == 'FAILED' or r.status == 'TIMEOUT')
end

-- The score of an ended schedule that is kept until somebody deletes it, and how many of them a
-- part keeps.
retention.FOR_GOOD, retention.FOR_GOOD_MAX = '0', 10000

-- Returns a true value if the next declaration would run the ended task again once it is deleted,
-- although it must not. That is so for a declared schedule that was stopped, and for any schedule
-- with an owner.
function retention.is_for_good(r)
    return r.owner or r.status == 'STOPPED' and r.declared_start and not r.result_ttl
        and recent.is_schedule(r)
end

-- The scores of held tasks are below this one, and those of spared failures are above it.
retention.HELD_BORDER = '1'

local HELD_SCALE = 1e13
local FIRST_HOLD_MS = 60000

-- Returns the score of a held task about which prune asks again at the time `ms`.
function retention.held_score(ms)
    return string.format('%.13f', math.min(ms, HELD_SCALE - 1) / HELD_SCALE)
end

function retention.is_held(score)
    return score > 0 and score < tonumber(retention.HELD_BORDER)
end

-- Returns the time that the score of a held task stands for.
function retention.held_until(score)
    return math.floor(score * HELD_SCALE + 0.5)
end

-- Returns when prune is to ask again about a held task. The pauses double up to a day, so that the
-- tasks of a workflow that sleeps for months cost next to nothing.
function retention.next_question(r, now)
    return now + math.min(math.max(now - r.stop, FIRST_HOLD_MS), DAY)
end

-- Returns the score of a spared task that ended at that time.
function retention.score(ms)
    return string.format('%.3f', ms / 1000)
end

-- Returns the score that a task had before it was spared. Other scores stay as they are.
function retention.usual(score)
    return score < tonumber(retention.BORDER) and math.floor(score * 1000 + 0.5) + DAY
        or score
end

return retention
