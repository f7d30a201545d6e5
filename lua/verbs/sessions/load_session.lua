-- load_session: returns the value of a session to a run (features/limits/sessions.lua).
--
-- begin generated: call
-- FLAGS: allow-oom
-- Arguments: <id> <ticket> <name>
--   ARGV[3] id      The id of a task.
--   ARGV[4] ticket  `FENCE TOKEN`, with which the worker proves that the run is its own. Both are
--                   in the record that the worker was given.
--   ARGV[5] name    The NAME of the session.
-- Reply: <now_us> OK <value>
--    or: <now_us> STALE
--   value  `{"result":VALUE}`, which may be encrypted like an outcome. It is empty if the key has
--          no value.
-- Refuses: INVALID
-- end generated: call
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local writer = require 'base.writer'
local moves = require 'task.moves'
local hooks = require 'features.hooks'
local sessions = require 'features.limits.sessions'
local steps = require 'features.workflows.steps'

return function(KEYS, ARGV)
    local base, id = KEYS[1], ARGV[3]
    local now, now_us = protocol.enter(ARGV, base)
    local r = steps.held_with(base, id, ARGV[4])
    if not string.find(ARGV[5] or '', '^[%w_.-]+$') then
        return redis.error_reply('INVALID the name of a session has only A-Za-z0-9_.-')
    elseif not r or r.status ~= 'RUNNING' then
        return {num(now_us), 'STALE'}
    end
    local w, had = hooks.writer(base, 'load_session'), r.blocks and r.sessions
    local value, fault = sessions.load(w, id, r, ARGV[5])
    if not value then
        return redis.error_reply(string.format('INVALID %s', fault))
    elseif r.sessions ~= had then
        moves.save(w, id, r)
        writer.flush(w, now)
    end
    return {num(now_us), 'OK', value}
end
