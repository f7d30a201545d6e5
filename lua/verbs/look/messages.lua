-- messages: returns the oldest messages that this group has for other groups, and deletes those
-- that the caller has delivered. The caller passes each message to the verb deliver.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: allow-oom
-- Arguments: <count> [<message>]...
--   ARGV[3] count    The most messages to return.
--   ARGV[4] message  `KIND GROUP ID FROM WORD`. The caller passes it to `deliver` on that group.
-- Reply: <now_us> [<message>]...
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local records = require 'base.records'
local dooms = require 'features.ending.dooms'

local sub = string.sub

-- requeue_task holds a message back until the time in its score, and the lease of the action that has
-- requeued the task extends that time.
local function is_held(base, message, now)
    local key = base .. keys.MESSAGES
    if tonumber(redis.call('ZSCORE', key, message)) > now then
        return true
    end
    local record = redis.call('HGET', base .. keys.STATE, string.match(message, '/(%S+) %S+$') or '')
    local ends = dooms.lease_of(base, records.decode(record or '').batch_requeue_mark, now)
    if ends then
        redis.call('ZADD', key, num(ends), message)
    end
    return ends
end

return function(KEYS, ARGV)
    local base = KEYS[1]
    local now, now_us = protocol.enter(ARGV, base)
    local key, reply = base .. keys.MESSAGES, {num(now_us)}
    if #ARGV > 3 then
        redis.call('ZREM', key, unpack(ARGV, 4, #ARGV))
    end
    for _, message in ipairs(redis.call('ZRANGE', key, 0, tonumber(ARGV[3]) - 1)) do
        if sub(message, -5) ~= '@held' or not is_held(base, message, now) then
            reply[#reply + 1] = message
        end
    end
    return reply
end
