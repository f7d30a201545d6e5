-- The procedure (base/procedure.lua) that lists the tasks that fit a filter. The tasks that have not
-- ended come first, part by part. The ended tasks of all parts follow, the newest first.
--
-- The index of tags sorts by id. So a search by tag or by a limit's key first asks each part whether it can
-- sort those tasks in one call. If one cannot, the search is *unsorted*: each part gives all of its
-- tasks in turn.
--
-- A *position* is "PART,CURSOR", or "PART,uCURSOR" in an unsorted search. A search can go on from any
-- position, so users get it as their cursor. The filter `id` means the tasks with that id, or if there
-- is none, the beginning of ids.
local num = require('base.numbers').num
local procedure = require 'base.procedure'
local ENDED = require('base.records').ENDED
local candidates = require 'finding.candidates'
local filter = require 'finding.filter'
local merge = require 'finding.merge'
local scope = require 'finding.scope'
local shortcuts = require 'finding.shortcuts'

local format, match = string.format, string.match

local OPTIONS = {parts = true, away = true, cursor = true, scan = true, errors = true, failed = true,
                 failing = true, retries = true, by_part = true}
local LIVE = {QUEUED = true, ASSIGNED = true, RUNNING = true}
local STEP, QUICK_STEP = 150, 500 -- the tasks of a call; the same if ids or records decide most cases
local MADE_ID_LEN = 26 -- the length of an id that Stint makes. Nobody types half of one by chance.
local END = 'end'

local search = {}

local function position_of(p, part, cursor)
    return format('%s,%s%s', part, p.state.is_unsorted and 'u' or '', cursor)
end

-- Returns the reply. `part` is that of the next call, or nil at the end. Without a `position`, the
-- rows belong to a window that is not complete.
local function reply(p, rows, scanned, part, position, is_ranked)
    p.told = {not part and END or position or '', num(scanned)}
    for _, row in ipairs(rows) do
        local words = candidates.words(p, row)
        words[8], words[9] = row.after == '' and END or position_of(p, p.part, row.after), is_ranked and row.score or '0'
        p.told[#p.told + 1] = words
    end
    return part and procedure.call(p, part) or procedure.done(p)
end

local function merge_step(p, f, parts)
    filter.narrow(f, ENDED)
    f.merges = true
    local rows, scanned, part, last_part, cursor = merge.step(p, f, parts, p.state.merge)
    return reply(p, rows, scanned, part, cursor and position_of(p, last_part, cursor), true)
end

local function walk_step(p, f, parts)
    local s, rows, scanned = p.state, {}, 0
    local merges = #parts > (f.indexed and 0 or 1) and not (f.by_part or s.is_unsorted)
        and filter.narrow({status = f.status}, ENDED)
    local part = not (merges and candidates.ended_position(s.cursor)) and scope.from(parts, s.part)
    if part and merges and not filter.narrow(f, LIVE) then
        part = nil
    end
    s.cursor = (part == s.part or not part) and s.cursor or ''
    if part == p.part then
        local count = math.min((f.id_prefix or f.scheduled) and QUICK_STEP or STEP, tonumber(f.scan or math.huge))
        rows, s.cursor, scanned = candidates.page(p.base, f, p.now, s.cursor, count)
        part = s.cursor ~= '' and part or scope.from(parts, part, true)
    end
    if part or not merges then
        s.part = part
    else
        if not candidates.ended_position(s.cursor) then
            s.part, s.cursor = parts[1], candidates.ended_cursor('', '')
        end
        s.merge, part = merge.open(parts, s.part, s.cursor), scope.from(parts, '')
    end
    return reply(p, rows, scanned, part, part and position_of(p, s.part, s.cursor))
end

-- Asks one part after the other whether it can sort the tasks of the filter's tag.
local function asking_step(p, f, parts)
    local s = p.state
    s.asking = scope.from(parts, s.asking)
    if s.asking == p.part then
        s.is_unsorted = shortcuts.is_too_many_to_sort(p.base, f) or nil
        s.asking = not s.is_unsorted and scope.from(parts, s.asking, true) or nil
    end
    return s.asking and reply(p, {}, 0, s.asking) or walk_step(p, f, parts)
end

-- Looks for the task with exactly the filter's id, in one group after the other.
local function exact_step(p, f, parts)
    local s, rows, scanned = p.state, {}, 0
    s.exact = scope.holder_from(parts, f.id, s.exact)
    if s.exact == p.part then
        local row, is_there = candidates.one(p.base, f, p.now, f.id)
        rows, scanned, s.is_found = {row}, 1, s.is_found or is_there
        s.exact = scope.holder_from(parts, f.id, s.exact, true)
    end
    return reply(p, rows, scanned, s.exact or not s.is_found and #f.id ~= MADE_ID_LEN and scope.from(parts, ''))
end

-- Returns what is wrong with the option `cursor`, or else puts it into the state.
local function begin(s, f)
    s.part, s.cursor = '', ''
    if not f.cursor then
        s.exact = f.id and ''
        s.asking = f.indexed and not f.by_part and filter.narrow({status = f.status}, ENDED) and '' or nil
        return nil
    end
    local part, flag, cursor = match(f.cursor, '^([%w_.-]+~?%d*),(u?)([%w_.:/~@,+!%%-]*)$')
    s.part, s.cursor, s.is_unsorted = part, cursor, flag == 'u' or nil
    return not (s.part and candidates.is_cursor(s.cursor)) and 'cursor: is not a cursor that a search has returned'
        or f.group and f.group ~= scope.group_of(s.part) and 'cursor: belongs to another group'
end

function search.step(p)
    local s = p.state
    local f, fault = filter.read(p.request, OPTIONS, s.began or p.now)
    fault = fault or not s.began and begin(s, f)
    if fault then
        return filter.refusal(fault)
    end
    local parts = scope.read(f)
    s.began = s.began or p.now
    if s.exact then
        return exact_step(p, f, parts)
    elseif f.id and f.id_prefix then
        return reply(p, {}, 0)
    end
    f.id_prefix = f.id or f.id_prefix
    return (s.asking and asking_step or s.merge and merge_step or walk_step)(p, f, parts)
end

return search
