-- If a task's record says that the task has a saved state or signals
-- (features/workflows/steps.lua), this file checks that they exist. A repair cannot restore lost
-- ones. It lets the task go on without a state and without signals.
local num = require('base.numbers').num
local moves = require 'task.moves'
local signals = require 'features.workflows.signals'
local steps = require 'features.workflows.steps'
local faults = require 'fsck.faults'

local step_checks = {}

-- Checks one task that has a state or signals.
function step_checks.check_task(f, id, r)
    local key = steps.key(f.base, id)
    if not faults.check_type(f, key, 'hash') then
        return
    end
    -- The signals that the task has not received yet must exist. So must the signal that woke the
    -- task for its current step, if one did.
    local first = tonumber(r.signals_heard or 0) + (r.woken and 0 or 1)
    local last = tonumber(r.signals_sent or 0)
    local is_whole = not r.has_state or redis.call('HSTRLEN', key, 'state') > 0
    for n = first, math.min(last, first + steps.SIGNALS_MAX) do
        f.effort = f.effort + faults.TASK_COST / 16
        is_whole = is_whole and redis.call('HSTRLEN', key, num(n)) > 0
    end
    local named = signals.kept(f.base, id, r)
    is_whole = is_whole and #named == tonumber(r.named_kept or 0)
    for _, signal in ipairs(named) do
        f.effort = f.effort + faults.TASK_COST / 16
        is_whole = is_whole and redis.call('HSTRLEN', key, signal.field) > 0
    end
    if is_whole then
        return
    end
    local text = id .. ': its state or a signal is not in ' .. key
    if faults.type_of(f, key) ~= 'none' then -- Set aside what is left. The step is then repeated.
        f.to_set_aside[#f.to_set_aside + 1] = {key, text}
        return
    end
    faults.report(f, text)
    if f.w then
        steps.drop_hash(f.w, id, r)
        moves.save(f.w, id, r)
    end
end

return step_checks
