-- open_call: adds the step for some tasks that a workflow is about to call, or takes a REQUEUED
-- call up again. The reply has the option `caller` for those tasks
-- (features/workflows/callers.lua).
--
-- begin generated: call
-- FLAGS: allow-oom
-- Arguments: <id> <ticket> <name> <detail> <value>
--   ARGV[3] id      The id of a task.
--   ARGV[4] ticket  `FENCE TOKEN`, with which the worker proves that the run is its own. Both are
--                   in the record that the worker was given.
--   ARGV[5] name    The name of the step. `#2`, `#3` and so on follow if a run uses a name again.
--   ARGV[6] detail  Empty.
--   ARGV[7] value   What the workflow wants to remember about the call.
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
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local journal = require 'features.workflows.journal'
local step_verbs = require 'features.workflows.step_verbs'

local verb = {name = 'open_call', kind = 'call', read = step_verbs.no_detail}

function verb.apply(c)
    local r, step = c.r, step_verbs.step_of(c, 'call', c.now)
    -- The fence grows with each run, so no two lives of a task get the same number.
    r.life = r.life or num(math.max(c.now_us, tonumber(r.fence)))
    if step.status == 'WAITING' then
        return
    end
    step.status, step.attempts, step.mark = 'WAITING', math.max(step.attempts, 1), r.requeues
    if r.failed_step == step.index then
        r.failed_step = nil
    end
    if c.value ~= '' then
        journal.set_value(c.w, c.id, r, step, c.value)
    end
    journal.save(c.w, c.id, step)
end

return function(KEYS, ARGV)
    local now, now_us = protocol.enter(ARGV)
    return step_verbs.run(verb, KEYS[1], ARGV, now, now_us)
end
