-- postpone_task: tells the previous release that it cannot change many tasks.
--
-- begin generated: call
-- FLAGS: no-writes
-- Arguments: [<id>]
--   ARGV[3] id  The id of a task.
-- Reply: <now_us>
-- end generated: call
local num = require('base.numbers').num
local protocol = require 'base.protocol'

return function(KEYS, ARGV)
    local _, now_us = protocol.enter(ARGV, KEYS[1])
    return ARGV[3] and error({err = 'PROTOCOL this program is too old to change many tasks: upgrade it'})
        or {num(now_us)}
end
