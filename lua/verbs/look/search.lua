-- search: returns a page of the tasks of a group that fit a filter, in the order of the verb list.
--
-- The cursor names the last task that the search has seen, by that task's score and id. So the
-- search skips nothing when other tasks come or go between two calls. But a task that itself moves
-- may come twice, or be missed. A caller that must not miss any task searches again with the word
-- RECORDS in its filter, which scans all records with HSCAN. That is enough, because only tasks
-- with a record move, and HSCAN finds every record that exists throughout the scan.
--
-- The verb looks for the filter's texts in the stored bytes, which may be escaped or encrypted. So
-- it leaves a task out only if the task certainly does not fit. The caller decodes the tasks in the
-- reply, and checks them again.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: no-writes
-- Arguments: <count> <cursor> <states> <function> <prefix> <from> <until> <scheduled> <error>
--            <text> [<needed>]...
--   ARGV[3] count       How many tasks the call looks at.
--   ARGV[4] cursor      Where to go on. It is empty in the first call, and in the last reply.
--   ARGV[5] states      Statuses with blanks between them. Empty means all. These words may stand
--                       among them:
--                       - WAITING takes only those QUEUED tasks that wait for parents or for a
--                         limit.
--                       - `+KIND`, such as `+due`, takes only the tasks of the kinds that are
--                         named. Pass QUEUED as the only status.
--                       - FAILING leaves out the tasks that have not ended and have had no
--                         failure since their last success.
--                       - BRIEF returns outcomes only if the filter searches for a string.
--                       - OLDEST returns finished tasks in the order in which they will be
--                         deleted.
--                       - WORKFLOWS takes only the tasks that have stored a step.
--                       - RECORDS searches all tasks that have a record, in no order.
--                       - RETRIES searches only the QUEUED tasks whose last run has failed, in
--                         the order of their due times.
--                       - `KEY=NUMBER` lets a task whose record has that field skip all filters
--                         except `function`, `prefix` and `needed`.
--                       - LIMIT, PARENT, SIGNAL, BREAKER, FUNCTION and WORKER leave out tasks
--                         that certainly wait for something else.
--                       - `/NAME/KEY`, as the last word, searches only the tasks that wait for
--                         this limit.
--   ARGV[6] function    Only tasks of this function. Empty means all.
--   ARGV[7] prefix      Only tasks whose id begins with this string.
--   ARGV[8] from        The earliest time in ms since the epoch, or empty. The time of a waiting
--                       task is when it is due, and that of another task is when it last began or
--                       ended.
--   ARGV[9] until       The latest time, in the same form.
--   ARGV[10] scheduled  With 1, only tasks that have a cronline or repeat.
--   ARGV[11] error      A string that the error must contain, in lower case.
--   ARGV[12] text       A string that any field of the task must contain, in lower case.
--   ARGV[13] needed     A string that the payload must contain, in lower case.
-- Reply: <now_us> <cursor> <scanned> [<id> <record> <task> <due> <outcome> <after>]...
--   scanned  How many tasks the call has looked at.
--   id       The id of a task.
--   record   A task's state record. It is empty if the task has none, because it has no rules and
--            is still as it was queued.
--   task     The task's payload: the function, a blank, and a JSON object.
--   due      When a task without a record is due, in ms since the epoch.
--   outcome  How the last run ended, as JSON. It may be empty.
--   after    The cursor with which a search goes on after this task.
-- end generated: call
local bounds = require 'base.bounds'
local keys = require 'base.keys'
local numbers = require 'base.numbers'
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local protocol = require 'base.protocol'
local ranges = require 'base.ranges'
local reads = require 'base.reads'
local ENDED = require('base.records').ENDED
local kind_of = require('task.kind').of
local retention = require 'task.retention'
local walk = require 'task.walk'

local find, format, gmatch, lower = string.find, string.format, string.gmatch, string.lower
local match, sub = string.match, string.sub

local PROBES = 100 -- how many sets a call looks into
local TEXT_MAX = 65536 -- A text of more bytes is not searched, and counts as fitting.

-- A cursor may point into the middle of a page of a scan, and the next call must read the same page
-- again. So every scan asks for the same number of entries.
local SCAN_STEP = 100 -- entries

