-- Goes through the tasks of one part that may fit a filter (finding/filter.lua), page by page.
--
-- A cursor names the last task that a page has seen, by that task's score and id. So a walk skips
-- nothing when other tasks come or go between two calls. But a task that itself moves may come
-- twice, or be missed. Only tasks with a record move, and HSCAN finds every record that exists
-- throughout the scan. So whoever must not miss a task takes the passes of candidates.passes().
--
-- A *row* is a task that fits, or is doubtful. It has the id, the record (false if there is none),
-- the task, the outcome, the score in its set, and the cursor `after` it.
local bounds = require 'base.bounds'
local keys = require 'base.keys'
local numbers = require 'base.numbers'
local DAY = require('base.numbers').DAY
local num = require('base.numbers').num
local ranges = require 'base.ranges'
local reads = require 'base.reads'
local ENDED = require('base.records').ENDED
local failures = require 'task.failures'
local outcomes = require 'task.outcomes'
local retention = require 'task.retention'
local walk = require 'task.walk'
local tags = require 'features.observing.tags'
local filter = require 'finding.filter'
local shortcuts = require 'finding.shortcuts'

local find, format, gmatch, match, sub = string.find, string.format, string.gmatch, string.match, string.sub

local PROBES = 100 -- how many sets a call looks into

-- A cursor may point into the middle of a page of a scan, and the next call must read the same page
-- again. So every scan asks for the same number of entries.
local SCAN_STEP = 100 -- entries

-- The kinds of sets, in the order in which they are searched. A row has the name of the set and the
-- statuses of its tasks. If there is one such set for each worker, level or line (task/walk.lua), a
-- third value says which of the three. Two sets hold all tasks that wait for one limit
-- (features/limits/limits.lua). They stand in for all lines if the filter names a limit with its
-- key, so the search need not go through the lines of a million other keys.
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
    {keys.NAMING_OF, 'QUEUED', of_limit = true},
    {keys.LINE_OF, 'QUEUED', of_limit = true},
    {keys.FINISHED, 'COMPLETED FAILED TIMEOUT STOPPED EXPIRED'},
}

-- For the values of the filter waits_for, the sets that hold such tasks.
local WAITS_IN = {
    limit = {[keys.LINE_OF] = true, [keys.NAMING_OF] = true},
    parent = {[keys.WAITING] = true, [keys.HELD] = true},
    breaker = {[keys.QUEUED_OF] = true}, ['function'] = {[keys.QUEUED_OF] = true},
    worker = {[keys.QUEUED_OF] = true, [keys.SUSPECTS] = true, [keys.QUEUED] = true,
              [keys.BROADCAST] = true},
}

-- A cursor is "KIND,WORD,AT,ID". KIND is an index into KINDS, RECORDED for the scan of all
-- records, or TAGGED for the index of tags. WORD is the worker, level or line, or `any` for the tasks
-- with the tag ANY. AT is a score, or the cursor of a scan.
local CURSOR = '^(%d+),([^,]*),([^,]*),([^,]*)$'
local FIRST_QUEUED, NAMING, FINISHED, RECORDED, TAGGED = 4, 11, 13, 14, 15

local candidates = {}

-- ---- Looking at a list of ids --------------------------------------------------------------

-- In the functions below, `call` holds the filter `f` and the rows. call.left is how many more tasks
-- to look at, and call.bytes is how many bytes have been read. `s` is the set that is being
-- searched. s.head is "KIND,WORD,", the beginning of every cursor into that set.

