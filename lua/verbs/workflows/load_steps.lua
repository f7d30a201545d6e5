-- load_steps: returns a page of a workflow's steps (features/workflows/journal.lua), for a run that
-- replays them or for a client that shows them.
--
-- begin generated: call
-- FLAGS: no-writes
-- Arguments: <id> <ticket> <from>
--   ARGV[3] id      The id of a task.
--   ARGV[4] ticket  The ticket of the run, or `-` if the caller only looks.
--   ARGV[5] from    The index of the first step to return. Empty means 0.
-- Reply: <now_us> OK <next> [<head> <value> <children>]...
--    or: <now_us> STALE
--   next      The `from` of the next call. It is empty at the end.
--   head      A step, as `INDEX KIND STATUS ATTEMPTS START STOP UNTIL NAME`. KIND is `step`,
--             `sleep`, `signal`, `call` or `part`. STATUS is WAITING, RETRYING, REQUEUED,
--             COMPLETED or FAILED. The times are in ms since the epoch, or 0.
--   value     The value of the step, which may be empty.
--   children  The children that the step names, with blanks between them.
-- Refuses: INVALID, NOTFOUND, STATE
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local journal = require 'features.workflows.journal'
local signals = require 'features.workflows.signals'
local steps = require 'features.workflows.steps'

return function(KEYS, ARGV)
    local base, id, ticket, from = KEYS[1], ARGV[3], ARGV[4], ARGV[5] or ''
    local now, now_us = protocol.enter(ARGV, base)
    if #from > 9 or not string.find(from, '^%d*$') then
        return redis.error_reply('INVALID from: must be the index of a step')
    elseif ticket == '-' and redis.call('HSTRLEN', base .. keys.TASK, id) <= 1 then
        return redis.error_reply('NOTFOUND no such task')
    end
    local r = ticket == '-' and reads.read_record(base, id) or steps.held_with(base, id, ticket)
    if not r then
        return {num(now_us), 'STALE'}
    end
    local reply = {num(now_us), 'OK', ''}
    local decoded, after = journal.page(base, id, r, tonumber(from) or 0, reply)
    if not decoded then
        return redis.error_reply('STATE Redis has lost steps of it: run stint fsck --repair')
    end
    if r.named_kept and ticket ~= '-' then
        signals.date_waits(base, id, r, decoded)
    end
    reply[3] = after < tonumber(r.step_count or 0) and num(after) or ''
    for _, step in ipairs(decoded) do
        if step.status == 'RETRYING' and ticket ~= '-' then
            step.attempts, step.deadline = journal.tries(r, step), journal.retry_time(r, step, now)
        elseif step.kind == 'signal' and step.status == 'WAITING' and ticket ~= '-' then
            reply[step.at + 1] = signals.with_list(step) or ''
        end
        reply[step.at] = journal.head(step)
    end
    return reply
end
