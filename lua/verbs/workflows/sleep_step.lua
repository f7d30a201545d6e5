-- sleep_step: begins the sleep of a workflow, or tells a later run whether the sleep is over. With
-- the detail `retry`, it lets the workflow wait for the retry of a step instead.
--
-- begin generated: call
-- FLAGS: allow-oom
-- Arguments: <id> <ticket> <name> <detail> <value>
--   ARGV[3] id      The id of a task.
--   ARGV[4] ticket  `FENCE TOKEN`, with which the worker proves that the run is its own. Both are
--                   in the record that the worker was given.
--   ARGV[5] name    The name of the step. `#2`, `#3` and so on follow if a run uses a name again.
--   ARGV[6] detail  When the sleep ends: ms since the epoch, or `+N` or `-N` ms from now. With
--                   `retry`, the name is that of a RETRYING step, and the workflow waits for its
--                   retry.
--   ARGV[7] value   Empty.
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
local read_time = require('base.numbers').read_time
local protocol = require 'base.protocol'
local journal = require 'features.workflows.journal'
local step_verbs = require 'features.workflows.step_verbs'
local workflows = require 'features.workflows.workflows'

local verb = {name = 'sleep_step', kind = 'sleep'}

function verb.read(detail, now)
    local time = read_time(detail, now)
    return time and time + 0
end

function verb.apply(c)
    local is_new, step = not c.step, step_verbs.step_of(c, 'sleep', c.now)
    if is_new then
        step.status, step.attempts, step.deadline = 'WAITING', 1, c.detail
    end
    if step.deadline <= c.now then
        step_verbs.finish(c, 'COMPLETED', '')
        return
    elseif is_new then
        journal.save(c.w, c.id, step)
    end
    workflows.note_wait(c.w, c.id, c.r, step, step.deadline)
end

local retry_verb = {name = 'sleep_step', kind = 'step', read = step_verbs.no_detail}

function retry_verb.apply(c)
    if not c.step then
        return redis.error_reply('INVALID only a step that has failed has a retry')
    end
    workflows.note_retry(c.r, c.step, c.now)
end

return function(KEYS, ARGV)
    local now, now_us = protocol.enter(ARGV)
    local is_retry = string.match(ARGV[6] or '', '^%l*') == 'retry'
    return step_verbs.run(is_retry and retry_verb or verb, KEYS[1], ARGV, now, now_us)
end
