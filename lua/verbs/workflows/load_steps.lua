-- load_steps: returns a page of a workflow's steps (features/workflows/journal.lua), for a run that
-- replays them or for a client that shows them.
--
-- begin generated: call
-- FLAGS: no-writes
-- Arguments: <id> <ticket> <from> [<version>]
--   ARGV[3] id       The id of a task.
--   ARGV[4] ticket   The ticket of the run, or `-` if the caller only looks. With `=`, it looks
--                    at the steps as the next run would get them. `+` is like `-`, but a step
--                    that waits for its limits comes last, as WAITING. A step that the worker has
--                    reported as under way is then RUNNING, and one that a workflow has left at
--                    its end is INTERRUPTED.
--   ARGV[5] from     The index of the first step to return. Empty means 0.
--   ARGV[6] version  Stands for the steps that the caller has cached, and is empty if it has
--                    none. While it matches the journal, the page leaves out those that cannot
--                    have changed. The reply has the version for the next call, which also stands
--                    for the steps on this page.
-- Reply: <now_us> OK <next> [<head> <value> <children>]... [<cached> <version>]
--    or: <now_us> STALE
--   next      The `from` of the next call. It is empty at the end.
--   head      A step, as `INDEX KIND STATUS ATTEMPTS START STOP UNTIL NAME`. KIND is `step`,
--             `sleep`, `signal`, `call` or `part`. STATUS is WAITING, RETRYING, REQUEUED,
--             COMPLETED or FAILED. The times are in ms since the epoch, or 0.
--   value     The value of the step, which may be empty.
--   children  The children that the step names, with blanks between them.
--   cached    How many of the caller's steps still count, from the first on. A step on the page
--             replaces the cached one with its index.
-- Refuses: INVALID, NOTFOUND, STATE
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local ENDED = require('base.records').ENDED
local texts = require 'base.texts'
local cached_steps = require 'features.workflows.cached_steps'
local journal = require 'features.workflows.journal'
local signals = require 'features.workflows.signals'
local steps = require 'features.workflows.steps'

-- Returns the name of the step that the worker has reported as under way (verbs/run/progress.lua).
local function running_name(r)
    local name = r.status == 'RUNNING' and not r.run_waits and string.match(r.open_step or '', ':(.+)$')
    return name and texts.decode(name)
end

-- Returns the status that a step has now, which may differ from the stored one.
local function present_status(r, step)
    if journal.ENDED[step.status] then
        return step.status
    elseif ENDED[r.status] or r.ending and not string.find(step.name, '#undo$') then
        return 'INTERRUPTED'
    end
    return step.status == 'RETRYING' and step.name == running_name(r) and 'RUNNING' or step.status
end

-- Adds a step that the journal lacks.
local function add_unstored(reply, r, status, since, name)
    local n = #reply
    reply[n + 1] = string.format('%s step %s 0 %s 0 0 %s', r.step_count or '0', status, since, name)
    reply[n + 2], reply[n + 3] = '', ''
end

return function(KEYS, ARGV)
    local base, id, ticket, from = KEYS[1], ARGV[3], ARGV[4] == '+' and '-' or ARGV[4], ARGV[5] or ''
    local now, now_us = protocol.enter(ARGV, base)
    local only_looks = ticket == '-' or ticket == '='
    if #from > 9 or not string.find(from, '^%d*$') then
        return redis.error_reply('INVALID from: must be the index of a step')
    elseif only_looks and redis.call('HSTRLEN', base .. keys.TASK, id) <= 1 then
        return redis.error_reply('NOTFOUND no such task')
    end
    local r = only_looks and reads.read_record(base, id) or steps.held_with(base, id, ticket)
    if not r then
        return {num(now_us), 'STALE'}
    elseif r.ending and not only_looks and r.undo_fence ~= r.fence then
        return redis.error_reply('STATE it undoes its work, which needs a worker and a package of 0.5')
    end
    local reply, first, version = {num(now_us), 'OK', ''}, tonumber(from) or 0, ARGV[6]
    local cache = cached_steps.read(base, id, r, version)
    local indexes = cached_steps.missing(cache, first)
    local page = journal.page(base, id, r, indexes, reply)
    if not page then
        return redis.error_reply('STATE Redis has lost steps of it: run stint fsck --repair')
    end
    if r.named_kept and ticket ~= '-' then
        signals.date_waits(base, id, r, page.decoded)
    end
    reply[3] = indexes[page.n + 1] or ''
    for _, step in ipairs(page.decoded) do
        if step.status == 'RETRYING' and ticket ~= '-' then
            step.attempts, step.deadline = journal.tries(r, step), journal.retry_time(r, step, now)
        elseif step.kind == 'signal' and step.status == 'WAITING' and ticket ~= '-' then
            reply[step.at + 1] = signals.with_list(step) or ''
        elseif ARGV[4] == '+' then
            step.status = present_status(r, step)
        end
        reply[step.at] = journal.head(step)
    end
    if ARGV[4] == '+' and reply[3] == '' then
        local running = running_name(r)
        if r.own_limits then
            local name = texts.decode(r.wanted_by)
            add_unstored(reply, r, present_status(r, {name = name, status = 'WAITING'}), r.wanted_since, name)
        end
        if running and not journal.find(base, id, r, running) then
            add_unstored(reply, r, 'RUNNING', '0', running)
        end
    end
    if version then
        reply[#reply + 1] = num(cache.count)
        reply[#reply + 1] = cached_steps.version_after(cache, first, indexes, page)
    end
    return reply
end
