-- declare_functions: stores the options that are written on a worker's functions, which their tasks
-- inherit (features/fleet/functions.lua). A worker calls it before it takes tasks of a part.
--
-- begin generated: call
-- FLAGS: allow-oom
-- Arguments: [<function> <rules>]...
--   ARGV[3] function  The name of a task's function.
--   ARGV[4] rules     The function's retries, retention, limits and uniqueness, as the rules of
--                     `queue_task`. An empty `unique=` stands for the key that is made of a
--                     task's arguments. A last rule `names=A,B` names the function's positional
--                     parameters. A call has up to 256 functions.
-- Reply: <now_us>
-- Refuses: INVALID
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local writer = require 'base.writer'
local request = require 'task.request'
local functions = require 'features.fleet.functions'
local hooks = require 'features.hooks'

local CALL_MAX = 256 -- functions in one call
-- A part with so many functions notes no further one that has no options. The tasks of such a
-- function only cost a little more.
local NOTED_MAX = 10000

return function(KEYS, ARGV)
    local now, now_us = protocol.enter(ARGV, KEYS[1])
    local key, names_key = KEYS[1] .. keys.FUNCTIONS, KEYS[1] .. keys.PARAMETERS
    local names, all_rules, parameters = {}, {}, {}
    if #ARGV % 2 ~= 0 or #ARGV > 2 + 2 * CALL_MAX then
        return redis.error_reply('INVALID pass up to ' .. num(CALL_MAX) .. ' functions and rules')
    end
    for i = 3, #ARGV, 2 do
        local rules, own = string.match(ARGV[i + 1], '^(.-) ?names=(%S+)$')
        rules = rules or ARGV[i + 1]
        if not request.opening_of(ARGV[i]) or not functions.parse(rules) then
            return redis.error_reply('INVALID a function or one of its rules is malformed')
        end
        local n = #names + 1
        names[n], all_rules[n], parameters[n] = ARGV[i], rules, own
    end
    local w, stored = hooks.writer(KEYS[1], 'declare_functions'), reads.fetch(key, names)
    local has_room = redis.call('HLEN', key) < NOTED_MAX
    local named = reads.fetch(names_key, names)
    for i, name in ipairs(names) do
        local rules, own = all_rules[i], parameters[i]
        if rules ~= stored[i] and (has_room or stored[i] or rules ~= '') then
            writer.put(w, 'HSET', key, name, rules)
        end
        if own and own ~= named[i] and (has_room or stored[i]) then
            writer.put(w, 'HSET', names_key, name, own)
        elseif named[i] and not own then
            writer.put(w, 'HDEL', names_key, name)
        end
    end
    writer.flush(w, now)
    return {num(now_us)}
end
