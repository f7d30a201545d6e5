-- Goes through the tasks of a group that may fit a filter, part by part, for the verbs find and act.
--
-- A walk is a table `at`: the number of a `part`, and the `cursor` of the verb search in it. If the
-- filter has an id, the walk begins with the task that has exactly this id, and ends if there is one.
local num = require('base.numbers').num
local records = require 'base.records'
local filter = require 'public.filter'
local place = require 'public.place'
local search = require 'verbs.look.search'
local task_status = require 'verbs.look.task_status'

local EXACT = '='

local pages = {}

-- Returns a walk that has seen nothing yet. With `is_prefix`, the filter's id is only a beginning.
function pages.first(here, f, is_prefix)
    local part = place.part_of(here, f.id or '') -- It fails while the parts are being changed.
    return f.id and not is_prefix and {part = part, cursor = EXACT} or {part = 0, cursor = ''}
end

function pages.write(at)
    return string.format('%d %s', at.part, at.cursor)
end

function pages.read(text)
    local part, cursor = string.match(text, '^(%d+) (.*)$')
    return {part = tonumber(part), cursor = cursor}
end

local function row_of(id, record, task, due, outcome)
    return {id = id, record = record, task = task, due = due, outcome = outcome,
            r = record ~= '' and records.decode(record) or records.fresh(tonumber(due) or 0)}
end

local function visit_exact(here, f, at, visit)
    local reply = place.call(here, task_status, 'runs 0', f.id)
    if #reply[3] <= 1 then
        at.part, at.cursor = 0, ''
        return 1
    end
    local outcome = reply[5] ~= '' and reply[5] or string.match(reply[6][1] or '', '^%u+ %d+ %S+ %d+ %d+ (.*)$')
    local row = row_of(f.id, reply[2], reply[3], reply[4], outcome or '')
    at.is_exact = true
    at.is_done = visit(row)
    return 1, not at.is_done
end

-- Searches up to `count` tasks of this call's part, and moves `at` on. `how` has further words for
-- the verb search. visit(row) returns false if the call has no time for that task, which then comes
-- again. Returns how many tasks it has scanned, and true if visit() has stopped it. At the end of
-- the walk, it sets at.is_done.
function pages.step(here, f, how, count, at, visit)
    if at.cursor == EXACT then
        return visit_exact(here, f, at, visit)
    end
    local reply = place.call(here, search, num(count), at.cursor, unpack(filter.search_arguments(f, how)))
    for i = 4, #reply, 6 do
        if not visit(row_of(unpack(reply, i, i + 4))) then
            return (i - 4) / 6, true
        end
        at.cursor = reply[i + 5]
    end
    at.cursor = reply[2]
    if at.cursor == '' then
        at.part = at.part + 1
        at.is_done = at.part >= here.parts
    end
    return tonumber(reply[3]), at.cursor ~= ''
end

-- Returns the JSON of the key with which the walk goes on, or false if it is that of this call.
function pages.other_key(here, at)
    return not at.is_done and at.part ~= here.part and '"' .. place.key(here, here.group, at.part) .. '"'
end

return pages
