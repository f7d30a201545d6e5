-- messages: what this group has to tell others, oldest first; and those that
-- were delivered -> gone. One that requeue_task holds back comes when it is due.
-- FLAGS: allow-oom
-- ARGV[3] how many to return  ARGV[4...] messages that were delivered
-- Returns now_us, then the messages: KIND GROUP ID FROM WORD, as `post` in
-- features/dependencies.lua wrote them
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'

local sub = string.sub

return function(KEYS, ARGV)
    local base = KEYS[1]
    local now, now_us = protocol.enter(ARGV, base)
    if #ARGV > 3 then
        redis.call('ZREM', base .. keys.MESSAGES, unpack(ARGV, 4, #ARGV))
    end
    local reply = {num(now_us)}
    for _, m in ipairs(redis.call('ZRANGE', base .. keys.MESSAGES, 0,
                                  tonumber(ARGV[3]) - 1)) do
        if sub(m, -5) ~= '@held' or redis.call('ZSCORE', base .. keys.MESSAGES, m) + 0 <= now then
            reply[#reply + 1] = m
        end
    end
    return reply
end
