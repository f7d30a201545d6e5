-- How long failed tasks are kept.
--
-- The score of a task in keys.FINISHED is the time when the verb prune may delete it, by default
-- one day after its end. But if the task has failed and has no result_ttl, prune *spares* it
-- then: it keeps the task for longer, and gives it a new score. That score is the time of the
-- task's end in seconds, not in ms, so it is lower than every ordinary score. The spared failures
-- therefore sort first, the oldest at the front. When the set is full, they are the first to be
-- deleted.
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
