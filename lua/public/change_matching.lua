-- Does one bounded step of an action of the verb act to all tasks that fit a filter. A change goes
-- through the group in the phases that client/lib/change/change_matching.c describes: it prepares
-- the tasks that wait, walks through the sets, and sweeps all records. The sweep meets each task
-- that was refused again, so only the sweep counts those.
--
-- A script cannot sort the tasks of a whole group. So a requeue leaves a task for later while one
-- of its parents has not completed, and walks again as long as that brings it further.
local keys = require 'base.keys'
local num = require('base.numbers').num
local records = require 'base.records'
local batches = require 'features.batches'
local inquiry = require 'explaining.inquiry'
local change_one = require 'public.change_one'
local filter = require 'public.filter'
local pages = require 'public.pages'
local place = require 'public.place'
local request = require 'public.request'
local requeue = require 'public.requeue'
local syntax = require 'public.syntax'
local postpone_task = require 'verbs.change.postpone_task'

local find, match = string.find, string.match

local PREPARE, WALK, SWEEP = 1, 2, 3
local SCAN, SEARCHES = 60, 4 -- how many tasks a call looks at, and in how many searches
local POSTPONE_MS = 600000
-- The budget of a call, in the marks of public/syntax.lua. A task with children or steps takes all.
local MARKS, MARKS_PER_TASK, BYTES_PER_MARK = 3000, 200, 100
local BYTES_MAX = 262144 -- The search and the verb both read a task, so a larger one takes too long.
local COUNTS = {'needed', 'kept_failures', 'lone_children', 'left_by_number'}

local change_matching = {}

-- ---- Which tasks ---------------------------------------------------------------------------

local function is_doomed(c, r)
    return c.action.postpones and r.doomed_until == c.doom
end

local function prepares(c, r)
    if c.name == 'enable' then
        return r.keeps_place and r.disabled
    end
    return not is_doomed(c, r) and (r.open_parents and c.action.postpones == 'doom'
                                    or not r.open_parents and r.limits and not r.slot)
end

-- For each action that may meet a task twice: is the task as the change would make it?
local IS_DONE = {
    requeue = function(c, r)
        return r.requeue_mark == c.mark or r.status == 'COMPLETED' and r.stop > c.began
    end,
    stop = function(c, r) return c.phase == SWEEP and r.stopping end,
    ['stop-run'] = function(c, r) return c.phase == SWEEP and (r.stopping or r.start > c.began) end,
    ['run-now'] = function(c, r)
        return r.disabled or c.phase == SWEEP and (r.start > c.began or r.status == 'QUEUED'
                                                   and not r.open_parents and r.next <= c.here.now)
    end,
    priority = function(c, r) return math.floor(tonumber(r.priority or 0)) == tonumber(c.order.priority) end,
    disable = function(_, r) return r.disabled end,
    -- A change that was given up may have left a task doomed at its limit.
    enable = function(c, r)
        return not r.disabled and not (r.limits and not r.open_parents and tonumber(r.doomed_until or 0) > c.here.now)
    end,
}

