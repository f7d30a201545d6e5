-- What Redis knows of an outbox, which is a table of tasks in an application's database. The
-- packages for Python and Node.js send its rows to queue_task (features/outbox/relays.lua).
--
-- The relay sends each row more than once. So a row leaves a *receipt*, which is ID@TOKEN among the
-- kept ids (features/retention/kept_ids.lua), and queue_task skips a task whose receipt is there.
-- The id alone would not do: another task may have it, and a task that a unique key absorbs leaves
-- no id.
--
-- If a unique key absorbs the task, :absorbed:ID names the task that does its work, for an hour.
local keys = require 'base.keys'
local HOUR = require('base.numbers').HOUR
local num = require('base.numbers').num
local request = require 'task.request'
local kept_ids = require 'features.retention.kept_ids'

local outbox = {}

-- Takes the rule receipt=TOKEN out of each task of the call `q`, and lists the receipts in
-- q.receipts. Does nothing if the first task has none.
function outbox.take_receipts(q)
    local argv = q.argv
    if q.n % 1 ~= 0 or string.find(argv[6 + request.RULES] or '', 'receipt=', 1, true) ~= 1 then
        return
    end
    q.receipts = {}
    for i = 1, q.n do
        local token, rest = string.match(argv[6 * i + request.RULES] .. ' ',
                                         '^receipt=([%w-]+) (.*)$')
        if token and #token <= 64 then
            q.receipts[i] = argv[6 * i + request.ID] .. '@' .. token
            argv[6 * i + request.RULES] = string.sub(rest, 1, -2)
        else
            request.refuse(q, i, 'INVALID', 'token', 'must be 1 to 64 of A-Za-z0-9-')
        end
    end
end

-- Notes in q.existing and q.repeats each task whose receipt Redis has. Any other task is new, even
-- if a task with its id and its payload exists.
function outbox.find_repeats(q)
    q.repeats = {}
    for i, receipt in pairs(q.receipts) do
        if kept_ids.find_kept(q.base, q.kept_hours, receipt) then
            q.existing[i], q.repeats[i] = q.tasks[i], true
        end
    end
end

function outbox.keep_receipts(w, q)
    local new = {}
    for i, receipt in ipairs(q.receipts) do
        new[#new + 1] = not q.repeats[i] and receipt or nil
    end
    kept_ids.keep_names(w, new, q.now)
    for at = 1, q.duplicates and #q.duplicates or 0, 4 do
        local id, owner = q.ids[q.duplicates[at] + 1], q.duplicates[at + 3]
        if owner ~= id then
            redis.call('SET', q.base .. keys.ABSORBED_OF .. id, owner, 'PX', num(HOUR))
        end
    end
end

return outbox