-- Returns the outcome of the task's last run if that outcome may hold an error, and otherwise ''.
-- Outcomes are costly to read. So this reads them only for a filter that needs them, or with the
-- option `errors` for the tasks that a list shows with their error.
local function read_outcome(base, f, id, record)
    local is_needed = f.is_doubtful or f.errors and record
        and (f.kind or f.failing or failures.counts_text(record))
    if not is_needed or not filter.may_have_error(record) then
        return ''
    end
    local status = match(record, '^%u+')
    local outcome = ENDED[status] and redis.call('HGET', base .. keys.RUN, id)
    if outcome or ENDED[status] and status ~= 'EXPIRED' then
        return outcome or ''
    end
    -- Other branches of a workflow may have run since a step has failed.
    local n, last_run = 0
    repeat
        n, last_run = n + 1, redis.call('LINDEX', base .. keys.RUN_OF .. id, n)
    until not (last_run and find(last_run, '^CONTINUED') and find(record, ' retryat=', 1, true))
    return last_run and match(last_run, '^%u+ %d+ %S+ %d+ %d+ (.*)$') or ''
end

-- Returns the row of a task whose record fits, if its payload and outcome may fit, too.
local function row_of(call, id, record, task, score)
    call.bytes = call.bytes + #(task or '')
    if not filter.fits_payload(call.f, record, task) then
        return nil
    end
    local row = {id = id, record = record, task = task, score = score, after = '',
                 outcome = read_outcome(call.base, call.f, id, record)}
    call.bytes = call.bytes + #row.outcome
    if call.f.failing then -- The caller groups tasks by their errors, and shows no traceback.
        row.outcome = outcomes.brief(row.outcome)
    end
    return (not call.f.is_doubtful or filter.may_fit_texts(call.f, row)) and row or nil
end

-- Returns the ids whose records fit, their records, and the index of each in `ids`.
local function sift(call, s, ids, scores, texts)
    local f, fitting, states, indexes = call.f, {}, {}, {}
    for i, record in ipairs(texts or reads.fetch(call.base .. keys.STATE, ids)) do
        -- A task that has got its slots may still be named at a limit, but stands in another set.
        if not (record and (call.pass == 'fresh' or s.kind == NAMING and find(record, ' slot=', 1, true)))
            and filter.fits_record(f, ids[i], record, scores[i], call.now) then
            local n = #fitting + 1
            fitting[n], states[n], indexes[n] = ids[i], record, i
        end
    end
    return fitting, states, indexes
end