-- The kinds of sets, in the order in which they are searched. A row has the name of the set and the
-- statuses of its tasks. If there is one such set for each worker, level or line (task/walk.lua), a
-- third value says which of the three.
local KINDS = {
    {keys.RUNNING_OF, 'RUNNING', 'worker'},
    {keys.CASTING, 'RUNNING'},
    {keys.ASSIGNED_OF, 'ASSIGNED', 'worker'},
    {keys.QUEUED_OF, 'QUEUED', 'level'},
    {keys.SUSPECTS, 'QUEUED'},
    {keys.QUEUED, 'QUEUED'},
    {keys.WAITING, 'QUEUED'},
    {keys.BROADCAST, 'QUEUED'},
    {keys.HELD, 'QUEUED'},
    {keys.LINE_OF, 'QUEUED', 'line'},
    {keys.FINISHED, 'COMPLETED FAILED TIMEOUT STOPPED EXPIRED'},
}

-- The words by which a filter says what its tasks wait for, each with the sets that hold such tasks.
local WAITS_IN = {
    LIMIT = {[keys.LINE_OF] = true}, PARENT = {[keys.WAITING] = true, [keys.HELD] = true},
    BREAKER = {[keys.QUEUED_OF] = true}, FUNCTION = {[keys.QUEUED_OF] = true},
    WORKER = {[keys.QUEUED_OF] = true, [keys.SUSPECTS] = true, [keys.QUEUED] = true,
              [keys.BROADCAST] = true},
}

-- The field that the record of such a task has, for the words that need one.
local WAITS_WITH = {SIGNAL = ' awaits=2', BREAKER = ' parked=2', FUNCTION = ' parked=1'}

-- A cursor is "KIND,WORD,AT,ID". KIND is an index into KINDS, or RECORDED for the scan of all
-- records. WORD is the worker, level or line. AT is a score, or the cursor of a scan.
local FIRST_QUEUED, FINISHED, RECORDED = 4, 11, 12

-- ---- Which tasks fit -----------------------------------------------------------------------

-- A call may go through thousands of records, so the filters read them without decoding them.

local function read_filter(argv, now)
    local words = {} -- the statuses, and the other words in capitals
    local limit, waits_in, waits_with = match(argv[5], ' /(%S+)$'), nil, nil
    for word in gmatch(match(argv[5], '^[^/]*'), '%u+') do
        words[word] = true
        waits_in, waits_with = waits_in or WAITS_IN[word], waits_with or WAITS_WITH[word]
    end
    local task_kinds
    for name in gmatch(match(argv[5], '^[^/]*'), '%+(%l+)') do
        task_kinds = task_kinds or {}
        task_kinds[name] = true
    end
    local in_payload = {}
    for i = 13, #argv do
        in_payload[i - 12] = argv[i]
    end
    return {
        words = words, any_status = argv[5] == '', task_kinds = task_kinds, now = now,
        limit = limit, waits_in = waits_in, waits_with = waits_with,
        -- The client may look for tasks that it has changed itself, by a field such as "
        -- doomed=1795476318834". `mark` is that text. A task whose record contains it has to fit
        -- only id_prefix, fn and in_payload, and skips the other filters.
        mark = match(argv[5], ' %l+=%d+'),
        fn = argv[6], id_prefix = argv[7],
        from = tonumber(argv[8] or nil), till = tonumber(argv[9] or nil),
        only_schedules = argv[10] == '1',
        in_error = argv[11], in_any = argv[12], in_payload = in_payload,
    }
end

-- Returns false only if the stored `bytes` certainly do not contain `text`, which must be in lower
-- case. `json_at` is the position at which the JSON begins in `bytes`, if not at the start.
local function may_contain(bytes, text, json_at)
    return #bytes > TEXT_MAX or find(bytes, '\\', 1, true) or payloads.seal_of(bytes, json_at)
        or find(lower(bytes), text, 1, true)
end

