-- fail_step: stores the error of a workflow's step or call. If the task will be tried again, the
-- step is RETRYING, and the next run repeats it. Otherwise it is FAILED, and every later run gets
-- the same error from it.
--
-- A step with `retry=` waits for its retry as a sleep does (features/workflows/workflows.lua). If
-- the run has timed out or crashed in a step that has ended, the function has not seen that. Then
-- r.must_replay tells report to let it run again at once.
--
-- begin generated: call
-- FLAGS: allow-oom
-- Arguments: <id> <ticket> <name> <detail> <value>
--   ARGV[3] id      The id of a task.
--   ARGV[4] ticket  `FENCE TOKEN`, with which the worker proves that the run is its own. Both are
--                   in the record that the worker was given.
--   ARGV[5] name    The name of the step. `#2`, `#3` and so on follow if a run uses a name again.
--   ARGV[6] detail  `MS[ never][ unseen][ holds][ retry=RETRIES,DELAY,BACKOFF,MAX_DELAY]`:
--                   - MS is how long the step took.
--                   - `never` says that it must not be tried again.
--                   - `unseen` says that the run has timed out or crashed in the step. If the
--                     step has ended, the run's failure then costs no attempt, and the workflow
--                     replays at once.
--                   - `holds` says that the run will hold a limit for DELAY. The failure then
--                     costs no try, up to 100 times for each step.
--                   - `retry=` has the step's own `retry_failed`, `retry_delay` in ms,
--                     `retry_backoff` and `retry_max_delay` in ms. For an empty one, the task's
--                     counts. UNTIL then says when the step is tried again, and a run that fails
--                     also pauses for its other waits. Without `retry=`, the step shares the
--                     count of failures and the delay of its task.
--   ARGV[7] value   The error, as a JSON object that may be encrypted.
-- Reply: <now_us> OK <head> <stored> <children> <caller> [LEAVE]
--    or: <now_us> STALE
--   head      A step, as `INDEX KIND STATUS ATTEMPTS START STOP UNTIL NAME`. KIND is `step`,
--             `sleep`, `signal`, `call` or `part`. STATUS is WAITING, RETRYING, REQUEUED,
--             COMPLETED or FAILED. The times are in ms since the epoch, or 0.
--   stored    The value of the step. It is empty if there is none, or if it is the one that the
--             call has sent.
--   children  The children that the step names, with blanks between them.
--   caller    If the step is a call, the option `caller` for its tasks. It is empty until the
--             workflow has opened a call.
-- Refuses: INVALID, TOOBIG
-- end generated: call
local protocol = require 'base.protocol'
local series = require 'task.series'
local breaker = require 'features.limits.breaker'
local journal = require 'features.workflows.journal'
local limit_holds = require 'features.limits.limit_holds'
local step_verbs = require 'features.workflows.step_verbs'
local workflows = require 'features.workflows.workflows'

local match = string.match

local DIGITS_MAX = 15
local OWN_OPTIONS = {'retry_failed', 'retry_delay', 'retry_backoff', 'retry_max_delay'}

local verb = {name = 'fail_step', kind = 'step', ends = true}

-- Returns the options that the step sets for itself, or nil if `text` is malformed.
local function read_own(text)
    local own, values = {}, {match(text, '^ retry=(%-?%d*),(%d*),([%d.]*),(%d*)$')}
    for i, value in ipairs(values) do
        if #value > DIGITS_MAX or value ~= '' and not tonumber(value) then
            return nil
        end
        own[OWN_OPTIONS[i]] = tonumber(value)
    end
    return values[1] and own
end

function verb.read(detail)
    local ms, rest = match(detail, '^(%d*)(.*)$')
    local after_never = match(rest, '^ never(.*)$')
    local after_unseen = match(after_never or rest, '^ unseen(.*)$')
    rest = after_unseen or after_never or rest
    local after_holds = match(rest, '^ holds( .*)$')
    rest = after_holds or rest
    local own = read_own(rest)
    return #ms <= DIGITS_MAX and (rest == '' or own)
        and {ms = tonumber(ms) or 0, is_final = after_never, is_unseen = after_unseen, own = own,
             holds = after_holds}
        or nil
end

-- A step may complete after its timeout, and before its run has ended.
function verb.revisits(c)
    return c.detail.is_unseen
end

-- Returns true if the step has a retry left after so many tries.
local function has_retry(r, tries, own)
    if not own then
        return series.has_retry(r)
    end
    local retries = own.retry_failed or tonumber(r.retry_failed or 0)
    -- A step whose name differs in each run is always at its first try, so the task counts for it.
    local failures = tries == 1 and not own.retry_failed
        and (r.times_failed or 0) - (r.earlier_failures or 0) or 0
    return retries < 0 or math.max(tries, failures) <= retries
end

-- `due` is 0 if the step has no delay of its own.
local function retry(c, tries, holds, due)
    local r, step = c.r, c.step
    step.status, step.stop, step.deadline = 'RETRYING', math.max(c.now, step.start), due
    step.extra = string.format(holds > 0 and '%s.%s.%d.%d' or '%s.%s.%d', r.fence, r.requeues or '0',
                               tries, holds)
    journal.set_value(c.w, c.id, r, step, c.value)
    journal.save(c.w, c.id, step)
    if c.detail.own then
        workflows.note_retry(r, step, c.now)
    end
end

local function fail(c)
    local r, step, own = c.r, step_verbs.step_of(c, 'step', c.now - c.detail.ms), c.detail.own
    local tries, fence = journal.tries(r, step)
    if fence == r.fence then
        return -- This run has already told of this failure.
    end
    r.failed_step = r.retry_at and r.failed_step or step.index
    if step.kind ~= 'step' then
        step_verbs.finish(c, 'FAILED', c.value)
        return
    end
    step.attempts = step.attempts + 1
    -- The step counts its holds itself, because a pause or another step resets r.times_held.
    local holds = journal.holds(r, step)
    -- A stop may itself have caused the error, and an open breaker decides when to try again.
    if r.stopping or not c.detail.is_final and breaker.would_spare(c.w, c.id, r, c.now) then
        retry(c, tries, holds, 0)
    elseif c.detail.holds and math.max(holds, tonumber(r.times_held or 0)) < limit_holds.FREE_MAX then
        -- The run's report holds the limit.
        retry(c, tries, holds + 1, series.next_try(r, c.now, tries + 1, own))
    elseif not c.detail.is_final and has_retry(r, tries + 1, own) then
        retry(c, tries + 1, holds, own and series.next_try(r, c.now, tries + 1, own) or 0)
    else
        step_verbs.finish(c, 'FAILED', c.value)
    end
end

function verb.apply(c)
    if not (c.step and journal.ENDED[c.step.status]) then
        fail(c)
    end
    if c.detail.is_unseen and journal.ENDED[c.step.status] then
        c.r.must_replay = '1'
    end
end

return function(KEYS, ARGV)
    local now, now_us = protocol.enter(ARGV)
    return step_verbs.run(verb, KEYS[1], ARGV, now, now_us)
end