-- Looks at the tasks in order, until the call has read too many bytes. Returns how many of `ids`
-- are done. Pass the `scores` of a sorted set, or else the cursor `at` of the scan that found them.
-- Pass their records as `texts` if you have them.
local function look_at_tasks(call, s, ids, scores, at, texts)
    local fitting, states, indexes = sift(call, s, ids, scores, texts)
    local key, n = call.base .. keys.TASK, #fitting
    if call.has_large and n > 0 then
        n = reads.fitting(key, fitting, 1, bounds.ROOM)
    end
    for i = n + 1, #fitting do
        fitting[i] = nil
    end
    for i, task in ipairs(reads.fetch(key, fitting)) do
        local k = indexes[i]
        local row = row_of(call, fitting[i], states[i], task, scores[k] or '0')
        if row then
            row.after = format('%s%s,%s', s.head, at or scores[k], row.id)
            call.rows[#call.rows + 1] = row
        end
        if call.bytes > bounds.ROOM then
            return k
        end
    end
    return indexes[n + 1] and indexes[n + 1] - 1 or #ids
end

-- ---- Going through the sets ----------------------------------------------------------------

-- Returns true if the scores of the set are the times at which its tasks are due.
local function is_by_due_time(s)
    return s.kind >= FIRST_QUEUED and s.kind < FINISHED and s.kind ~= NAMING
end

-- Returns how many ended tasks come up to and including the position with that score and id.
local function ended_rank(s, score, id)
    if not s.members then
        return redis.call('ZCARD', s.key) - ranges.rank_of(s.key, score, id)
    end
    score = tonumber(score)
    for i, member in ipairs(s.members) do
        if member.score < score or member.score == score and ranges.is_before(member.id, id) then
            return i - 1
        end
    end
    return #s.members
end

-- Returns n members of the set from that rank on, each followed by its score.
local function read_range(s, rank, n)
    if not s.members then
        return redis.call(s.kind == FINISHED and 'ZREVRANGE' or 'ZRANGE', s.key, num(rank), num(rank + n - 1), 'WITHSCORES')
    end
    local found = {}
    for i = rank + 1, math.min(rank + n, #s.members) do
        found[#found + 1], found[#found + 2] = s.members[i].id, s.members[i].text
    end
    return found
end

-- Returns the rank at which the search of a sorted set goes on. The cursor says that the last task
-- seen has the score `at` and the id `id`. `at` is '' if the search of this set only begins. Ended
-- tasks come in reverse order.
local function first_rank(f, s, at, id)
    if s.kind == FINISHED then
        return at ~= '' and ended_rank(s, s.is_index and format('%.17g', at - DAY) or at, id) or 0
    elseif at ~= '' then
        local rank, is_there = ranges.rank_of(s.key, at, id)
        return rank + (is_there and 1 or 0)
    end
    return f.from and is_by_due_time(s) and redis.call('ZCOUNT', s.key, '-inf', '(' .. num(f.from)) or 0
end

-- Returns a true value if the task with this score and those after it are outside the filter's range
-- of times. The score of an ended task says by when it has ended, but only within each range of
-- scores (task/retention.lua). So for these, the result is the score at which the next range begins.
local function is_past_times(f, s, score)
    if s.kind ~= FINISHED then
        return f['until'] and is_by_due_time(s) and math.floor(score) > f['until']
    end
    if s.is_index then
        return f.from and score < f.from
    end
    return f.from and score >= tonumber(retention.HELD_BORDER) and retention.usual(score) < f.from
        and (score >= tonumber(retention.BORDER) and retention.BORDER or retention.HELD_BORDER)
end

-- Returns up to n ids of a sorted set, their scores, and the cursor after them or nil at its end.
local function entries(f, s, at, id, n)
    local found = read_range(s, first_rank(f, s, at, id), n)
    local ids, scores = {}, {}
    for i = 1, #found, 2 do
        local past = (f.from or f['until']) and is_past_times(f, s, tonumber(found[i + 1]))
        if past then
            return ids, scores, past ~= true and redis.call('ZCOUNT', s.key, '-inf', format('(%s', past)) > 0
                and format('%s%s,', s.head, past) or nil
        end
        ids[#ids + 1], scores[#scores + 1] = found[i], s.is_index and num(found[i + 1] + DAY) or found[i + 1]
    end
    return ids, scores, #ids == n and format('%s%s,%s', s.head, scores[n], ids[n]) or nil
end

-- Searches a sorted set. Returns the next cursor, or nil if the set is done.
local function search_sorted_set(call, s, at, id)
    local ids, scores, cursor = entries(call.f, s, at, id, call.left)
    local n = look_at_tasks(call, s, ids, scores)
    call.left = call.left - n
    return n < #ids and format('%s%s,%s', s.head, scores[n], ids[n]) or cursor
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
        return format('%s%s,%s', s.head, at, ids[n])
    elseif next_at ~= '0' then
        return format('%s%s,', s.head, next_at)
    end
end

-- Searches all records with HSCAN, and returns the next cursor. A call may stop within a page of
-- HSCAN. Then AT in the cursor is where the page begins, WORD is where it ends, and ID is the last
-- id that is done. If Redis has resized the hash before the next call, the page ends elsewhere and
-- has other records. Then the whole page is searched again.
local function search_records(call, step_end, at, last_id)
    local found = redis.call('HSCAN', call.base .. keys.STATE, at, 'COUNT', num(SCAN_STEP))
    local next_at, fields, ids, text_of, texts = found[1], found[2], {}, {}, {}
    for i = 1, #fields, 2 do
        if (next_at ~= step_end or last_id < fields[i])
            and filter.fits_record(call.f, fields[i], fields[i + 1], 0, call.now) then
            ids[#ids + 1], text_of[fields[i]] = fields[i], fields[i + 1]
        end
    end
    table.sort(ids)
    for i, id in ipairs(ids) do
        texts[i] = text_of[id]
    end
    local s = {kind = RECORDED, head = format('%d,%s,', RECORDED, next_at)}
    local n = look_at_tasks(call, s, ids, {}, at, texts)
    call.left = call.left - (#fields / 2 - #ids) - n
    if n < #ids then
        return format('%s%s,%s', s.head, at, ids[n])
    end
    return next_at == '0' and '' or format('%d,,%s,', RECORDED, next_at)
end

-- Searches one page of the index of tags, and returns the next cursor.
local function search_tagged(call, word, last)
    local ids, has_more = shortcuts.tagged(call.base, word == 'any' and tags.ANY or call.f.indexed or '', last, call.left)
    local texts, scores = reads.fetch(call.base .. keys.STATE, ids), {}
    for i, id in ipairs(ids) do
        scores[i] = not texts[i] and redis.call('ZSCORE', call.base .. keys.QUEUED, id) or '0'
    end
    local s = {kind = TAGGED, head = format('%d,%s,', TAGGED, word)}
    local n = look_at_tasks(call, s, ids, scores, '', texts)
    call.left = call.left - n
    if n < #ids or has_more then
        return format('%s,%s', s.head, ids[n])
    elseif word == 'any' or not call.f.tag then
        return ''
    end
    return call.left > 0 and search_tagged(call, 'any', '') or format('%d,any,,', TAGGED)
end

-- Returns the sorted set in which a search finds the ended tasks. The index of failed tasks has the
-- times of their ends. Cursors add a day to these, as the usual scores of keys.FINISHED do. So a cursor
-- holds in both sets, and parts that use different ones can be merged. For a rare tag, `members` stands in
-- for the set. The filter keeps them in `sorted`, because a merge asks several times in one call.
local function ended_set(base, f, is_index)
    is_index = is_index or shortcuts.by_failures(base, f)
    local key = base .. (is_index and keys.FAILED or keys.FINISHED)
    f.sorted = f.sorted or f.merges and shortcuts.sorted_by_tag(base, f, key)
    return {kind = FINISHED, key = key, is_index = is_index, members = f.sorted, head = format('%d,,', FINISHED)}
end

-- Returns true if the sets of that row of KINDS may hold tasks that fit.
local function is_wanted(call, row)
    local f, sets = call.f, WAITS_IN[call.f.waits_for or '']
    if f.waits_for == 'function' and redis.call('EXISTS', call.base .. keys.LACKING) == 1 then
        sets = nil -- A workflow that lacks the function of an undo waits in any queue.
    end
    if sets and not sets[row[1]] or call.pass == 'fresh' and row[1] ~= keys.QUEUED then
        return false
    end
    for status in gmatch(row[2], '%u+') do
        if not f.status or f.status[status] then
            return true
        end
    end
    return false
end

-- Returns the plan (task/walk.lua) of the sets that remain to be searched.
local function plan_sets(call, first_kind)
    local f, plan = call.f, {base = call.base, n = 0}
    local limit = find(f.limit_key or '', '/', 1, true) and f.limit_key
    if f.retries then
        walk.add_sets(plan, keys.RETRIES)
        plan[1].kind = FIRST_QUEUED
        return plan
    end
    for kind, row in ipairs(KINDS) do
        if kind >= first_kind and is_wanted(call, row) and (limit and row[3] ~= 'line' or not (limit or row.of_limit)) then
            walk.add_sets(plan, row.of_limit and format('%s%s', row[1], limit) or row[1], row[3])
            plan[#plan].kind = kind
        end
    end
    return plan
end

-- Searches the sets from the cursor on, and returns the next cursor.
local function search_sets(call, first_kind, word, at, id)
    local plan = plan_sets(call, first_kind)
    -- If the set that the cursor names is gone, begin at the start of the next one.
    local first, is_there = 1, false
    if plan[1] and plan[1].kind == first_kind then
        first, is_there = walk.set_number(plan, plan[1], word)
    end
    for number = first, plan.n do
        local name, row = walk.set_name(plan, number)
        local s = row.kind == FINISHED and ended_set(call.base, call.f, call.pass == 'failed')
            or {kind = row.kind, key = call.base .. name, head = format('%d,%s,', row.kind, sub(name, #row.name + 1))}
        if call.left <= 0 or number - first == PROBES or call.bytes > bounds.ROOM then
            return format('%s,', s.head)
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

-- ---- What others call ----------------------------------------------------------------------

-- Returns a true value if a user's text has the form of a cursor.
function candidates.is_cursor(text)
    local _, _, at = match(text, CURSOR)
    return text == '' or at and (at == '' or find(at, '^%d[%d.e+-]*$') and tonumber(at))
end

-- Looks at about `count` tasks from the cursor on. Returns their rows, the next cursor, how many
-- tasks it has looked at, and the bytes that it has read. Both cursors are '' at their end of the
-- walk. Without a `pass`, the order is that of a list.
function candidates.page(base, f, now, cursor, count, pass)
    local call = {base = base, f = f, now = now, pass = pass, rows = {}, left = count, bytes = 0,
                  has_large = reads.has_large(base)}
    local kind, word, at, id = match(cursor, CURSOR)
    local is_tagged = pass == 'tagged' or tonumber(kind or 0) == TAGGED
        or not pass and cursor == '' and (f.tag or f.waits_for ~= 'limit') -- Lines give a better order.
        and shortcuts.by_tag(base, f)
    local after = is_tagged and search_tagged(call, word or '', id or '')
        or pass == 'records' and search_records(call, word, at or '0', id)
        or search_sets(call, tonumber(kind or '0'), word, at, id)
    return call.rows, after, count - call.left, call.bytes
end

-- Returns the passes that together miss no task that fits all the time. A task may come twice.
function candidates.passes(base, f)
    if shortcuts.by_tag(base, f) then
        return {'tagged'}
    elseif f.status and not (f.status.QUEUED or f.status.ASSIGNED or f.status.RUNNING)
        and shortcuts.by_failures(base, f) then
        return {'failed'} -- A task keeps its place in that index for as long as it has failed.
    end
    local may_be_fresh = (not f.status or f.status.QUEUED) and not (f.scheduled or f.limit_key or f.error)
    return may_be_fresh and {'fresh', 'records'} or {'records'}
end

-- Returns the row of the task with this id or nil, and whether there is such a task.
function candidates.one(base, f, now, id)
    local task = redis.call('HGET', base .. keys.TASK, id)
    if not task or task == '-' then
        return nil, false
    end
    local record = redis.call('HGET', base .. keys.STATE, id)
    local score = not record and redis.call('ZSCORE', base .. keys.QUEUED, id) or '0'
    return filter.fits_record(f, id, record, score, now)
        and row_of({base = base, f = f, bytes = 0}, id, record, task, score) or nil, true
end

-- Returns a row as clients decode it: the time, the id, the record, the task, its due time, the
-- outcome and the part. `p` has the time and the part of the call.
function candidates.words(p, row)
    return {num(p.now_us), row.id, row.record or '', row.task, row.record and '0' or numbers.whole(row.score),
            row.outcome, p.part}
end

-- ---- The ended tasks, for finding/merge.lua ------------------------------------------------

-- Returns the cursor after this position among the ended tasks. The score '' is before all of them.
function candidates.ended_cursor(score, id)
    return format('%d,,%s,%s', FINISHED, score, id)
end

-- Returns the score and the id of such a cursor, or nil if it is another one.
function candidates.ended_position(cursor)
    local kind, _, at, id = match(cursor, CURSOR)
    if tonumber(kind or 0) == FINISHED then
        return at, id
    end
end

-- Returns how many ended tasks come before such a cursor.
function candidates.ended_before(base, f, cursor)
    return first_rank(f, ended_set(base, f), candidates.ended_position(cursor))
end

-- Looks ahead from such a cursor. Returns the score of the next ended task or nil, and the cursor
-- after up to n of them. That cursor is nil if no more follow.
function candidates.ended_ahead(base, f, cursor, n)
    local at, id = candidates.ended_position(cursor)
    local _, scores, after = entries(f, ended_set(base, f), at, id, n)
    return scores[1] or after and candidates.ended_position(after), after
end

return candidates
