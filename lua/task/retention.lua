-- How long ended tasks are kept, and what their scores in keys.FINISHED mean.
--
-- A task gets an *ordinary* score when it ends: the time when the verb prune may delete it, by
-- default one day later. Failed tasks get such a score, too, so that lists show all tasks in the
-- order of their ends. If prune meets a failed task (task/failures.lua) whose own time is not over,
-- it *spares* the task: the new score is the time of the task's end in seconds, not in ms, and so
-- is lower than every ordinary score.
--
-- A task that something still needs is *held* (features/retention/needs.lua). Its score lies
-- between 0 and 1, and says when prune looks at it again. A failed task whose time is not the usual
-- one is spared with such a score, too.
local DAY = require('base.numbers').DAY
local failures = require 'task.failures'
local recent = require 'task.recent'

local max, min = math.max, math.min

local retention = {}

-- The default of failed_ttl, in ms.
retention.FAILURES = 14 * DAY

-- Ordinary scores are above this one, and all other scores are below it.
retention.BORDER = '10000000000'

-- Returns for how many ms after its end a failed task is kept. A task that owns its unique key for
-- a time stays that long, because deleting it would free the key.
local function failed_ms(r)
    return r.failed_ttl and max(tonumber(r.failed_ttl), tonumber(r.unique_for or 0))
        or max(retention.FAILURES, tonumber(r.result_ttl or 0))
end

-- Returns the ordinary score of an ended task.
function retention.ordinary_score(r)
    local ms = tonumber(r.result_ttl or DAY)
    return r.stop + (r.failed_ttl and failures.counts(r) and min(ms, failed_ms(r)) or ms)
end

-- Returns true if the task has failed, and its own time is not over.
function retention.is_owed(r, now)
    return failures.counts(r) and now < r.stop + failed_ms(r)
end

-- The score of an ended schedule that is kept until somebody deletes it, and how many of them a
-- part keeps.
retention.FOR_GOOD, retention.FOR_GOOD_MAX = '0', 10000

-- Returns a true value if the next declaration would run the ended task again once it is deleted,
-- although it must not. That is so for a declared schedule that was stopped, and for any schedule
-- with an owner.
function retention.is_for_good(r)
    return r.owner or r.status == 'STOPPED' and r.declared_start and recent.is_schedule(r)
end

-- The scores of held tasks are below this one, and those of spared failures are above it.
retention.HELD_BORDER = '1'

local HELD_SCALE = 1e13
local FIRST_HOLD_MS = 60000

-- Returns the score of a held task about which prune asks again at the time `ms`.
function retention.held_score(ms)
    return string.format('%.13f', min(ms, HELD_SCALE - 1) / HELD_SCALE)
end

function retention.is_held(score)
    return score > 0 and score < tonumber(retention.HELD_BORDER)
end

-- Returns the time that the score of a held task stands for.
function retention.held_until(score)
    return math.floor(score * HELD_SCALE + 0.5)
end

-- Returns when prune is to ask again about a task that it has held since the time `since`. The
-- pauses double up to a day, so that the tasks of a workflow that sleeps for months cost next to
-- nothing.
function retention.next_question(since, now)
    return now + min(max(now - since, FIRST_HOLD_MS), DAY)
end

-- Returns the score of a spared task that ended at that time.
function retention.score(ms)
    return string.format('%.3f', ms / 1000)
end

-- Returns the score with which a failed task is spared.
function retention.spared_score(r)
    local ms = failed_ms(r)
    return ms == retention.FAILURES and retention.score(r.stop) or retention.held_score(r.stop + ms)
end

-- Returns true if prune may have given the ended task this score, unless it was for an archive.
function retention.may_have(r, score)
    local has_failed = failures.counts(r)
    return score == tonumber(retention.FOR_GOOD) or has_failed and score == r.stop / 1000
        or retention.is_held(score) and (has_failed or r.caller or r.has_children or r.batch or r.woke)
end

-- Returns a time by which a spared task has ended. Other scores stay as they are.
function retention.usual(score)
    return score < tonumber(retention.BORDER) and math.floor(score * 1000 + 0.5) + DAY
        or score
end

return retention
