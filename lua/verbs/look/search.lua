-- search: tasks of a group that fit, a page at a time, in the order of list. It
-- stands where it is by what it has seen last (a score and an id), not by how
-- many: what is taken away or comes behind it moves nothing. A task that moves
-- ahead of it comes again; one that moves behind it is missed. So a caller that must not
-- miss any searches a second time, with RECORDS: only a task with a record moves, and
-- HSCAN meets every record that is there throughout.
-- What is looked for in a payload is looked for in its bytes, and only where
-- these say for certain that it is not there the task is left out: no escaped
-- character (\), nothing encrypted and no such text.
-- The caller decides on what it has decoded.
-- FLAGS: no-writes
-- ARGV[3] look at so many  ARGV[4] cursor ('' at first)
-- ARGV[5] states, with blanks ('': all); with WAITING: of those that are QUEUED
-- only what waits for others or for a limit; with BRIEF: outcomes only if a text is
-- looked for; with OLDEST: ended tasks in the order in which they will be deleted; with
-- RECORDS: all tasks that have a record, in no order and perhaps twice; with KEY=NUMBER:
-- a task whose record has that fits anyway  ARGV[6] function or ''
-- ARGV[7] how the id begins, or ''  ARGV[8] ARGV[9] from, until: ms or ''; of
-- what waits when it is due, else when it last began or ended
-- ARGV[10] 1: only those with a cronline or repeats other than 1
-- ARGV[11] in the error  ARGV[12] in anything: lower case, or ''
-- ARGV[13...] each of which the task has to have: lower case
-- Returns now_us, the next cursor ('' at the end), how many were looked at, then
-- six a task: id, state record, task, due ('0': see the record), outcome or '',
-- the cursor behind it
local bounds = require 'base.bounds'
local keys = require 'base.keys'
local numbers = require 'base.numbers'
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local protocol = require 'base.protocol'
local ranges = require 'base.ranges'
local reads = require 'base.reads'
local ENDED = require('base.records').ENDED
local retention = require 'task.retention'
local walk = require 'task.walk'

local find, format, match, sub = string.find, string.format, string.match, string.sub

