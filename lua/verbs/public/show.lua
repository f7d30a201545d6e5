-- show: returns the status of one task as public JSON, with what its last run has left.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: no-writes
-- Arguments: <id> [<manner>]
--   ARGV[1] id      The id of a task.
--   ARGV[2] manner  `unsplit` if you read the list `unsplit` anyway. Redis then gives up sooner
--                   on large arguments, which saves it time. With `runs`, the status also has the
--                   task's `runs`, the newest first.
-- Reply: <status>
--   status  The JSON that `stint task-status --json --output` prints. If the task has too many
--           values for a script, some fields are missing. They are then among the members of the
--           objects in the list `unsplit`. A run has `run_id`, `status`, `worker`, `start_time`,
--           `stop_time` and `error`, as in `stint task-status --json --runs`. If a script has no
--           room for all runs, `more_runs` is true.
-- Refuses: INVALID, KEY, NOTFOUND
-- end generated: call
local routing = require 'public.routing'
local request = require 'public.request'
local runs = require 'public.runs'
local status = require 'public.status'
local task_status = require 'verbs.look.task_status'

return function(KEYS, ARGV)
    local here = routing.enter(KEYS)
    local manner = ARGV[2]
    if #ARGV > 2 or manner and manner ~= 'unsplit' and manner ~= 'runs' then
        return request.invalid('pass the id of one task, and perhaps the word runs')
    end
    local id, refusal = request.task_id(here, ARGV[1])
    if refusal then
        return refusal
    end
    local reply = routing.call(here, task_status, 'runs 0', id)
    if reply[3] == '' or reply[3] == '-' then
        return redis.error_reply('NOTFOUND the group has no task with this id')
    end
    local text = status.write(here.group, id, reply, manner == 'unsplit')
    return manner == 'runs' and table.concat({string.sub(text, 1, -2), runs.members(id, reply), '}'}) or text
end
