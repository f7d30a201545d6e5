-- load_state: returns the saved state and the signal with which a run begins. A worker calls it
-- if the record has has_state or woken (features/steps.lua).
-- FLAGS: no-writes
--
-- ARGV[3] is the id, and ARGV[4] the ticket, "FENCE TOKEN". Returns now_us, and one of these:
--   OK     the state and the data of the signal follow. Each is '' if the task has none
--   STALE  the task is not held with that ticket, so the run is no longer this worker's
--   LOST   the record names a state or a signal that Redis does not have
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local steps = require 'features.steps'

return function(KEYS, ARGV)
    local base, id = KEYS[1], ARGV[3]
    local _, now_us = protocol.enter(ARGV)
    local r = steps.held_with(base, id, ARGV[4])
    if not r then
        return {num(now_us), 'STALE'}
    end
    local found = redis.pcall('HMGET', steps.key(base, id), 'state', r.signals_heard or '0')
    local state, signal = found[1], found[2]
    if r.has_state and not state or r.woken and not signal then
        return {num(now_us), 'LOST'}
    end
    return {num(now_us), 'OK', r.has_state and state or '', r.woken and signal or ''}
end
