-- load_state: returns the saved state and the signal with which a run begins. A worker calls it
-- if the record has has_state or woken (features/workflows/steps.lua).
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: no-writes
-- Arguments: <id> <ticket>
--   ARGV[3] id      The id of a task.
--   ARGV[4] ticket  `FENCE TOKEN`, with which the worker proves that the run is its own. Both are
--                   in the record that the worker was given.
-- Reply: <now_us> OK <state> <signal>
--    or: <now_us> <verdict:STALE|LOST>
--   state    The saved state. It is empty if there is none.
--   signal   The data of the signal that woke the task. It is empty if there is none.
--   verdict  STALE means that the run no longer belongs to the worker. LOST means that the record
--            names a state or a signal that Redis does not have.
-- end generated: call
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local steps = require 'features.workflows.steps'

return function(KEYS, ARGV)
    local base, id = KEYS[1], ARGV[3]
    local _, now_us = protocol.enter(ARGV)
    local r = steps.held_with(base, id, ARGV[4])
    if not r then
        return {num(now_us), 'STALE'}
    end
    local found = redis.pcall('HMGET', steps.key(base, id), 'state', r.signals_heard or '0',
                              'save')
    local state, signal = found[1], found[2]
    if r.has_state and not state or r.woken and not signal then
        return {num(now_us), 'LOST'}
    end
    local is_given = r.has_state and found[3] ~= steps.RETIRED
    return {num(now_us), 'OK', is_given and state or '', r.woken and signal or ''}
end
