-- Are the state and the signals there that a record names? A
-- repair makes up neither: the task goes on without them.
local num = require('base.numbers').num
local moves = require 'task.moves'
local steps = require 'features.steps'
local faults = require 'fsck.faults'

local step_checks = {}

function step_checks.check_task(f, id, r)
    local key = steps.key(f.base, id)
    if not faults.check_type(f, key, 'hash') then
        return
    end
    local first, last = tonumber(r.signals_heard or 0) + (r.woken and 0 or 1), tonumber(r.signals_sent or 0)
    local is_whole = not r.has_state or redis.call('HSTRLEN', key, 'state') > 0
    for n = first, math.min(last, first + steps.SIGNALS_MAX) do
        f.effort = f.effort + faults.ASKING / 16
        is_whole = is_whole and redis.call('HSTRLEN', key, num(n)) > 0
    end
    if is_whole then
        return
    end
    local text = id .. ': its state or a signal is not in ' .. key
    if faults.type_of(f, key) ~= 'none' then -- the rest is set aside first
        f.moves[#f.moves + 1] = {key, text}
        return
    end
    faults.fault(f, text)
    if f.w then
        steps.drop(f.w, id, r)
        moves.save(f.w, id, r)
    end
end

return step_checks
