-- load_state: what a run begins with, if its record says saved or woken.
-- FLAGS: no-writes
-- ARGV[3] id  ARGV[4] ticket ('fence token')
-- Returns now_us, then STALE; or LOST: what the record names is gone; or OK, the state
-- and the data of the signal ('': none)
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
    if r.has_state and not found[1] or r.woken and not found[2] then
        return {num(now_us), 'LOST'}
    end
    return {num(now_us), 'OK', r.has_state and found[1] or '', r.woken and found[2] or ''}
end
