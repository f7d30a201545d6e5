-- show: returns the status of one task as public JSON, with what its last run has left.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: no-writes
-- Arguments: <id>
--   ARGV[1] id  The id of a task.
-- Reply: <status>
--   status  The JSON that `stint task-status --json --output` prints.
-- Refuses: INVALID, KEY, NOTFOUND, TOOBIG
-- end generated: call
local place = require 'public.place'
local request = require 'public.request'
local status = require 'public.status'
local task_status = require 'verbs.look.task_status'

local BYTES_MAX = 524288 -- A script needs too long to copy more.

return function(KEYS, ARGV)
    local here = place.enter(KEYS)
    local id, refusal = request.task_id(here, #ARGV == 1 and ARGV[1])
    if refusal then
        return refusal
    end
    local reply = place.call(here, task_status, 'runs 0', id)
    if reply[3] == '' or reply[3] == '-' then
        return redis.error_reply('NOTFOUND the group has no task with this id')
    elseif #reply[3] + #reply[5] + #(reply[6][1] or '') + #(reply[7] or '') > BYTES_MAX then
        return redis.error_reply('TOOBIG the task is too large for a script: use stint '
                                 .. 'task-status, HTTP or stint_task_status')
    end
    return status.write(here.group, id, reply)
end