local function payload_may_contain(task, text)
    return may_contain(task, text, #payloads.function_of(task) + 2)
end

local function fits_payload(filter, task)
    if not task or task == '-' or filter.fn ~= '' and payloads.function_of(task) ~= filter.fn then
        return false
    end
    for _, text in ipairs(filter.in_payload) do
        if not payload_may_contain(task, text) then
            return false
        end
    end
    return true
end

-- The filter compares the time when a QUEUED or ASSIGNED task is due, when a RUNNING task began,
-- or when an ended task ended.
local function fits_time(filter, record, status, score)
    local from, till = filter.from, filter.till
    if not from and not till then
        return true
    end
    local time = tonumber(numbers.whole(score))
    if record then
        local due, start, stop = match(record, '^%u+ %d+ %S+ %S+ (%d+) (%d+) (%d+)')
        time = tonumber((status == 'QUEUED' or status == 'ASSIGNED') and due
                        or status == 'RUNNING' and start or stop or 0)
    end
    return (not from or time >= from) and (not till or time <= till)
end

-- Returns true if the task has a cronline or repeats.
local function is_schedule(record)
    return record and (find(record, ' cron=1', 1, true)
        or (match(record, ' repeats=(%d+)') or '1') ~= '1')
end

-- Returns true if the task has ended without completing, or if its last run has failed.
local function may_have_error(record, status)
    return record and status ~= 'COMPLETED' and (ENDED[status] or find(record, ' failed=', 1, true))
end

local function is_marked(filter, record)
    return filter.mark and record and find(record .. ' ', filter.mark .. ' ', 1, true)
end

-- Applies the filters that need only the record. This saves reading the payloads of other tasks.
local function fits_record(filter, record, score)
    local status = record and match(record, '^%u+') or 'QUEUED'
    if is_marked(filter, record) then
        return true
    elseif filter.words.WAITING and record and find(record, ' disabled=', 1, true)
        and not find(record, ' wait=', 1, true) then
        return false -- A disabled task counts as waiting only if it has open parents.
    end
    return (filter.any_status or filter.words[status]) and fits_time(filter, record, status, score)
        and (not filter.waits_with or record and find(record, filter.waits_with, 1, true))
        and (not filter.task_kinds or filter.task_kinds[kind_of(record, score, filter.now)])
        and (not filter.words.FAILING or may_have_error(record, status))
        and (not filter.words.WORKFLOWS or record and find(record, ' steps=', 1, true))
        and (not filter.only_schedules or is_schedule(record))
        and (filter.in_error == '' or may_have_error(record, status))
end

local function fits_texts(filter, id, record, task, outcome)
    local in_error, in_any = filter.in_error, filter.in_any
    if is_marked(filter, record) then
        return true
    elseif in_error ~= '' and (outcome == '' or not may_contain(outcome, in_error)) then
        return false
    end
    return in_any == '' or payload_may_contain(task, in_any)
        or outcome ~= '' and may_contain(outcome, in_any)
        or find(lower(id), in_any, 1, true)
        or record and find(record, ' unique=', 1, true) and may_contain(record, in_any)
        or record and find(record, ' unique=\127', 1, true) -- Only the client decodes the key.
end

-- Returns the outcome of the task's last run if that outcome may hold an error, and otherwise ''.
-- Outcomes are costly to read. So if the filter searches for no text in them, this reads only
-- those of FAILED and TIMEOUT tasks, and those of tasks that are chosen by their kind or by
-- FAILING, for the client to show. With the word BRIEF in the filter, it skips even those.
local function read_outcome(base, filter, id, record)
    local status = record and match(record, '^%u+')
    local is_needed = filter.in_error ~= '' or filter.in_any ~= ''
        or not filter.words.BRIEF and (status == 'FAILED' or status == 'TIMEOUT'
                                       or filter.task_kinds or filter.words.FAILING)
    if not is_needed or not may_have_error(record, status) then
        return ''
    elseif ENDED[status] then
        return redis.call('HGET', base .. keys.RUN, id) or ''
    end
    -- Other branches of a workflow may have run since a step has failed.
    local n, last_run = 0
    repeat
        n, last_run = n + 1, redis.call('LINDEX', base .. keys.RUN_OF .. id, n)
    until not (last_run and find(last_run, '^CONTINUED') and find(record, ' retryat=', 1, true))
    return last_run and match(last_run, '^%u+ %d+ %S+ %d+ %d+ (.*)$') or ''
end

-- ---- Looking at a list of ids --------------------------------------------------------------

-- In the functions below, `call` holds the filter and the reply. call.left is how many more tasks
-- to look at, and call.bytes is how many bytes have been read. `s` is the set that is being
-- searched. s.head is "KIND,WORD,", the beginning of every cursor into that set.

-- Returns the ids whose prefix and record fit, their records, and the index of each in `ids`.
local function sift(call, ids, scores)
    local prefix, named, index_of_named = call.filter.id_prefix, {}, {}
    for i, id in ipairs(ids) do
        if prefix == '' or sub(id, 1, #prefix) == prefix then
            named[#named + 1], index_of_named[#index_of_named + 1] = id, i
        end
    end
    local fitting, states, indexes = {}, {}, {}
    for i, record in ipairs(reads.fetch(call.base .. keys.STATE, named)) do
        if fits_record(call.filter, record, scores[index_of_named[i]]) then
            local n = #fitting + 1
            fitting[n], states[n], indexes[n] = named[i], record, index_of_named[i]
        end
    end
    return fitting, states, indexes
end

-- Adds a task whose record fits to the reply, if its payload and outcome fit, too.
local function look_at_task(call, s, id, record, task, score, at)
    call.bytes = call.bytes + #(task or '')
    if not fits_payload(call.filter, task) then
        return
    end
    local outcome = read_outcome(call.base, call.filter, id, record)
    call.bytes = call.bytes + #outcome
    if fits_texts(call.filter, id, record, task, outcome) then
        local reply, n = call.reply, #call.reply
        reply[n + 1], reply[n + 2], reply[n + 3] = id, record or '', task
        reply[n + 4] = s.kind >= FIRST_QUEUED and numbers.whole(score) or '0'
        reply[n + 5], reply[n + 6] = outcome, s.head .. at .. ',' .. id
    end
end

-- Looks at the tasks in order, until the call has read too many bytes. Returns how many of `ids`
-- are done. Pass the `scores` of a sorted set, or else the cursor `at` of the scan that found them.
local function look_at_tasks(call, s, ids, scores, at)
    local fitting, states, indexes = sift(call, ids, scores)
    local key, n = call.base .. keys.TASK, #fitting
    if call.has_large and n > 0 then
        n = reads.fitting(key, fitting, 1, bounds.ROOM)
    end
    for i = n + 1, #fitting do
        fitting[i] = nil
    end
    for i, task in ipairs(reads.fetch(key, fitting)) do
        local k = indexes[i]
        look_at_task(call, s, fitting[i], states[i], task, scores[k], at or scores[k])
        if call.bytes > bounds.ROOM then
            return k
        end
    end
    return indexes[n + 1] and indexes[n + 1] - 1 or #ids
end

-- ---- Going through the sets ----------------------------------------------------------------

-- Returns true if the scores of the set are the times at which its tasks are due.
local function is_by_due_time(s)
    return s.kind >= FIRST_QUEUED and s.kind < FINISHED
end

-- Returns the rank at which the search of a sorted set goes on. The cursor says that the last task
-- seen has the score `at` and the id `id`. `at` is '' if the search of this set only begins.
local function first_rank(filter, s, at, id)
    if s.is_reversed then
        return at ~= '' and redis.call('ZCARD', s.key) - ranges.rank_of(s.key, at, id) or 0
    elseif at ~= '' then
        local rank, is_there = ranges.rank_of(s.key, at, id)
        return rank + (is_there and 1 or 0)
    end
    return filter.from and is_by_due_time(s)
        and redis.call('ZCOUNT', s.key, '-inf', '(' .. num(filter.from)) or 0
end

-- Returns true if neither the task with this score nor any task after it in the search can fit the
-- filter's range of times. The score of an ended task is the time until which it is kept, so the
-- task has ended before that time. The lowest scores say nothing about it (task/retention.lua).
local function is_past_times(filter, s, score)
    return filter.till and is_by_due_time(s) and score > filter.till
        or filter.from and s.is_reversed and score > 0 and retention.usual(score) < filter.from
end

-- Searches a sorted set. Returns the next cursor, or nil if the set is done.
local function search_sorted_set(call, s, at, id)
    local rank = first_rank(call.filter, s, at, id)
    local found = redis.call(s.is_reversed and 'ZREVRANGE' or 'ZRANGE', s.key,
                             num(rank), num(rank + call.left - 1), 'WITHSCORES')
    local ids, scores, is_all, has_skipped = {}, {}, #found < 2 * call.left, false
    for i = 1, #found, 2 do
        if is_past_times(call.filter, s, tonumber(numbers.whole(found[i + 1]))) then
            is_all, has_skipped = true, s.is_reversed
            break
        end
        ids[#ids + 1], scores[#scores + 1] = found[i], found[i + 1]
    end
    local n = look_at_tasks(call, s, ids, scores)
    call.left = call.left - n
    if n < #ids or not is_all then
        return s.head .. scores[n] .. ',' .. ids[n]
    elseif has_skipped
        and redis.call('ZCOUNT', s.key, '-inf', '(' .. retention.HELD_BORDER) > 0 then
        return s.head .. retention.HELD_BORDER .. ',' -- Go on with those lowest scores.
    end
end

-- Searches one page of a worker's set, which has no scores, in the order of the ids. Returns the
-- next cursor, or nil if the set is done.
local function search_plain_set(call, s, at, last_id)
    at = at ~= '' and at or '0'
    local found, next_at = ranges.some_of(s.key, at, SCAN_STEP)
    local ids = {}
    table.sort(found)
    for _, id in ipairs(found) do
        if last_id == '' or last_id < id then
            ids[#ids + 1] = id
        end
    end
    local n = look_at_tasks(call, s, ids, {}, at)
    call.left = call.left - n
    if n < #ids then
        return s.head .. at .. ',' .. ids[n]
    elseif next_at ~= '0' then
        return s.head .. next_at .. ','
    end
end

-- Searches all records with HSCAN, and returns the next cursor. A call may stop within a page of
-- HSCAN. Then AT in the cursor is where the page begins, WORD is where it ends, and ID is the last
-- id that is done. If Redis has resized the hash before the next call, the page ends elsewhere and
-- has other records. Then the whole page is searched again.
local function search_records(call, step_end, at, last_id)
    while call.left > 0 and call.bytes <= bounds.ROOM do
        local found = redis.call('HSCAN', call.base .. keys.STATE, at, 'COUNT', num(SCAN_STEP))
        local next_at, entries, ids = found[1], found[2], {}
        for i = 1, #entries, 2 do
            if (next_at ~= step_end or last_id < entries[i])
                and fits_record(call.filter, entries[i + 1]) then
                ids[#ids + 1] = entries[i]
            end
        end
        table.sort(ids)
        local s = {kind = RECORDED, head = format('%d,%s,', RECORDED, next_at)}
        local n = look_at_tasks(call, s, {unpack(ids, 1, math.min(#ids, call.left))}, {}, at)
        -- Scanning four records costs about as much as looking at one task.
        call.left = math.max(call.left - n - math.floor(#entries / 8) - 1, 0)
        if n < #ids then
            return s.head .. at .. ',' .. ids[n]
        elseif next_at == '0' then
            return ''
        end
        step_end, at = '', next_at
    end
    return format('%d,,%s,', RECORDED, at)
end

-- Returns true if the sets of that row of KINDS may hold tasks with a wanted status.
local function is_wanted(filter, row)
    if filter.words.WAITING
        and row[1] ~= keys.WAITING and row[1] ~= keys.HELD and row[1] ~= keys.LINE_OF then
        return false
    elseif filter.waits_in and not filter.waits_in[row[1]] then
        return false
    end
    for status in gmatch(row[2], '%u+') do
        if filter.any_status or filter.words[status] then
            return true
        end
    end
    return false
end

-- Returns the plan (task/walk.lua) of the sets that remain to be searched. Two sets hold all tasks
-- that wait for one limit (features/limits.lua). They stand in for the first two kinds, so the
-- search need not go through the lines of a million other keys.
local function plan_places(call, first_kind)
    local places, limit = {base = call.base, n = 0}, call.filter.limit
    if call.filter.words.RETRIES then
        walk.add_places(places, keys.RETRIES)
        places[1].kind = FIRST_QUEUED
        return places
    end
    local kinds = limit and {{keys.NAMING_OF .. limit}, {keys.LINE_OF .. limit}} or KINDS
    for kind, row in ipairs(kinds) do
        if kind >= first_kind and (limit or is_wanted(call.filter, row)) then
            walk.add_places(places, row[1], row[3])
            places[#places].kind = kind
        end
    end
    return places
end

-- Searches the sets from the cursor on, and returns the next cursor.
local function search_sets(call, first_kind, word, at, id)
    local places = plan_places(call, first_kind)
    -- If the set that the cursor names is gone, begin at the start of the next one.
    local first, is_there = 1, false
    if places[1] and places[1].kind == first_kind then
        first, is_there = walk.place_number(places, places[1], word)
    end
    for number = first, places.n do
        local name, row = walk.place_name(places, number)
        local s = {kind = row.kind, key = call.base .. name,
                   is_reversed = row.kind == FINISHED and not call.filter.words.OLDEST,
                   head = format('%d,%s,', row.kind, sub(name, #row.name + 1))}
        if call.left <= 0 or number - first == PROBES or call.bytes > bounds.ROOM then
            return s.head .. ','
        end
        local search_set = row.of == 'worker' and search_plain_set or search_sorted_set
        local cursor = search_set(call, s, is_there and at or '', is_there and id or '')
        if cursor then
            return cursor
        end
        is_there = false
    end
    return ''
end

return function(KEYS, ARGV)
    local base, count = KEYS[1], tonumber(ARGV[3])
    local now, now_us = protocol.enter(ARGV, base)
    local reply = {num(now_us), '', '0'}
    local call = {base = base, filter = read_filter(ARGV, now), reply = reply, left = count,
                  bytes = 0, has_large = reads.has_large(base)}
    local kind, word, at, id = match(ARGV[4], '^(%d+),([^,]*),([^,]*),([^,]*)$')
    kind = tonumber(kind or '0')
    if call.filter.words.RECORDS then
        reply[2] = search_records(call, word, kind == RECORDED and at or '0', id)
    else
        reply[2] = search_sets(call, kind, word, at, id)
    end
    reply[3] = num(count - call.left)
    return reply
end
