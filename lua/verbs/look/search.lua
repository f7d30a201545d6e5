-- search: returns a page of tasks to the previous release, whose workers for Celery search. Its
-- actions on many tasks are refused.
--
-- begin generated: call
-- FLAGS: no-writes
-- Arguments: <count> <cursor> <states> <function> <prefix> <from> <until> <scheduled> <error>
--            <text> [<needed>]...
--   ARGV[3] count       How many tasks the call looks at.
--   ARGV[4] cursor      Where to go on. It is empty in the first call, and in the last reply.
--   ARGV[5] states      Statuses with blanks between them. Empty means all.
--   ARGV[6] function    The filter of this name, or empty.
--   ARGV[7] prefix      The filter `id_prefix`, or empty.
--   ARGV[8] from        The filter of this name, or empty.
--   ARGV[9] until       The filter of this name, or empty.
--   ARGV[10] scheduled  The filter of this name, or empty.
--   ARGV[11] error      The filter of this name, or empty.
--   ARGV[12] text       The filter of this name, or empty.
--   ARGV[13] needed     It is ignored.
-- Reply: <now_us> <cursor> <scanned> [<id> <record> <task> <due> <outcome> <after>]...
--   scanned  How many tasks the call has looked at.
--   id       The id of a task.
--   record   A task's state record. It is empty if the task has none, because it has no rules and
--            is still as it was queued.
--   task     The task's payload: the function, a blank, and a JSON object.
--   due      When a task without a record is due, in ms since the epoch.
--   outcome  How the last run ended, as JSON. It may be empty.
--   after    The cursor with which a search goes on after this task.
-- Refuses: INVALID
-- end generated: call
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local candidates = require 'finding.candidates'
local filter = require 'finding.filter'
local names = require 'public.names'

local NAMES = {'function', 'id_prefix', 'from', 'until', 'scheduled', 'error', 'text'}
local OF_ACTIONS = {WAITING = true, RECORDS = true, OLDEST = true}

return function(KEYS, ARGV)
    local now, now_us = protocol.enter(ARGV, KEYS[1])
    local words, statuses = {}, {}
    for word in string.gmatch(string.match(ARGV[5], '^[^/]*'), '%u+') do
        if OF_ACTIONS[word] then
            return redis.error_reply('INVALID this program is too old to change many tasks: upgrade it')
        end
        statuses[#statuses + 1] = names.STATUSES[word] and word or nil
    end
    if statuses[1] then
        words = {'status', table.concat(statuses, ',')}
    end
    for i, name in ipairs(NAMES) do
        if ARGV[5 + i] ~= '' then
            words[#words + 1], words[#words + 2] = name, ARGV[5 + i]
        end
    end
    local f, fault = filter.read(words, {}, now)
    if not f then
        return filter.refusal(fault)
    end
    f.errors, f.failing = true, string.find(ARGV[5], 'FAILING', 1, true)
    local rows, cursor, scanned = candidates.page(KEYS[1], f, now, ARGV[4], tonumber(ARGV[3]))
    local reply = {num(now_us), cursor, num(scanned)}
    for _, row in ipairs(rows) do
        local all, n = candidates.words({now_us = now_us, part = row.after}, row), #reply
        for i = 2, #all do
            reply[n + i - 1] = all[i]
        end
    end
    return reply
end
