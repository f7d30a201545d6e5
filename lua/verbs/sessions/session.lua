-- session: returns the value of one key of a session.
--
-- begin generated: call
-- FLAGS: no-writes
-- Arguments: <limit>
--   ARGV[3] limit  `NAME/KEY`.
-- Reply: <now_us> OK <value> <stored> <expires> <blocker> <is_declared:0|1>
--    or: <now_us> MOVED
--   value        As for `load_session`.
--   stored       When the value was stored, in ms since the epoch, or 0.
--   expires      When its ttl is over, or 0.
--   blocker      The id of the task that blocks the key. It is empty if there is none.
--   is_declared  1 if NAME is a session in this group.
-- Refuses: INVALID
-- end generated: call
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local writer = require 'base.writer'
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
    local w = writer.new(base)
    local head, is_declared = session_values.extend(w, limit, session_values.head(base, limit)), sessions.is_key(w, limit)
    head = head and not session_values.is_over(base, limit, head, now) and head
    return {num(now_us), 'OK', head and session_values.read(base, limit) or '', head and head.version or '0',
            head and head.expires or '0', is_declared and sessions.blocker(base, limit) or '',
            is_declared and '1' or '0'}
end
