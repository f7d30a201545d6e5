-- find: returns a page of the tasks of a group that fit a filter, as public JSON.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: no-writes
-- Arguments: <filter>
--   ARGV[1] filter  A JSON object with the filters of `stint list`, under their names in HTTP. It
--                   may also have `limit`, and the `cursor` of the last page. With `"short":
--                   true`, each task is one line with its `queued_time`, `id`, `task_name`,
--                   `status` and `reason`.
-- Reply: <page>
--   page  A JSON object with `tasks`, `cursor` and `scanned`, as HTTP returns it. If it has
--         `key`, the next call needs that key. `skipped` names the tasks that may fit, but that
--         are encrypted or too large for a script. With `fits`, it is known that one does.
-- Refuses: INVALID, KEY, TOOBIG
-- end generated: call
local num = require('base.numbers').num
local members = require 'finding.members'
local search = require 'finding.search'
local filter = require 'public.filter'
local routing = require 'public.routing'
local request = require 'public.request'
local status = require 'public.status'
local syntax = require 'public.syntax'

local SCAN = '100' -- how many tasks a call looks at
local STEP = '25' -- Few more fit on a page, and the next call would read the others again.
local FIRST = '=' -- the cursor of a search that has not begun
local POINTS, POINTS_PER_TASK, BYTES_PER_POINT = 3000, 150, 100 -- the budget of public/syntax.lua
local POINTS_PER_LINE = 75 -- a task in the short form

local function write(page, here, row)
    if page.is_short then
        return request.object(status.short(here, row, members.label(row.task), page.budget))
    end
    return status.write_listed(here, row, page.budget)
end

-- Adds the task to the page if it fits. Returns false if it has to wait for the next call.
local function add(page, here, f, row)
    local budget, is_first = page.budget, page.is_empty
    if #page.tasks == page.limit then
        return false
    end
    budget.spent, page.is_empty = budget.spent + (#row[4] + #row[6]) / BYTES_PER_POINT, false
    local fits, why = filter.test(f, row, budget)
    if fits then
        budget.spent = budget.spent + (page.is_short and POINTS_PER_LINE or POINTS_PER_TASK)
        local json = not syntax.is_spent(budget) and write(
            page, here, {id = row[2], record = row[3], task = row[4], due = row[5], outcome = row[6]})
        why = syntax.is_spent(budget) and 'too large'
        page.tasks[#page.tasks + 1] = not why and json or nil
    end
    if syntax.is_spent(budget) and not is_first then
        return false
    elseif why then
        page.skipped[#page.skipped + 1] = request.object({'id', syntax.quote(row[2]), 'reason', syntax.quote(why),
                                                          'fits', fits and 'true' or false})
    end
    return true
end

-- Adds the rows that a step of the search has told. `cursor` is where the step began, and `part` is the
-- next one. Returns the cursor and the part with which to go on. The part is '' at the end.
local function fill(page, here, f, step, cursor, part)
    for i = 3, #step.told do
        if not add(page, here, f, step.told[i]) then
            page.is_full = true
            return cursor, here.name
        end
        cursor = step.told[i][8]
    end
    return step.told[1] ~= '' and step.told[1] or step.state.exact and FIRST or string.format('%s,', part), part
end

-- Takes `cursor`, `limit` and `short` out of the members, and returns the names of the others.
local function filter_names(order)
    local others = {}
    for _, name in ipairs(order) do
        others[#others + 1] = name ~= 'cursor' and name ~= 'limit' and name ~= 'short' and name or nil
    end
    return others
end

return function(KEYS, ARGV)
    local here = routing.enter(KEYS)
    local refusal = request.check(ARGV, 'filter', 'use stint list or HTTP')
    if refusal then
        return refusal
    end
    local given, order = syntax.members(ARGV[1], {})
    local f, fault = filter.words(given, filter_names(order))
    local limit, cursor = given.limit and string.match(given.limit, '^[1-9]%d*$'), nil
    if not f or given.limit and not limit then
        return request.invalid(fault or 'limit: must be a whole number > 0')
    elseif given.short and given.short ~= 'true' and given.short ~= 'false' then
        return request.invalid('short: must be true or false')
    elseif given.cursor then
        cursor, refusal = request.read_cursor('find ' .. here.group .. (f.id or ''), syntax.text_of(given.cursor) or '')
    end
    refusal = refusal or routing.group_refusal(here, f.group_name)
    if refusal then
        return refusal
    end
    local page = {tasks = {}, skipped = {}, limit = tonumber(limit or ''), is_empty = true,
                  is_short = given.short == 'true', budget = syntax.soft_budget(POINTS)}
    local scanned, part = 0, here.name
    while part == here.name and scanned < tonumber(SCAN) and not page.is_full do
        local step = {base = here.base, part = here.name, now = here.now, now_us = here.now_us, state = {},
                      request = {'parts', routing.parts(here), 'scan', STEP, 'errors', '1', 'by_part', '1', unpack(f)}}
        if cursor and cursor ~= FIRST then
            step.request[#step.request + 1], step.request[#step.request + 2] = 'cursor', cursor
        end
        local reply = search.step(step)
        if reply.err then
            return reply
        end
        scanned = scanned + step.told[2]
        cursor, part = fill(page, here, f, step, cursor or FIRST, reply[3])
    end
    return request.object({
        'tasks', page.is_short and request.lines(page.tasks) or '[' .. table.concat(page.tasks, ',') .. ']',
        'cursor', part == '' and 'null' or request.cursor('find ' .. here.group .. (f.id or ''), cursor),
        'key', part ~= '' and part ~= here.name and syntax.quote(routing.key(here, part, 0)), 'scanned', num(scanned),
        'skipped', page.skipped[1] ~= nil and '[' .. table.concat(page.skipped, ',') .. ']'})
end
