-- Checks that the saved state and the signals exist that a record names
-- (features/steps.lua). A repair cannot restore them. It lets the task go on without a state
-- and without signals.
local num = require('base.numbers').num
local moves = require 'task.moves'
local steps = require 'features.steps'
local faults = require 'fsck.faults'

local step_checks = {}

-- Checks one task that has a state or signals.
function step_checks.check_task(f, id, r)
    local key = steps.key(f.base, id)
    if not faults.check_type(f, key, 'hash') then
        return
    end
    -- The unheard signals must be there, and so must the one that began the current step.
    local first = tonumber(r.signals_heard or 0) + (r.woken and 0 or 1)
    local last = tonumber(r.signals_sent or 0)
    local is_whole = not r.has_state or redis.call('HSTRLEN', key, 'state') > 0
    for n = first, math.min(last, first + steps.SIGNALS_MAX) do
        f.effort = f.effort + faults.TASK_COST / 16
        is_whole = is_whole and redis.call('HSTRLEN', key, num(n)) > 0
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
        steps.drop(f.w, id, r)
        moves.save(f.w, id, r)
    end
end

return step_checks
