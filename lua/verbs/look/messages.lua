-- messages: returns the oldest messages that this group has for other groups, and deletes those
-- that the caller has delivered. The caller passes each message to the verb deliver.
-- FLAGS: allow-oom
--
-- ARGV[3] is the most messages to return. ARGV[4...] are the messages that have been delivered.
-- Returns now_us and the messages, each as "KIND GROUP ID FROM WORD".
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'

local sub = string.sub

return function(KEYS, ARGV)
    local base = KEYS[1]
    local now, now_us = protocol.enter(ARGV, base)
    local key, reply = base .. keys.MESSAGES, {num(now_us)}
    if #ARGV > 3 then
        redis.call('ZREM', key, unpack(ARGV, 4, #ARGV))
    end
    for _, message in ipairs(redis.call('ZRANGE', key, 0, tonumber(ARGV[3]) - 1)) do
        -- requeue_task may hold a message back until the time in its score.
        if sub(message, -5) ~= '@held' or tonumber(redis.call('ZSCORE', key, message)) <= now then
            reply[#reply + 1] = message
        end
    end
    return reply
end
