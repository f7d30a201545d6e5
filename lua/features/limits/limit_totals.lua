-- Adds up the tasks of all keys of each limit, and finds the keys whose tasks wait most.
-- features/limits/limits.lua explains limits and lines.
--
-- Tasks pay nothing for these totals, because no counter follows them. Instead, a *count* walks
-- through all lines and then through the running tasks. A count of a few hundred lines fits into
-- one call, so a reader makes it on the spot. A larger count takes many steps. The verb sample
-- takes these for the reaper, and readers get the last count that it has finished. Each count
-- starts from nothing, so it does not matter which version has stored the tasks.
--
-- The hash :totals has the finished count in the field `done`, and the next one in `going`.
--
-- A count is a table, always called `c`:
--   at         when it began, in ms
--   cursor     where it goes on: "L" and the last line, or "R" and a worker with a cursor of
--              its set; or "-" if it is finished
--   due, wait  how many tasks in all lines are due, and the longest time that one has been due
--   totals     NAME -> {waiting, due, wait, running} of the tasks that name it with a key. A task
--              that also names the bare NAME is left out, because the sets of NAME have it
--   n_totals   how many entries `totals` has
--   fullest    the limits with the most due tasks, as a list of {limit, line, value}
--   oldest     the limits with the longest wait, in the same form
local keys = require 'base.keys'
local num = require('base.numbers').num
local ranges = require 'base.ranges'
local reads = require 'base.reads'
local walk = require 'task.walk'
local limits = require 'features.limits.limits'
local step_slots = require 'features.limits.step_slots'

local concat, match, max, sub = table.concat, string.match, math.max, string.sub

local BUDGET = 200      -- the work of a reader's count. Each limit of a line costs 1
local STEP_BUDGET = 80  -- the work of one step of the reaper, which takes many steps in a row
local RECORDS_EACH = 4  -- how many running tasks cost 1
local TOP = 20          -- how many entries c.fullest and c.oldest have
local KEPT_MS = 900000  -- how long :totals stays after the last step
local FINISHED = '-'

local limit_totals = {}

limit_totals.NAMES_MAX = 200 -- how many entries c.totals has

local function new_count(now)
    return {at = now, cursor = 'L', due = 0, wait = 0, totals = {}, n_totals = 0,
            fullest = {}, oldest = {}}
end

-- ---- A count as text ---------------------------------------------------------------

