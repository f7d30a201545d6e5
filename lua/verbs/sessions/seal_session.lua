-- seal_session: replaces the value of a session's key by the same under another encryption key. Its
-- version stays, so a task that has loaded it notices nothing.
--
-- begin generated: call
-- FLAGS: allow-oom
-- Arguments: <limit> <stored> <value>
--   ARGV[3] limit   `NAME/KEY`.
--   ARGV[4] stored  What `session` has returned with the value.
--   ARGV[5] value   The encrypted value.
-- Reply: <now_us> <verdict:OK|CHANGED>
--   verdict  CHANGED means that the value has been stored or deleted since, so that the call has
--            done nothing.
-- Refuses: INVALID
-- end generated: call
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local protocol = require 'base.protocol'
local writer = require 'base.writer'
local hooks = require 'features.hooks'
local session_values = require 'features.limits.session_values'

return function(KEYS, ARGV)
    local base, value = KEYS[1], ARGV[5] or ''
    local now, now_us = protocol.enter(ARGV, base)
    local limit, refusal = session_values.read_limit(ARGV[3])
    if not limit or not payloads.seal_of(value) then
        return refusal or redis.error_reply('INVALID the value must be encrypted')
    end
    local w, head = hooks.writer(base, 'seal_session'), session_values.head(base, limit)
    if not head or head.version ~= ARGV[4] then
        return {num(now_us), 'CHANGED'}
    end
    session_values.write(w, limit, head, value)
    writer.flush(w, now)
    return {num(now_us), 'OK'}
end