return function(KEYS, ARGV)
    local PROBES = 100        -- sorted sets a call looks into
    local BATCH = 100         -- of a set without scores: always the same, as the
                              -- place within such a batch is part of the cursor
    local SMALL = 65536       -- bytes of a text that are looked through here
    local ASSIGNED, LEVELS, FINISHED, RECORDED = 3, 4, 11, 12 -- kinds of places
    local base = KEYS[1]
    local now, now_us = protocol.enter(ARGV, base)
    local left, probes = tonumber(ARGV[3]), PROBES
    local seen_bytes = 0 -- looked through
    local states, fn, prefix = {}, ARGV[6], ARGV[7]
    local from, till = tonumber(ARGV[8] or nil), tonumber(ARGV[9] or nil)
    local in_error, in_any = ARGV[11], ARGV[12]
    local kind0, sub0, at0, id0 = match(ARGV[4],
                                        '^(%d+),([^,]*),([^,]*),([^,]*)$')
    kind0 = tonumber(kind0 or '0')
    local reply = {num(now_us), '', '0'}
    local large, mark = reads.has_large(base), match(ARGV[5], ' %l+=%d+')
    for s in string.gmatch(ARGV[5], '%u+') do
        states[s] = true
    end

    -- ---- Where to look, in order ------------------------------------------------

    local KINDS = {
        {keys.RUNNING_OF, 'RUNNING', 'worker'}, {keys.CASTING, 'RUNNING'},
        {keys.ASSIGNED_OF, 'ASSIGNED', 'worker'}, {keys.QUEUED_OF, 'QUEUED', 'level'},
        {keys.SUSPECTS, 'QUEUED'}, {keys.QUEUED, 'QUEUED'}, {keys.WAITING, 'QUEUED'},
        {keys.BROADCAST, 'QUEUED'}, {keys.HELD, 'QUEUED'}, {keys.LINE_OF, 'QUEUED', 'line'},
        {keys.FINISHED, 'COMPLETED FAILED TIMEOUT STOPPED EXPIRED'}}

    local function is_wanted(statuses)
        for s in string.gmatch(statuses, '%u+') do
            if ARGV[5] == '' or states[s] then
                return true
            end
        end
    end

    local places = {base = base, n = 0}
    for kind, row in ipairs(KINDS) do
        if kind >= kind0 and is_wanted(row[2])
            and (not states.WAITING or row[1] == keys.WAITING or row[1] == keys.HELD
                 or row[3] == 'line') then
            walk.add_places(places, row[1], row[3])
            places[#places].kind = kind
        end
    end

    -- ---- What fits --------------------------------------------------------------

    -- May the text (lower case) be in those bytes?
    local function may_have(bytes_of, text)
        return #bytes_of > SMALL or find(bytes_of, '\\', 1, true)
            or find(bytes_of, '"sealed":"', 1, true)
            or find(string.lower(bytes_of), text, 1, true)
    end

    local function may_have_all(task)
        for i = 13, #ARGV do
            if not may_have(task, ARGV[i]) then
                return false
            end
        end
        return true
    end

    local function fits_time(record, status, due)
        if not from and not till then
            return true
        end
        local t = tonumber(numbers.whole(due))
        if record then
            local next_at, start, stop = match(
                record, '^%u+ %d+ %S+ %S+ (%d+) (%d+) (%d+)')
            t = tonumber((status == 'QUEUED' or status == 'ASSIGNED') and next_at
                         or status == 'RUNNING' and start or stop or 0)
        end
        return (not from or t >= from) and (not till or t <= till)
    end

    local function is_scheduled(record)
        return record and (find(record, ' cron=1', 1, true)
            or (match(record, ' repeats=(%d+)') or '1') ~= '1')
    end

    -- May there be one, of the task or its last try?
    local function has_error(record, status)
        return record and status ~= 'COMPLETED'
            and (ENDED[status] or find(record, ' failed=', 1, true)) and true
    end

    -- What came of the task, or of its last try, where it may have an error; '' for
    -- nothing.
    local function outcome(id, record, status)
        local deep = in_error ~= '' or in_any ~= ''
        if not has_error(record, status) or not deep
            and (states.BRIEF or status ~= 'FAILED' and status ~= 'TIMEOUT') then
            return ''
        elseif not ENDED[status] then
            local line = redis.call('LINDEX', base .. keys.RUN_OF .. id, '0')
            return line and match(line, '^%u+ %d+ %S+ %d+ %d+ (.*)$') or ''
        end
        return redis.call('HGET', base .. keys.RUN, id) or ''
    end

    local function is_marked(record)
        return mark and record and find(record .. ' ', mark .. ' ', 1, true)
    end

    local function fits_texts(id, task, run, record)
        if is_marked(record) then
            return true
        elseif in_error ~= '' and (run == '' or not may_have(run, in_error)) then
            return false
        end
        return in_any == '' or may_have(task, in_any)
            or run ~= '' and may_have(run, in_any)
            or find(string.lower(id), in_any, 1, true)
            or record and find(record, ' unique=', 1, true) and may_have(record, in_any)
    end

    -- By its record alone: then what was queued need not be read.
    local function fits_record(record, due)
        local status = record and match(record, '^%u+') or 'QUEUED'
        if is_marked(record) then
            return true
        elseif states.WAITING and record and find(record, ' disabled=', 1, true)
            and not find(record, ' wait=', 1, true) then
            return false
        end
        return (ARGV[5] == '' or states[status]) and fits_time(record, status, due)
            and (ARGV[10] ~= '1' or is_scheduled(record))
            and (in_error == '' or has_error(record, status))
    end

    local function look_at(s, id, record, task, due, at)
        seen_bytes = seen_bytes + #(task or '')
        if not task or task == '-' or fn ~= '' and payloads.function_of(task) ~= fn
            or not may_have_all(task) then
            return
        end
        local run = outcome(id, record, record and match(record, '^%u+'))
        seen_bytes = seen_bytes + #run
        if fits_texts(id, task, run, record) then
            local n = #reply
            reply[n + 1], reply[n + 2], reply[n + 3] = id, record or '', task
            reply[n + 4] = s.kind > ASSIGNED and numbers.whole(due) or '0'
            reply[n + 5] = run
            reply[n + 6] = s.head .. at .. ',' .. id
        end
    end

    -- Those that may fit, with their records, and which of the ids they are.
    local function sift(ids, dues)
        local named, some, records, where = {}, {}, {}, {}
        for i, id in ipairs(ids) do
            if prefix == '' or sub(id, 1, #prefix) == prefix then
                named[#named + 1], where[#where + 1] = id, i
            end
        end
        local all, kept = reads.fetch(base .. keys.STATE, named), {}
        for i, id in ipairs(named) do
            if fits_record(all[i], dues[where[i]]) then
                some[#some + 1], records[#some + 1] = id, all[i]
                kept[#some] = where[i]
            end
        end
        return some, records, kept
    end

    -- Looks at them one by one until there were too many bytes; returns how many.
    local function look(s, ids, dues, at)
        local some, records, where = sift(ids, dues)
        local n = #some
        if large and n > 0 then
            n = reads.fitting(base .. keys.TASK, some, 1, bounds.ROOM)
        end
        local behind = n < #some and where[n + 1] - 1 or #ids
        for i = n + 1, #some do
            some[i] = nil
        end
        for i, task in ipairs(reads.fetch(base .. keys.TASK, some)) do
            local k = where[i]
            look_at(s, some[i], records[i], task, dues[k], at or dues[k])
            if seen_bytes > bounds.ROOM then
                return k
            end
        end
        return behind
    end

    -- ---- Going on from where it was -----------------------------------------------

    -- Where the walk through a sorted set goes on.
    local function offset_of(s, at, id)
        if s.is_reversed then
            return at ~= '' and redis.call('ZCARD', s.key) - ranges.rank_of(s.key, at, id)
                or 0
        elseif at ~= '' then
            local rank, is_there = ranges.rank_of(s.key, at, id)
            return rank + (is_there and 1 or 0)
        end
        return from and s.kind >= LEVELS and s.kind < FINISHED
            and redis.call('ZCOUNT', s.key, '-inf', '(' .. num(from)) or 0
    end

    -- Returns the cursor to go on from, or nil: that was all of it.
    local function walk_sorted(s, at, id)
        local offset = offset_of(s, at, id)
        local found = redis.call(s.is_reversed and 'ZREVRANGE' or 'ZRANGE',
                                 s.key, num(offset), num(offset + left - 1),
                                 'WITHSCORES')
        local ids, dues, is_all = {}, {}, #found < 2 * left
        for i = 1, #found, 2 do
            local score = tonumber(numbers.whole(found[i + 1]))
            -- By when it is due; what has ended is kept until after it has ended.
            if till and s.kind >= LEVELS and s.kind < FINISHED and score > till
                or from and s.is_reversed and retention.usual(score) < from then
                is_all = true
                break
            end
            ids[#ids + 1], dues[#dues + 1] = found[i], found[i + 1]
        end
        local n = look(s, ids, dues)
        left = left - n
        if n < #ids or not is_all then
            return s.head .. dues[n] .. ',' .. ids[n]
        end
    end

    local function walk_set(s, at, id)
        at = at ~= '' and at or '0'
        local found, next_at = ranges.some_of(s.key, at, BATCH)
        local ids = {}
        table.sort(found)
        for _, one in ipairs(found) do
            if id == '' or id < one then
                ids[#ids + 1] = one
            end
        end
        local n = look(s, ids, {}, at)
        left = left - n
        if n < #ids then
            return s.head .. at .. ',' .. ids[n]
        elseif next_at ~= '0' then
            return s.head .. next_at .. ','
        end
    end

    -- A cursor names a step of HSCAN by both its ends, and the last id that was looked at
    -- there. That id counts only while the step has the same ends, and so the same records.
    local function walk_records(ends, at, id)
        while left > 0 and seen_bytes <= bounds.ROOM do
            local found, ids = redis.call('HSCAN', base .. keys.STATE, at, 'COUNT', num(BATCH)), {}
            local next_at, all = found[1], found[2]
            for i = 1, #all, 2 do
                if (next_at ~= ends or id < all[i]) and fits_record(all[i + 1]) then
                    ids[#ids + 1] = all[i]
                end
            end
            table.sort(ids)
            local s = {kind = RECORDED, head = format('%d,%s,', RECORDED, next_at)}
            local n = look(s, {unpack(ids, 1, math.min(#ids, left))}, {}, at)
            left = math.max(left - n - math.floor(#all / 8) - 1, 0)
            if n < #ids then
                return s.head .. at .. ',' .. ids[n]
            elseif next_at == '0' then
                return ''
            end
            ends, at = '', next_at
        end
        return format('%d,,%s,', RECORDED, at)
    end

    if states.RECORDS then
        reply[2] = walk_records(sub0, kind0 == RECORDED and at0 or '0', id0)
        reply[3] = num(tonumber(ARGV[3]) - left)
        return reply
    end

    -- The place it goes on from; what is gone there: the next one, from its start.
    local number, is_there = 1, false
    if places[1] and places[1].kind == kind0 then
        number, is_there = walk.place_number(places, places[1], sub0)
    end
    while number <= places.n do
        local name, row = walk.place_name(places, number)
        local rest = row.of and sub(name, #row.name + 1) or ''
        local s = {kind = row.kind, key = base .. name,
                   is_reversed = row.kind == FINISHED and not states.OLDEST,
                   head = num(row.kind) .. ',' .. rest .. ','}
        if left <= 0 or probes == 0 or seen_bytes > bounds.ROOM then
            reply[2] = s.head .. ','
            break
        end
        local walk_on = row.of == 'worker' and walk_set or walk_sorted
        local more = walk_on(s, is_there and at0 or '', is_there and id0 or '')
        if more then
            reply[2] = more
            break
        end
        probes, number, is_there = probes - 1, number + 1, false
    end
    reply[3] = num(tonumber(ARGV[3]) - left)
    return reply
end
