-- find: returns a page of the tasks of a group that fit a filter, as public JSON.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: no-writes
-- Arguments: <filter>
--   ARGV[1] filter  A JSON object with the filters of `stint list`, under their names in HTTP. It
--                   may also have `limit`, and the `cursor` of the last page.
-- Reply: <page>
--   page  A JSON object with `tasks`, `cursor` and `scanned`, as HTTP returns it. If it has
--         `key`, the next call needs that key. `skipped` names the tasks that may fit, but that
--         are encrypted or too large for a script.
-- Refuses: INVALID, KEY, TOOBIG
-- end generated: call
local num = require('base.numbers').num
local filter = require 'public.filter'
local pages = require 'public.pages'
local place = require 'public.place'
local request = require 'public.request'
local status = require 'public.status'
local syntax = require 'public.syntax'

local SCAN = 100 -- how many tasks a call looks at
local MARKS, MARKS_PER_TASK, BYTES_PER_MARK = 3000, 150, 100 -- the budget of public/syntax.lua

-- Adds the task to the page if it fits. Returns false if it has to wait for the next call.
local function add(page, here, f, row)
    local budget, is_first = page.budget, page.is_empty
    if #page.tasks == page.limit then
        return false
    end
    budget.spent, page.is_empty = budget.spent + (#row.task + #row.outcome) / BYTES_PER_MARK, false
    local fits, why = filter.fits(f, row, here.now, budget)
    if fits then
        budget.spent = budget.spent + MARKS_PER_TASK
        local json = not syntax.is_spent(budget) and status.write_listed(here, row, budget)
        why = syntax.is_spent(budget) and 'too large'
        page.tasks[#page.tasks + 1] = not why and json or nil
    end
    if syntax.is_spent(budget) and not is_first then
        return false
    elseif why then
        page.skipped[#page.skipped + 1] = request.object({'id', syntax.quote(row.id), 'reason', syntax.quote(why)})
    end
    return true
end

-- Takes `cursor` and `limit` out of the members, and returns the names of the others.
local function filter_names(order)
    local others = {}
    for _, name in ipairs(order) do
        others[#others + 1] = name ~= 'cursor' and name ~= 'limit' and name or nil
    end
    return others
end

return function(KEYS, ARGV)
    local here = place.enter(KEYS)
    local refusal = request.check(ARGV, 'filter', 'use stint list or HTTP')
    if refusal then
        return refusal
    end
    local given, order = syntax.members(ARGV[1], {})
    local f, fault = filter.read(given, filter_names(order), here.now)
    local limit, cursor = given.limit and string.match(given.limit, '^[1-9]%d*$'), nil
    if not f or given.limit and not limit then
        return request.invalid(fault or 'limit: must be a whole number > 0')
    elseif given.cursor then
        cursor, refusal = request.read_cursor('find ' .. here.group .. (f.id or ''), syntax.text_of(given.cursor) or '')
    end
    refusal = refusal or place.group_refusal(here, f.group_name)
    if refusal then
        return refusal
    end
    local at, scanned = cursor and pages.read(cursor) or pages.first(here, f), 0
    local page = {tasks = {}, skipped = {}, limit = tonumber(limit or ''), is_empty = true,
                  budget = syntax.soft_budget(MARKS)}
    local is_stopped
    while at.part == here.part and not at.is_done and not is_stopped do
        scanned, is_stopped = pages.step(here, f, nil, SCAN, at, function(row)
            return add(page, here, f, row)
        end)
    end
    return request.object({
        'tasks', '[' .. table.concat(page.tasks, ',') .. ']',
        'cursor', at.is_done and 'null' or request.cursor('find ' .. here.group .. (f.id or ''), pages.write(at)),
        'key', pages.other_key(here, at), 'scanned', num(scanned),
        'skipped', page.skipped[1] ~= nil and '[' .. table.concat(page.skipped, ',') .. ']'})
end
