-- schedules: returns a page of the schedules of a group, each with its trouble and its last error.
-- Those that may be in trouble come first (features/schedules/schedules.lua). A schedule that runs
-- between two calls may come twice, and one that fails between them may be missed.
--
-- While the index may lack schedules (features/schedules/old_schedules.lua), the first pages search
-- for them.
-- The index is read last, so that it has what the reaper adds meanwhile. A cursor is one of these:
--   S<cursor of :state> <id>...  the search goes on, after the ids that it has found
--   I                            the index begins
--   <score> <id>                 the index goes on after this entry
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: no-writes
-- Arguments: <cursor> <only_trouble:0|1>
--   ARGV[3] cursor        Where to go on. It is empty in the first call, and after the last page.
--                         While it begins with `S`, the verb searches for schedules that the
--                         index lacks, and pages may be empty. Pass `I` to skip the rest of that
--                         search.
--   ARGV[4] only_trouble  With 1, only the schedules that have a problem.
-- Reply: <now_us> <cursor> [<id> <record> <task> <usual> <outcome> <trouble> <runs> <owner>
--        <move>]...
--   id       The id of a task.
--   record   A task's state record. It is empty if the task has none, because it has no rules and
--            is still as it was queued.
--   task     The task's payload: the function, a blank, and a JSON object.
--   usual    The median duration of the recent successful runs, in ms.
--   outcome  The JSON of the run that explains the problem, or of the last run if that did not
--            succeed. It may be empty.
--   trouble  `failing`, `late`, `overdue`, or an empty string.
--   runs     Up to 20 runs, newest first and with blanks between. Each is `STATUS:MS:RETRIED`,
--            where RETRIED is 1 or 0.
--   owner    The owner of the schedule, or an empty string.
--   move     `arriving` or `leaving` while the schedule waits for a run to end before it moves or
--            is removed. Otherwise it is empty.
-- end generated: call
local bounds = require 'base.bounds'
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local ranges = require 'base.ranges'
local reads = require 'base.reads'
local records = require 'base.records'
local recent = require 'task.recent'
local old_schedules = require 'features.schedules.old_schedules'
local schedules = require 'features.schedules.schedules'

local find, match = string.find, string.match

local PAGE = 25 -- schedules

-- Returns the outcome of the run that explains the schedule's state, or ''. That is its last run
-- if that did not succeed. For a failing schedule, it is the last run that failed.
local function outcome_of(call, id, r, trouble)
    if records.ENDED[r.status] then
        return r.status ~= 'COMPLETED' and redis.call('HGET', call.base .. keys.RUN, id) or ''
    elseif find(r.recent_runs or 'C', '^C') then
        return ''
    end
    for i = 0, recent.MOST - 1 do
        local line = schedules.history_line(call, id, i) or ''
        local status, outcome = match(line, '^(%u+) %d+ %S+ %d+ %d+ (.*)$')
        if not status or status == 'FAILED' or status == 'TIMEOUT'
            or trouble ~= 'failing' and status ~= 'CONTINUED' then
            return outcome or ''
        end
    end
    return ''
end

-- Fills in the recent runs of a schedule that an older version has stored.
local function add_old_runs(call, id, r)
    if records.ENDED[r.status] and r.token ~= '-' and r.start > 0 and r.status ~= 'EXPIRED' then
        recent.note(r, r.status, r.stop)
    end
    schedules.add_history(call, id, r)
end

-- Returns the recent runs as the reply has them.
local function runs_of(r)
    local runs = recent.entries(r.recent_runs)
    for i, entry in ipairs(runs) do
        local status, ms, is_retried = recent.read_entry(entry)
        runs[i] = string.format('%s:%s:%s', status, num(ms), is_retried and '1' or '0')
    end
    return table.concat(runs, ' ')
end

local function add_schedule(call, id)
    local r, task = reads.look_up(call.base, id)
    if not r or not recent.is_schedule(r) then
        return
    end
    local trouble = schedules.trouble_of(r, task, call.now)
    if call.only_trouble and not trouble then
        return
    elseif not r.recent_runs then
        add_old_runs(call, id, r)
    end
    local outcome, usual = outcome_of(call, id, r, trouble), schedules.usual_duration(r)
    call.bytes = call.bytes + #task + #outcome
    local move = r.arrives_from and 'arriving' or r.leaves_for and 'leaving' or ''
    for _, value in ipairs({id, records.encode(r), task, usual and num(usual) or '', outcome,
                            trouble or '', runs_of(r), r.owner or '', move}) do
        call.reply[#call.reply + 1] = value
    end
end

local function is_full(call, n)
    return n == PAGE or call.bytes + call.history_bytes >= bounds.ROOM / 2
end

-- Adds a page of the index, and returns the next cursor.
local function read_index(call, cursor)
    local key, rank = call.base .. keys.SCHEDULES, 0
    local after_score, after_id = match(cursor, '^(%d+) (%S+)$')
    if after_id then
        local before, is_there = ranges.rank_of(key, after_score, after_id)
        rank = before + (is_there and 1 or 0)
    end
    local found = redis.call('ZRANGE', key, num(rank), num(rank + PAGE - 1), 'WITHSCORES')
    for i = 1, #found / 2 do
        local id, score = found[2 * i - 1], tonumber(found[2 * i])
        if call.only_trouble and score >= call.now - schedules.LATE_MS then
            break
        end
        add_schedule(call, id)
        if is_full(call, i) then
            return num(score) .. ' ' .. id
        end
    end
    return ''
end

-- Adds a page of the schedules that the search has found, and returns the next cursor. `ids` has a
-- blank before each id.
local function read_found(call, from, ids)
    local n = 0
    for id, after in string.gmatch(ids, ' (%S+)()') do
        add_schedule(call, id)
        n = n + 1
        if is_full(call, n) and after <= #ids then
            return 'S' .. from .. string.sub(ids, after)
        end
    end
    return from == '0' and 'I' or 'S' .. from
end

-- Searches some records, and returns the next cursor. A small group needs no second call.
local function search(call, from)
    local after, ids, was_short = old_schedules.find_some(call.base, from)
    if after == '0' and not ids[1] then
        return was_short and read_index(call, 'I') or 'I'
    end
    table.insert(ids, 1, 'S' .. after)
    return table.concat(ids, ' ')
end

return function(KEYS, ARGV)
    local base, cursor = KEYS[1], ARGV[3]
    local now, now_us = protocol.enter(ARGV, base)
    local call = {base = base, now = now, only_trouble = ARGV[4] == '1', bytes = 0,
                  history_bytes = 0, reply = {num(now_us), ''}}
    local from, ids = match(cursor, '^S(%d+)(.*)$')
    if cursor == '' then
        from, ids = old_schedules.unsearched(base), ''
    end
    call.reply[2] = not from and read_index(call, cursor)
        or ids == '' and search(call, from) or read_found(call, from, ids)
    return call.reply
end
