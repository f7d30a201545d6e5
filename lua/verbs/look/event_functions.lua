-- event_functions: returns the functions of tasks. Readers of events need it, because an event
-- may have * in place of the function.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: no-writes
-- Arguments: [<id>]...
--   ARGV[3] id  The id of a task.
-- Reply: <now_us> [<function>]...
--   function  The function of each task, or empty if the task is gone. If the tasks are large,
--             the last ones are left out, and the caller asks for these again.
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local damage = require 'features.ending.damage'

local BYTES_MAX = 1048576 -- the most bytes of payloads that one call reads

return function(KEYS, ARGV)
    local base = KEYS[1]
    local now, now_us = protocol.enter(ARGV, base)
    local n = reads.has_large(base) and reads.fitting(base .. keys.TASK, ARGV, 3, BYTES_MAX)
        or #ARGV - 2
    local reply, ids = {num(now_us)}, {}
    for i = 1, n do
        ids[i] = ARGV[i + 2]
    end
    for _, task in ipairs(reads.fetch(base .. keys.TASK, ids)) do
        reply[#reply + 1] = task and task ~= '-' and task ~= damage.LOST
            and payloads.function_of(task) or ''
    end
    return reply
end
