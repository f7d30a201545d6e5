-- absorber: returns the task that had the unique key of a row's task (features/outbox/outbox.lua).
--
-- begin generated: call
-- FLAGS: no-writes
-- Arguments: <id>
--   ARGV[3] id  The id of a task.
-- Reply: <now_us> <owner>
--   owner  The id of that task. It is empty if Redis knows of none.
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'

return function(KEYS, ARGV)
    local _, now_us = protocol.enter(ARGV, KEYS[1])
    return {num(now_us), redis.call('GET', KEYS[1] .. keys.ABSORBED_OF .. (ARGV[3] or '')) or ''}
end
