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
--   ARGV[6] detail  `[DEADLINE][ until=SIGNAL#]`. The children are stopped at that time, which is
--                   written as for `sleep_step`, or at that signal.
--   ARGV[7] value   What the workflow wants to remember about the call.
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
local num = require('base.numbers').num
local read_time = require('base.numbers').read_time
local protocol = require 'base.protocol'
local callers = require 'features.workflows.callers'
local journal = require 'features.workflows.journal'
local open_calls = require 'features.workflows.open_calls'
local signals = require 'features.workflows.signals'
local step_verbs = require 'features.workflows.step_verbs'

local verb = {name = 'open_call', kind = 'call'}

-- Returns the deadline, which is 0 if there is none, and the signal, which may be empty.
function verb.read(detail, now)
    local text, signal = string.match(detail, '^(%S*) until=(.*)#$')
    local time = read_time(text or detail, now)
    return ((text or detail) == '' or time) and (not signal or signals.is_name(signal))
        and {deadline = time and math.max(time + 0, 1) or 0, signal = signal or ''} or nil
end

-- Lists the call as open. If its end has come already, its children are stopped as they come.
local function list_call(c, step)
    local call = {index = step.index, deadline = c.detail.deadline, signal = c.detail.signal}
    call.state = call.signal ~= '' and signals.has(c.w.base, c.id, c.r, {name = call.signal})
            and open_calls.SIGNALLED
        or call.deadline > 0 and call.deadline <= c.now and open_calls.STOPPED or open_calls.OPEN
    open_calls.add(c.w, c.id, c.r, call)
    if call.state ~= open_calls.OPEN then
        callers.stop_all(c.w, c.id, c.r.life)
    end
end

function verb.apply(c)
    local r, step = c.r, step_verbs.step_of(c, 'call', c.now)
    -- The fence grows with each run, so no two lives of a task get the same number.
    r.life = r.life or num(math.max(c.now_us, tonumber(r.fence)))
    if step.status == 'WAITING' then
        return
    end
    list_call(c, step)
    step.status, step.attempts, step.extra = 'WAITING', math.max(step.attempts, 1), r.requeues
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
