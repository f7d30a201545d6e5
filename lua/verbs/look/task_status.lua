-- task_status: returns what is known about the tasks with the given ids.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: no-writes
-- Arguments: <detail> [<id>]...
--   ARGV[3] detail  What the caller wants besides the records:
--                   - `there`: only whether each task exists.
--                   - `outcomes`: also how the last runs ended. If the reply has no room for all
--                     tasks, the caller asks for the others again.
--                   - `runs N`: the earlier runs of one task, from the Nth on. With N = 0, which
--                     is the newest run, the reply also has the payload, the outcome and the
--                     saved state. `runs N brief` leaves out the output of failed runs, and `runs
--                     0 bare` an outcome that has only a readable result and output.
--                   - `1`: the payloads. `2` adds the outcomes, and `3` also the earlier runs.
--                     These are meant for one task, because the caller does not ask again.
--   ARGV[4] id      The id of a task.
-- Reply: <now_us> [<record> <task> <due> <outcome> <runs>]... [<rest> [<unread>]]
--   record   A task's state record. It is empty if the task has none, because it has no rules and
--            is still as it was queued.
--   task     The task's payload. It is empty if there is no such task, `-` if only its id is
--            still kept, and `+` if the task exists but the caller has not asked for its payload.
--   due      When a task without a record is due, in ms since the epoch.
--   outcome  The result, error and output of the last run, as JSON.
--   runs     Earlier runs, the newest first. The last element is MORE if there may be others.
--   rest     With `outcomes`, the size in bytes of the outcomes for which there was no room. With
--            `runs 0`, the saved state of the task.
--   unread   With `runs 0`, the names of the signals that the task has not read, if there are
--            any. A signal without a name is an empty string.
-- Refuses: TOOBIG
-- end generated: call
local bounds = require 'base.bounds'
local keys = require 'base.keys'
local numbers = require 'base.numbers'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local outcomes = require 'task.outcomes'
local details = require 'features.observing.details'
local kept_ids = require 'features.retention.kept_ids'

local find, match = string.find, string.match

local WHOLE_ROOM = 4194304 -- bytes in a reply with the detail 1, 2 or 3, which has no next page

-- Each of the next four functions answers one form of ARGV[3]. It fills the lists in `found`.

local function look_for_presence(base, ids, found)
    for i, task in ipairs(reads.presence(base, ids)) do
        found.tasks[i] = task and task ~= '-' and '+' or task
    end
end

-- Reads as many outcomes as fit into the reply, and removes the other tasks from `ids`.
local function look_at_outcomes(base, ids, found)
    local key, n_ids, other_bytes = base .. keys.RUN, #ids, 0
    local n = reads.fitting(key, ids, 1, bounds.ROOM)
    for i = n + 1, n_ids do
        other_bytes = other_bytes + redis.call('HSTRLEN', key, ids[i])
        ids[i] = nil
    end
    found.outcomes, found.last = reads.fetch(key, ids), n < n_ids and num(other_bytes)
    for i, outcome in ipairs(found.outcomes) do
        local length = outcome and 2 or redis.call('HSTRLEN', base .. keys.TASK, ids[i])
        found.tasks[i] = length > 1 and '+' or length == 1 and '-'
    end
end

local function look_at_runs(base, id, record, first, found)
    local bytes = 0
    if first == 0 then
        found.tasks = reads.fetch(base .. keys.TASK, {id})
        found.outcomes = reads.fetch(base .. keys.RUN, {id})
        found.last, found.unread = details.saved_state(base, id, record), details.unread(base, id, record)
        bytes = #(found.tasks[1] or '') + #(found.outcomes[1] or '') + #(found.last or '')
    end
    local runs, has_more = details.runs(base, id, first, bounds.ROOM - bytes)
    if has_more then
        runs[#runs + 1] = 'MORE'
    end
    found.runs[1] = runs
end

local function drop_outputs(found)
    found.outcomes[1] = found.outcomes[1] and outcomes.brief(found.outcomes[1])
    for i, run in ipairs(found.runs[1]) do
        local head = match(run, '^%u+ %d+ %S+ %d+ %d+ ') or run
        found.runs[1][i] = string.format('%s%s', head, outcomes.brief(string.sub(run, #head + 1)))
    end
end

local function look_by_number(base, ids, detail, found)
    local room = WHOLE_ROOM
    if #ids == 1 or reads.fitting(base .. keys.TASK, ids, 1, room) == #ids then
        found.tasks = reads.fetch(base .. keys.TASK, ids)
    else -- The payloads have no room, so say only whether the tasks exist.
        found.tasks = reads.presence(base, ids)
    end
    if detail ~= '1' then
        if reads.fitting(base .. keys.RUN, ids, 1, room) < #ids then
            error({err = 'TOOBIG the results of these tasks are over '
                   .. num(room) .. ' bytes: ask for fewer at once'})
        end
        found.outcomes = reads.fetch(base .. keys.RUN, ids)
    end
    for i = 1, detail == '3' and #ids or 0 do
        found.runs[i] = details.runs(base, ids[i], 0, room)
        for _, run in ipairs(found.runs[i]) do
            room = room - #run
        end
    end
end

return function(KEYS, ARGV)
    local base, detail = KEYS[1], ARGV[3]
    local now, now_us = protocol.enter(ARGV, base)
    local ids = {}
    for i = 4, #ARGV do
        ids[#ids + 1] = ARGV[i]
    end
    local states = reads.fetch(base .. keys.STATE, ids)
    local found = {tasks = {}, outcomes = {}, runs = {}, last = nil} -- `last` ends the reply
    local first_run, manner = match(detail, '^runs (%d+) ?(%l*)$')
    if detail == 'there' then
        look_for_presence(base, ids, found)
    elseif detail == 'outcomes' then
        look_at_outcomes(base, ids, found)
    elseif first_run then
        look_at_runs(base, ids[1], states[1], tonumber(first_run), found)
        if manner == 'brief' then
            drop_outputs(found)
        elseif manner == 'bare' and find(states[1] or '', '^COMPLETED ') and find(found.outcomes[1] or '', '^{"result":')
            and not find(states[1], 'shown=', 1, true) then -- shown= is the field keeps_progress.
            found.outcomes[1] = nil
        end
    else
        look_by_number(base, ids, detail, found)
    end

    local reply, n, no_runs, hours = {num(now_us)}, 1, {}, nil
    for i, id in ipairs(ids) do
        local record, task = states[i], found.tasks[i]
        if not record and not task then -- prune may have deleted the task and kept its id.
            hours = hours or kept_ids.hours_of(base, now)
            record, task = kept_ids.kept_record(base, hours, id)
        end
        reply[n + 1] = record or ''
        reply[n + 2] = task or ''
        reply[n + 3] = not record and task
            and numbers.whole(redis.call('ZSCORE', base .. keys.QUEUED, id)) or ''
        reply[n + 4] = found.outcomes[i] or ''
        reply[n + 5] = found.runs[i] or no_runs
        n = n + 5
    end
    reply[n + 1] = found.last or nil
    if found.unread and found.unread[1] then
        reply[n + 1], reply[n + 2] = found.last or '', found.unread
    end
    return reply
end