-- The first line is "AT DUE WAIT CURSOR". Each further line is "t NAME WAITING DUE WAIT RUNNING"
-- for a total, or "f LIMIT LINE VALUE" or "o LIMIT LINE VALUE" for c.fullest and c.oldest.
local function encode(c)
    local rows = {concat({num(c.at), num(c.due), num(c.wait), c.cursor}, ' ')}
    for name, t in pairs(c.totals) do
        rows[#rows + 1] = concat({'t', name, num(t.waiting), num(t.due), num(t.wait),
                                  num(t.running)}, ' ')
    end
    for kind, top in pairs({f = c.fullest, o = c.oldest}) do
        for _, entry in ipairs(top) do
            rows[#rows + 1] = concat({kind, entry.limit, entry.line, num(entry.value)}, ' ')
        end
    end
    return concat(rows, '\n')
end

local function decode_row(c, row)
    local name, waiting, due, wait, running = match(row, '^t (%S+) (%d+) (%d+) (%d+) (%d+)$')
    if name then
        c.totals[name] = {waiting = tonumber(waiting), due = tonumber(due),
                          wait = tonumber(wait), running = tonumber(running)}
        c.n_totals = c.n_totals + 1
        return c.n_totals <= limit_totals.NAMES_MAX
    end
    local kind, limit, line, value = match(row, '^([fo]) (%S+) (%S+) (%d+)$')
    local top = kind == 'f' and c.fullest or c.oldest
    top[#top + 1] = kind and {limit = limit, line = line, value = tonumber(value)}
    return kind and #top <= TOP
end

-- Returns the count that `text` holds, or nil if the text is anything else.
function limit_totals.decode(text)
    local at, due, wait, cursor, rows = match(text, '^(%d+) (%d+) (%d+) ([^\n]+)(.*)$')
    if not at or not (cursor == FINISHED or match(cursor, '^L%S*$')
                      or match(cursor, '^R%S* %d+$')) then
        return nil
    end
    local c = new_count(tonumber(at))
    c.due, c.wait, c.cursor = tonumber(due), tonumber(wait), cursor
    for row in string.gmatch(rows, '[^\n]+') do
        if not decode_row(c, row) then
            return nil
        end
    end
    return c
end

-- A damaged :totals counts as missing, so that it stops no reader.
local function stored(base, field)
    local text = redis.pcall('HGET', base .. keys.TOTALS, field)
    return type(text) == 'string' and limit_totals.decode(text) or nil
end

-- ---- Counting ----------------------------------------------------------------------

-- Returns how many tasks of a sorted set are due, and how long the first of them has been due.
-- `from` is the lowest score that counts, if there is one.
function limit_totals.due_in(key, now, from)
    local till = '(' .. num(now + 1)
    local first = redis.call('ZRANGEBYSCORE', key, from or '-inf', till, 'WITHSCORES',
                             'LIMIT', '0', '1')[2]
    if not first then
        return 0, 0
    end
    return redis.call('ZCOUNT', key, from or '-inf', till), now - math.floor(tonumber(first))
end

-- Returns the same for all tasks that wait for exactly this limit, in whichever line. A task that
-- keeps its place has the score 0 in :naming, so its due time comes from its line.
function limit_totals.due_at_limit(base, limit, now)
    local own, own_wait = limit_totals.due_in(base .. keys.LINE_OF .. limit, now)
    local kept, kept_wait = limit_totals.due_in(base .. keys.LINE_OF .. limit .. '!', now)
    local waking, waking_wait = limit_totals.due_in(base .. keys.LINE_OF .. limit .. '!!', now)
    local others, others_wait = limit_totals.due_in(base .. keys.NAMING_OF .. limit, now, '(0')
    return own + kept + waking + others, max(own_wait, kept_wait, waking_wait, others_wait)
end

-- Enters a limit into c.fullest or c.oldest if its value is among the largest. The list is sorted,
-- with the largest value first.
local function rank(top, limit, line, value)
    if top[TOP] and value <= top[TOP].value then
        return
    end
    local i = 1
    while top[i] and top[i].limit ~= limit do
        i = i + 1
    end
    if top[i] and top[i].value >= value then
        return
    end
    while i > 1 and top[i - 1].value < value do
        top[i], i = top[i - 1], i - 1
    end
    top[i] = {limit = limit, line = line, value = value}
    top[TOP + 1] = nil
end

-- Returns the totals to which a task with these limits belongs, as the keys of a table.
local function totals_for(c, names)
    local is_bare, found = {}, {}
    for _, limit in ipairs(names) do
        is_bare[limit] = true
    end
    for _, limit in ipairs(names) do
        local name = match(limit, '^([^/]+)/')
        if name and not is_bare[name] then
            if not c.totals[name] and c.n_totals < limit_totals.NAMES_MAX then
                c.totals[name] = {waiting = 0, due = 0, wait = 0, running = 0}
                c.n_totals = c.n_totals + 1
            end
            found[c.totals[name] or {waiting = 0, due = 0, wait = 0, running = 0}] = true
        end
    end
    return found
end

-- Returns how many tasks a line has, how many of them are due, and the longest wait. With many
-- keys, most lines have only one task, and then one command is enough.
local function read_line(key, now)
    local head = redis.call('ZRANGE', key, '0', '1', 'WITHSCORES')
    local wait = now - math.floor(tonumber(head[2] or now + 1))
    local waiting = head[3] and redis.call('ZCARD', key) or #head / 2
    if wait < 0 then
        return waiting, 0, 0
    end
    return waiting, head[3] and redis.call('ZCOUNT', key, '-inf', '(' .. num(now + 1)) or 1, wait
end

-- Adds one line to the count, and returns what that has cost.
local function count_line(c, base, line, now)
    local names = limits.names(line)
    local waiting, due, wait = read_line(base .. keys.LINE_OF .. line, now)
    c.due, c.wait = c.due + due, max(c.wait, wait)
    for t in pairs(totals_for(c, names)) do
        t.waiting, t.due, t.wait = t.waiting + waiting, t.due + due, max(t.wait, wait)
    end
    for _, limit in ipairs(due > 0 and names or {}) do
        -- A limit's tasks may be spread over many short lines.
        local of_limit = limit == line and due or limit_totals.due_at_limit(base, limit, now)
        rank(c.fullest, limit, line, max(of_limit, due))
        rank(c.oldest, limit, line, wait)
    end
    return names[1] == line and 1 or 1 + #names
end

-- Counts lines until the budget is used up. Returns what is left of the budget.
local function count_lines(c, base, now, budget)
    local key = base .. keys.LINES
    local first, is_there = ranges.rank_of(key, '0', sub(c.cursor, 2))
    first = first + (is_there and 1 or 0)
    for _, line in ipairs(redis.call('ZRANGE', key, num(first), num(first + budget))) do
        if budget <= 0 then
            return 0
        end
        budget, c.cursor = budget - count_line(c, base, line, now), 'L' .. line
    end
    c.cursor = 'R 0'
    return budget
end

-- Counts running tasks in the same way. Nothing lists the keys that have only running tasks, so
-- this reads the records of the tasks that each worker runs.
local function count_running(c, base, budget)
    local worker, at = match(c.cursor, '^R(%S*) (%d+)$')
    local sets = {base = base, n = 0}
    walk.add_sets(sets, keys.RUNNING_OF, 'worker')
    local number, is_there = walk.set_number(sets, sets[1], worker)
    at = is_there and at or '0'
    while number <= sets.n do
        local name = walk.set_name(sets, number)
        if budget <= 0 then
            c.cursor = 'R' .. sub(name, #keys.RUNNING_OF + 1) .. ' ' .. at
            return
        end
        local ids
        ids, at = ranges.some_of(base .. name, at, 100)
        for i, text in ipairs(reads.fetch(base .. keys.STATE, ids)) do
            local all = string.find(text or '', ' took=', 1, true) and step_slots.at_work(base, ids[i]) or {}
            budget = budget - #all / RECORDS_EACH
            all[#all + 1] = match(string.gsub(text or '', ' more=', ''), ' limits=(%S+)')
            for _, line in ipairs(all) do
                for t in pairs(totals_for(c, limits.names(line))) do
                    t.running = t.running + 1
                end
            end
        end
        budget = budget - 1 - #ids / RECORDS_EACH
        number = at == '0' and number + 1 or number
    end
    c.cursor = FINISHED
end

-- Takes one step of a count.
local function step(c, base, now, budget)
    if sub(c.cursor, 1, 1) == 'L' then
        budget = count_lines(c, base, now, budget)
    end
    if sub(c.cursor, 1, 1) == 'R' then
        count_running(c, base, budget)
    end
end

local function has_limits(base)
    return redis.call('EXISTS', base .. keys.LINES, base .. keys.LIMITS) > 0
end

-- ---- For the reaper and for readers ------------------------------------------------

-- Takes the next step of the stored count, or begins a new one. Returns true if more steps
-- are needed. Otherwise the second result is the count, unless the group has no limits.
function limit_totals.advance(base, now)
    local key = base .. keys.TOTALS
    if not has_limits(base) then
        return false
    end
    local going = stored(base, 'going')
    local c = going or new_count(now)
    step(c, base, now, STEP_BUDGET)
    if not going and c.cursor == FINISHED then
        -- Readers can count by themselves, even if the group grows before the next sample.
        if redis.call('EXISTS', key) == 1 then
            redis.call('UNLINK', key)
        end
        return false, c
    elseif c.cursor == FINISHED then
        redis.call('HDEL', key, 'going')
    end
    redis.call('HSET', key, c.cursor == FINISHED and 'done' or 'going', encode(c))
    redis.call('PEXPIRE', key, num(KEPT_MS))
    return c.cursor ~= FINISHED, c.cursor == FINISHED and c
end

-- Returns the best count that there is, without writing. The second result is false if that count
-- has missed tasks, because the reaper has not finished one yet.
function limit_totals.read(base, now)
    local c = new_count(now)
    if not has_limits(base) then
        return c, true
    end
    local is_large = redis.call('ZCARD', base .. keys.LINES) > BUDGET
    local kept = is_large and (stored(base, 'done') or stored(base, 'going'))
    if not kept then
        step(c, base, now, BUDGET)
        kept = c.cursor ~= FINISHED and stored(base, 'done')
    end
    c = kept or c
    return c, c.cursor == FINISHED
end

-- Returns the longest time that a task in a line has been due, more cheaply than read(). `lines`
-- are the first members of :lines.
function limit_totals.longest_wait(base, now, lines)
    local kept = lines[BUDGET + 1] and (stored(base, 'done') or stored(base, 'going'))
    local wait = kept and kept.wait or 0
    for i = 1, kept and #kept.oldest or math.min(#lines, BUDGET) do
        local line = kept and kept.oldest[i].line or lines[i]
        wait = max(wait, now - tonumber(ranges.first_score(base .. keys.LINE_OF .. line) or now))
    end
    return wait
end

return limit_totals