-- Returns true if the filter's id ends within a number of this id, as order-1 does in order-10.
local function cuts_number(beginning, id)
    return beginning and find(id, '^%d%d', #beginning) ~= nil
end

-- ---- One task ------------------------------------------------------------------------------

-- These functions return the reply of a verb, or a table with `err` for a task that they leave.

local function check_parents(c, q, refs)
    for _, ref in ipairs(refs) do
        local part, id = match(ref, '^([^/]*)/(.*)$')
        local base = inquiry.base_of(q, part)
        if base ~= c.here.base and not request.reaches(base) then
            q.next = part
            return nil
        end
        local status = match(redis.call('HGET', base .. keys.STATE, id) or '', '^%u+')
        if records.ENDED[status] and status ~= 'COMPLETED' then
            c.has_left = true
            return {err = string.format('STATE its parent %s is %s: requeue that, or this task by its id', id, status)}
        end
    end
end

local function requeue_task(c, row)
    local r, names = row.r, requeue.parent_names(row.r, row.task)
    if not names or batches.awaited_by(row.task) or r.caller and (c.order.reset or r.status == 'COMPLETED') then
        return {err = 'STATE its requeue depends on that of other tasks: use stint requeue, or its id'}
    end
    local q = inquiry.open(c.here.base, c.here.now, '')
    q.reaches = request.reaches
    local refs = requeue.parent_refs(q, c.here.group, names)
    local is_lone = requeue.is_lone(q, requeue.caller_to_ask(r))
    local refusal = not q.next and not c.order.dry_run and not r.run_if_parent_failed and check_parents(c, q, refs)
    c.budget.spent = c.budget.spent + q.spent + 20 * #refs
    if q.next or refusal then
        return refusal or {err = 'KEY it needs other keys: requeue it by its id'}
    end
    local is_left = is_lone and c.order.skip_lone_children
    c.sum.lone_children = c.sum.lone_children + (is_lone and (not is_left or c.is_last) and 1 or 0)
    return is_left and {'', 'LEFT'} or c.order.dry_run and {'', 'OK'}
        or change_one.requeue(c.here, row.id, c.order, c.mark, r.status, num(r.stop), refs)
end

local function change_task(c, row)
    local is_queued = row.r.status == 'QUEUED'
    local is_by_kind = c.name == 'delete' and is_queued and c.f.kind
    if c.phase == PREPARE and c.action.postpones then
        place.call(c.here, postpone_task, row.id, c.doom, c.action.postpones, is_by_kind and 'unneeded' or nil)
        return {'', 'LEFT'}
    elseif c.name == 'requeue' then
        return requeue_task(c, row)
    elseif is_by_kind or c.name == 'delete' and not is_queued and c.names_status then
        return place.call(c.here, c.action.verb, row.id, c.order.dry_run and 'dry' or 'unneeded',
                          is_by_kind and 'queued' or nil)
    elseif c.order.dry_run then
        return {'', c.action.states[row.r.status] and 'OK' or 'LEFT'}
    end
    return place.call(c.here, c.action.verb, row.id, c.order.priority or c.action.takes_mark and c.mark or nil)
end

local function count(c, row, reply)
    local sum, verdict = c.sum, reply[2]
    if reply.err and (c.is_last or c.phase == WALK and row.record == '') then
        sum.matched, sum.failed = sum.matched + 1, sum.failed + 1
        sum.reason = row.id .. ': ' .. match(reply.err, '^%u* ?(.*)$')
    elseif verdict == 'NEEDED' or verdict == 'ASKED' then
        sum.needed = sum.needed + (c.is_last and 1 or 0)
    elseif verdict and verdict ~= 'LEFT' and verdict ~= 'AGAIN' then
        sum.matched, sum.done = sum.matched + 1, sum.done + (c.order.dry_run and 0 or 1)
        sum.kept_failures = sum.kept_failures + (c.name == 'requeue' and (reply[4] or '') ~= '' and 1 or 0)
        c.has_changed = true
    end
end

-- Changes the task if it fits. Returns false if it has to wait for the next call.
local function visit(c, row)
    local r, budget, is_first = row.r, c.budget, c.is_first
    if c.at.is_exact then -- No other task of this change waits for it.
        c.phase, c.is_last = WALK, true
    end
    local is_marked = c.phase == SWEEP and is_doomed(c, r)
    if find(row.id, '@', 1, true) or c.phase == PREPARE and not prepares(c, r)
        or IS_DONE[c.name] and IS_DONE[c.name](c, r) then
        return true
    end
    budget.spent, c.is_first = budget.spent + (#row.task + #row.outcome) / BYTES_PER_MARK, false
    local fits, why = filter.fits(is_marked and {} or c.f, row, c.here.now, budget)
    local is_heavy = fits and (r.has_children or r.step_count or r.broadcast)
    budget.spent = budget.spent + (is_heavy and math.huge or fits and MARKS_PER_TASK or 0)
    if syntax.is_spent(budget) and not is_first then
        return false
    elseif fits ~= false and cuts_number(c.f.id, row.id) then
        c.sum.left_by_number = c.sum.left_by_number + (c.phase == WALK and not c.is_again and 1 or 0)
    elseif why then
        count(c, row, {err = 'STATE only a client can tell whether it fits, as it is encrypted or too large'})
    elseif fits and #row.task + #row.outcome > BYTES_MAX then
        count(c, row, {err = 'TOOBIG it is too large for a filter in a script: pass its id'})
    elseif fits then
        local reply = change_task(c, row)
        if reply[2] == 'MORE' then
            return false
        end
        count(c, row, reply)
    end
    return true
end

-- ---- The phases ----------------------------------------------------------------------------

-- Returns the further words for the verb search.
local function how(c)
    if c.phase == SWEEP then
        return c.action.postpones and 'RECORDS doomed=' .. c.doom or 'RECORDS'
    end
    return c.phase == PREPARE and c.action.postpones and 'WAITING' or c.name == 'requeue' and 'OLDEST' or nil
end

-- Begins the next phase, if there is one.
local function go_on(c)
    if c.at.is_done and not c.is_last then
        c.is_again = c.phase == WALK and c.has_left and c.has_changed
        c.phase = c.is_again and WALK or c.phase + 1
        c.at, c.has_left, c.has_changed = pages.first(c.here, c.f, true), false, false
    end
end

-- The cursor is "BEGAN PHASE FLAGS WALK".
local function write_cursor(c)
    return request.cursor(c.order.purpose, string.format(
        '%s %d %s%s%s %s', num(c.began_us), c.phase, c.is_again and 'a' or '', c.has_left and 'l' or '',
        c.has_changed and 'c' or '', pages.write(c.at)))
end

local function resume(c, text)
    local began_us, phase, flags, at = match(text or '', '^(%d+) (%d) (%l*) (.*)$')
    local has_first = (c.action.postpones or c.name == 'enable') and not c.order.dry_run and c.f.status.QUEUED
    c.began_us, c.phase = tonumber(began_us or c.here.now_us), tonumber(phase or has_first and PREPARE or WALK)
    c.began, c.mark = math.floor(c.began_us / 1000), place.mark(c.began_us)
    c.doom, c.at = num(c.began + POSTPONE_MS), at and pages.read(at) or pages.first(c.here, c.f)
    c.is_again, c.has_left, c.has_changed = find(flags or '', 'a'), find(flags or '', 'l'), find(flags or '', 'c')
end

local function answer(c, scanned)
    local sum = c.sum
    local members = {'matched', num(sum.matched), 'done', num(sum.done), 'failed', num(sum.failed),
                     'reason', sum.reason and syntax.quote(sum.reason) or 'null', 'scanned', num(scanned),
                     'cursor', c.at.is_done and 'null' or write_cursor(c), 'key', pages.other_key(c.here, c.at)}
    for _, name in ipairs(COUNTS) do
        table.insert(members, name)
        table.insert(members, sum[name] > 0 and num(sum[name]))
    end
    return request.object(members)
end

-- `order` is as for public/change_one.lua, and `f` is its filter.
function change_matching.run(here, order, f)
    local c = {here = here, order = order, f = f, name = order.name_of_action, action = order.action,
               names_status = f.status, budget = syntax.soft_budget(MARKS), is_first = true,
               sum = {matched = 0, done = 0, failed = 0, needed = 0, kept_failures = 0, lone_children = 0,
                      left_by_number = 0}}
    local text, refusal
    if not filter.narrow({status = f.status}, c.action.states) then
        return request.invalid('status: the action is not for such tasks')
    elseif order.cursor then
        text, refusal = request.read_cursor(order.purpose, order.cursor)
    end
    if refusal then
        return refusal
    end
    filter.narrow(f, c.action.tried)
    resume(c, text)
    local scanned = 0
    for _ = 1, SEARCHES do
        if c.at.is_done or c.at.part ~= here.part or scanned >= SCAN or syntax.is_spent(c.budget) then
            break
        end
        c.is_last = c.phase == SWEEP or order.dry_run
        local n, is_stopped = pages.step(here, f, how(c), SCAN - scanned, c.at, function(row)
            return visit(c, row)
        end)
        scanned = scanned + n
        go_on(c)
        if is_stopped then
            break
        end
    end
    return answer(c, scanned)
end

return change_matching
