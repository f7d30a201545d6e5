-- complete_step: stores the value of a workflow's step or call, which becomes COMPLETED.
--
-- begin generated: call
-- FLAGS: allow-oom
-- Arguments: <id> <ticket> <name> <detail> <value>
--   ARGV[3] id      The id of a task.
--   ARGV[4] ticket  `FENCE TOKEN[ STEPS]`. STEPS is how many steps the journal has at least, by
--                   the replies that the run has got. If Redis has lost some, the reply is STALE.
--                   All verbs that store a step take that number.
--   ARGV[5] name    The name of the step. `#2`, `#3` and so on follow if a run uses a name again.
--   ARGV[6] detail  How many ms the step took.
--   ARGV[7] value   The value, as a JSON object that may be encrypted.
-- Reply: <now_us> OK <head> <stored> <children> <caller> [LEAVE]
--    or: <now_us> STALE
--    or: <now_us> MISSING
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
local step_verbs = require 'features.workflows.step_verbs'
local new_step = require 'fast.new_step'

local verb = {name = 'complete_step', kind = 'step', ends = true}

function verb.read(detail)
    return #detail <= 15 and string.find(detail, '^%d*$') and (tonumber(detail) or 0) or nil
end

function verb.apply(c)
    local step = step_verbs.step_of(c, 'step', c.now - c.detail)
    if step.kind == 'step' then
        step.attempts = step.attempts + 1
    end
    if c.r.failed_step == step.index then
        c.r.failed_step = nil
    end
    step_verbs.finish(c, 'COMPLETED', c.value)
end

return function(KEYS, ARGV)
    local now, now_us = protocol.enter(ARGV)
    return new_step.complete(KEYS[1], ARGV, now, now_us)
        or step_verbs.run(verb, KEYS[1], ARGV, now, now_us)
end
