-- What Redis knows of an outbox, which is a table of tasks in an application's database. The
-- packages for Python and Node.js send its rows to queue_task, in a schedule: the *relay*.
--
-- The relay sends each row more than once. So a row leaves a *receipt*, which is ID@TOKEN among the
-- kept ids (features/kept_ids.lua), and queue_task skips a task whose receipt is there. The id
-- alone would not do: another task may have it, and a task that a unique key absorbs leaves no id.
--
-- Fields of the relay's record, which the verb note_outbox sets:
--   unsent_since  when the oldest row that is still unsent was inserted
--   refused_rows  how many rows have an error
local keys = require 'base.keys'
local num = require('base.numbers').num
local records = require 'base.records'
local RELAY = require('base.records').RELAY
local request = require 'task.request'
local series = require 'task.series'
local kept_ids = require 'features.kept_ids'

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
end

-- Appends what the reply of stats says about the relay, if the group has one. A relay that is
-- behind its time cannot know its rows, so their wait then counts from when it should have run.
function outbox.add_stats(reply, base, now)
    local text = redis.call('HMGET', base .. keys.STATE, RELAY)[1]
    if not text then
        return
    end
    local r, n = records.decode(text), #reply
    local since = r.unsent_since
        or (r.succeeded_at or r.start_time or r.next) + (r.period or series.PERIOD)
    local is_due = r.status == 'QUEUED' and r.next <= now and not r.disabled and not r.parked
    reply[n + 1], reply[n + 2] = num(math.max(now - since, 0)), r.refused_rows or '0'
    reply[n + 3] = is_due and '1' or '0'
    reply[n + 4] = (r.status == 'ASSIGNED' or r.status == 'RUNNING') and '1' or '0'
end

return outbox
