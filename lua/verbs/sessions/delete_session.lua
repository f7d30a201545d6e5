-- delete_session: deletes the value of one key of a session. A task that blocks the key goes on, but what
-- it stores there is dropped (features/limits/sessions.lua).
--
-- begin generated: call
-- FLAGS: allow-oom
-- Arguments: <limit>
--   ARGV[3] limit  `NAME/KEY`.
-- Reply: <now_us> <verdict:OK|NONE|MOVED>
--   verdict  NONE means that the key had no value, and MOVED that it belongs to another part of
--            the group.
-- Refuses: INVALID
-- end generated: call
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local writer = require 'base.writer'
local moves = require 'task.moves'
local hooks = require 'features.hooks'
local session_values = require 'features.limits.session_values'
local sessions = require 'features.limits.sessions'

return function(KEYS, ARGV)
    local base = KEYS[1]
    local now, now_us = protocol.enter(ARGV, base)
    local limit, refusal = session_values.read_limit(ARGV[3])
    if not limit then
        return refusal
    elseif session_values.is_elsewhere(base, limit) then
        return {num(now_us), 'MOVED'}
    end
    local w, head = hooks.writer(base, 'delete_session'), session_values.head(base, limit)
    local id, r = sessions.blocker(base, limit)
    if id then
        sessions.note_deletion(w, id, r, limit)
        moves.save(w, id, r)
    end
    session_values.delete(w, limit)
    writer.flush(w, now)
    return {num(now_us), head and 'OK' or 'NONE'}
end
