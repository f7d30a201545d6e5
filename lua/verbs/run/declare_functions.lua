-- declare_functions: stores the options that are written on a worker's functions, which their tasks
-- inherit (features/fleet/functions.lua). A worker calls it before it takes tasks of a part.
-- features/fleet/editions.lua decides whose options are in force.
--
-- begin generated: call
-- FLAGS: allow-oom
-- Arguments: <declarer> [<function> <rules>]...
--   ARGV[3] declarer  `WORKER EDITION`. EDITION has up to 40 hexadecimal digits, which are equal
--                     for workers that declare the same. Of what live workers declare, the newest
--                     is in force.
--   ARGV[4] function  The name of a task's function.
--   ARGV[5] rules     The function's retries, retention, limits and uniqueness, as the rules of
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
local editions = require 'features.fleet.editions'
local functions = require 'features.fleet.functions'
local hooks = require 'features.hooks'
local note_parameters = require('features.fleet.parameters').note

local CALL_MAX = 256 -- functions in one call
-- A part with so many functions notes no further one that has no options. The tasks of such a
-- function only cost a little more.
local NOTED_MAX = 10000

-- Returns the options and the names of the parameters as one text, as a worker sends them.
local function text_of(rules, parameters)
    return rules and parameters and string.format('%s names=%s', rules, parameters) or rules
end

return function(KEYS, ARGV)
    local base = KEYS[1]
    local now, now_us = protocol.enter(ARGV, base)
    local key, names_key = base .. keys.FUNCTIONS, base .. keys.PARAMETERS
    local caller, names, all_rules, parameters = editions.take_caller(ARGV), {}, {}, {}
    if not caller or #ARGV > 2 + 2 * CALL_MAX then
        return redis.error_reply('INVALID pass the declarer, and up to ' .. num(CALL_MAX) .. ' functions')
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
    local w, stored = hooks.writer(base, 'declare_functions'), reads.fetch(key, names)
    local has_room = redis.call('HLEN', key) < NOTED_MAX
    local named, declarations = reads.fetch(names_key, names), {}
    for i, name in ipairs(names) do
        if has_room or stored[i] or all_rules[i] ~= '' then
            declarations[#declarations + 1] = {
                at = i, item = 'function ' .. name, text = text_of(all_rules[i], parameters[i]),
                in_force = text_of(stored[i], named[i])}
        end
    end
    note_parameters(w, names, parameters, named) -- Tasks may come from a declaration that loses, too.
    editions.join(base, caller)
    editions.judge(w, caller, declarations)
    for _, one in ipairs(declarations) do
        local i = one.at
        if one.wins then
            writer.put(w, 'HSET', key, names[i], all_rules[i])
            if parameters[i] or named[i] then
                writer.put(w, parameters[i] and 'HSET' or 'HDEL', names_key, names[i], parameters[i])
            end
        end
    end
    writer.flush(w, now)
    return {num(now_us)}
end
