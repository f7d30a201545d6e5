-- fail_step: stores the error of a workflow's step or call. If the task will be tried again, the
-- step is RETRYING, and the next run repeats it. Otherwise it is FAILED, and every later run gets
-- the same error from it.
--
-- begin generated: call
-- FLAGS: allow-oom
-- Arguments: <id> <ticket> <name> <detail> <value>
--   ARGV[3] id      The id of a task.
--   ARGV[4] ticket  `FENCE TOKEN`, with which the worker proves that the run is its own. Both are
--                   in the record that the worker was given.
--   ARGV[5] name    The name of the step. `#2`, `#3` and so on follow if a run uses a name again.
--   ARGV[6] detail  `MS[ never]`: how many ms the step took, and `never` if it must not be tried
--                   again.
--   ARGV[7] value   The error, as a JSON object that may be encrypted.
-- Reply: <now_us> OK <head> <stored> <children> <caller>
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
local breaker = require 'features.breaker'
local journal = require 'features.journal'
local step_verbs = require 'features.step_verbs'

local verb = {name = 'fail_step', kind = 'step', ends = true}

function verb.read(detail)
    local ms, advice = string.match(detail, '^(%d*)(.*)$')
    return #ms <= 15 and (advice == '' or advice == ' never')
        and {ms = tonumber(ms) or 0, is_final = advice ~= ''} or nil
end

-- Returns true if the step has a retry left after so many tries. The task's count of failures is
-- not enough for a step that runs beside others, because their progress resets that count.
local function has_retry(r, step, tries)
    local is_alone = step.index + 1 == tonumber(r.step_count) and not r.open_failure
    local retries = tonumber(r.retry_failed or 0)
    return series.has_retry(r) and (is_alone or retries < 0 or tries <= retries)
end

-- Returns true if a later run is to repeat the step. A stop may itself have caused the error.
local function is_retried(c, tries)
    return c.r.stopping or not c.detail.is_final
        and (has_retry(c.r, c.step, tries) or breaker.would_spare(c.w, c.id, c.r, c.now))
end

function verb.apply(c)
    local r, step = c.r, step_verbs.step_of(c, 'step', c.now - c.detail.ms)
    local fence, requeues, tries = string.match(step.mark or '', '^(%d+)%.(%d+)%.(%d+)$')
    if step.kind == 'step' and fence == r.fence then
        return -- This run has already told of this failure.
    end
    r.failed_step, tries = step.index, requeues == (r.requeues or '0') and tries + 1 or 1
    if step.kind == 'step' then
        step.attempts = step.attempts + 1
    end
    if step.kind == 'step' and is_retried(c, tries) then
        step.status, step.stop = 'RETRYING', math.max(c.now, step.start)
        step.mark = string.format('%s.%s.%d', r.fence, r.requeues or '0', tries)
        journal.set_value(c.w, c.id, r, step, c.value)
        journal.save(c.w, c.id, step)
    else
        step_verbs.finish(c, 'FAILED', c.value)
    end
end

return function(KEYS, ARGV)
    local now, now_us = protocol.enter(ARGV)
    return step_verbs.run(verb, KEYS[1], ARGV, now, now_us)
end
