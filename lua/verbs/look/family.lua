-- family: returns tasks with their children, so that a client can draw a graph of dependencies.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: no-writes
-- Arguments: <count> [<id>]...
--   ARGV[3] count  The most children to name for each task. The reply may leave out the last
--                  tasks when they are large, and the caller asks for these again.
--   ARGV[4] id     The id of a task.
-- Reply: <now_us> [<record> <task> <due> <children>]...
--   record    A task's state record. It is empty if the task has none, because it has no rules
--             and is still as it was queued.
--   task      The task's payload: the function, a blank, and a JSON object.
--   due       When a task without a record is due, in ms since the epoch.
--   children  `GROUP/ID` of the tasks that depend on this one.
-- end generated: call
local bounds = require 'base.bounds'
local keys = require 'base.keys'
local numbers = require 'base.numbers'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local kept_ids = require 'features.retention.kept_ids'

-- Listing one child takes about as long as reading this many bytes. So each child counts as that
-- many bytes against the budget of the call.
local BYTES_PER_CHILD = 160

return function(KEYS, ARGV)
    local base = KEYS[1]
    local now, now_us = protocol.enter(ARGV, base)
    local most = ARGV[3]
    local reply, bytes, hours = {num(now_us)}, 0, nil
    for i = 4, #ARGV do
        if bytes >= bounds.ROOM then
            break
        end
        local id = ARGV[i]
        local record = redis.call('HGET', base .. keys.STATE, id)
        local task = redis.call('HGET', base .. keys.TASK, id)
        if not record and not task then -- prune may have deleted the task and kept its id.
            hours = hours or kept_ids.hours_of(base, now)
            record, task = kept_ids.kept_record(base, hours, id)
        end
        local children = redis.call('ZRANGE', base .. keys.CHILDREN_OF .. id, '0', num(most - 1))
        reply[#reply + 1] = record or ''
        reply[#reply + 1] = task or ''
        reply[#reply + 1] = not record and task
            and numbers.whole(redis.call('ZSCORE', base .. keys.QUEUED, id)) or ''
        reply[#reply + 1] = children
        bytes = bytes + #(task or '') + BYTES_PER_CHILD * #children
    end
    return reply
end
