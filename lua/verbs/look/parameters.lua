-- parameters: returns the names of a function's positional parameters, as declare_functions has
-- stored them. The broker needs them to hide an argument by its name.
--
-- begin generated: call
-- FLAGS: no-writes
-- Arguments: <function>
--   ARGV[3] function  The name of a task's function.
-- Reply: <now_us> <names> <history>
--   names    The names, with commas between them. It is empty if they are not known.
--   history  The same with all names that each position has ever had, with blanks between them.
--            The name `*` stands for one that is not known.
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local parameters = require 'features.fleet.parameters'

return function(KEYS, ARGV)
    local base, fn = KEYS[1], ARGV[3] or ''
    local _, now_us = protocol.enter(ARGV, base)
    -- If two services offer the name, the declaration may be that of the other one.
    local is_shared = redis.call('HGET', base .. keys.NAMESAKES, fn) == '1'
    local names = not is_shared and redis.call('HGET', base .. keys.PARAMETERS, fn) or ''
    return {num(now_us), names, parameters.history(base, fn, names)}
end
