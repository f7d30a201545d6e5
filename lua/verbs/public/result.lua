-- result: says whether a task has ended, and returns what its last run has left, without reading that. If
-- the task has not ended, it can wake a waiter when it does (features/observing/watch.lua).
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: allow-oom
-- Arguments: <id> [<waiter>]
--   ARGV[1] id      The id of a task.
--   ARGV[2] waiter  The name of the caller, which is a random number of 2 to 20 digits.
-- Reply: <ending>
--   ending  A JSON object with `status` and `ended`. If the task has ended, it also has `reason`
--           and `outcome`. Until then it may have `stopping`, and `detached` if no workflow stops
--           it.
-- Refuses: INVALID, KEY, NOTFOUND
-- end generated: call
local records = require 'base.records'
local routing = require 'public.routing'
local request = require 'public.request'
local status = require 'public.status'
local task_status = require 'verbs.look.task_status'
local watch = require 'verbs.look.watch'

local format = string.format

return function(KEYS, ARGV)
    local here = routing.enter(KEYS)
    local id, refusal = request.task_id(here, #ARGV <= 2 and ARGV[1])
    if refusal then
        return refusal
    elseif ARGV[2] and routing.call(here, watch, ARGV[2], 'end', id).err then
        return request.invalid('the name of a waiter is a number of 2 to 20 digits')
    end
    local _, record, task, _, outcome = unpack(routing.call(here, task_status, 'outcomes', id))
    if task ~= '+' then
        return redis.error_reply(task == '-' and 'NOTFOUND the task has ended, and is not kept any more'
                                 or 'NOTFOUND the group has no task with this id')
    end
    local word = string.match(record, '^%u+') or 'QUEUED'
    if not records.ENDED[word] then
        local is_stopping = string.find(record, ' stopping=', 1, true) or string.find(record, ' ending=', 1, true)
        return format('{"status":"%s","ended":false%s%s}', word, is_stopping and ',"stopping":true' or '',
                      string.find(record, ' detached=1', 1, true) and ',"detached":true' or '')
    end
    local reason = word == 'COMPLETED' and '""' or status.reason(records.decode(record), '', nil, here.now)
    return table.concat({format('{"status":"%s","ended":true,"reason":%s,"outcome":', word, reason),
                         outcome ~= '' and outcome or '{}', '}'})
end
