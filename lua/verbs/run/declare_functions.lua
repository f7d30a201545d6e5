-- declare_functions: stores the options that are written on a worker's functions, which their tasks
-- inherit (features/functions.lua). A worker calls it before it takes tasks of a part.
--
-- begin generated: call
-- FLAGS: allow-oom
-- Arguments: [<function> <rules>]...
--   ARGV[3] function  The name of a task's function.
--   ARGV[4] rules     The function's retries, retention, limits and uniqueness, as the rules of
--                     `queue_task`. An empty `unique=` stands for the key that is made of a
--                     task's arguments. A call has up to 256 functions.
-- Reply: <now_us>
-- Refuses: INVALID
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local writer = require 'base.writer'
local request = require 'task.request'
local functions = require 'features.functions'
local hooks = require 'features.hooks'

local CALL_MAX = 256 -- functions in one call
-- A part with so many functions notes no further one that has no options. The tasks of such a
-- function only cost a little more.
local NOTED_MAX = 10000

return function(KEYS, ARGV)
    local now, now_us = protocol.enter(ARGV, KEYS[1])
    local key, names = KEYS[1] .. keys.FUNCTIONS, {}
    if #ARGV % 2 ~= 0 or #ARGV > 2 + 2 * CALL_MAX then
        return redis.error_reply('INVALID pass up to ' .. num(CALL_MAX) .. ' functions and rules')
    end
    for i = 3, #ARGV, 2 do
        if not request.opening_of(ARGV[i]) or not functions.parse(ARGV[i + 1]) then
            return redis.error_reply('INVALID a function or one of its rules is malformed')
        end
        names[#names + 1] = ARGV[i]
    end
    local w, stored = hooks.writer(KEYS[1], 'declare_functions'), reads.fetch(key, names)
    local has_room = redis.call('HLEN', key) < NOTED_MAX
    for i, name in ipairs(names) do
        local rules = ARGV[2 * i + 2]
        if rules ~= stored[i] and (has_room or stored[i] or rules ~= '') then
            writer.put(w, 'HSET', key, name, rules)
        end
    end
    writer.flush(w, now)
    return {num(now_us)}
end
