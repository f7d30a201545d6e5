-- Counts the tasks of a group, for the verb stats and for the samples of the charts. No
-- function here writes.
local keys = require 'base.keys'
local num = require('base.numbers').num
local ranges = require 'base.ranges'
local reads = require 'base.reads'
local records = require 'base.records'
local priorities = require 'task.priorities'
local breaker = require 'features.limits.breaker'
local demand = require 'features.limits.demand'
local limit_totals = require 'features.limits.limit_totals'
local offers = require 'features.fleet.offers'
local patch_waits = require 'features.workflows.patch_waits'
local steps = require 'features.workflows.steps'
local undo_waits = require 'features.workflows.undo_waits'

local find, match = string.find, string.match

local census = {}

-- A call counts the tasks of at most this many workers, and this many queues.
local SETS_COUNTED = 1000
-- With more lines (features/limits/limits.lua) than this, a call counts their tasks as those that
-- are nowhere else. If the lines are few, it can do the same for the queues of parked tasks.
local FEW = 200
local BROADCASTS_COUNTED = 20
local PARKED_TIMED = 200 -- how many queues of parked tasks longest_hold searches
local DORMANT_LINES = 200 -- how many lines of limits count_dormant searches

-- Returns how many copies the running broadcasts have. Copies are stored like tasks, but
-- nobody has queued them, so the counts leave them out.
function census.count_copies(base)
    local casting = redis.call('ZRANGE', base .. keys.CASTING, '0', num(BROADCASTS_COUNTED - 1))
    local n = 0
    for _, text in ipairs(reads.fetch(base .. keys.STATE, casting)) do
        n = n + (text and tonumber(records.decode(text).open_copies or 0) or 0)
    end
    return n
end

-- Returns how many of the group's tasks are missing from the counts in `c`. Tasks are missing if
-- the group has more sets of one kind than a call counts.
local function uncounted(base, c)
    local n = redis.call('HLEN', base .. keys.TASK) - census.count_copies(base) - c.queued
        - c.parked - c.assigned - c.running - c.limited
    for _, name in ipairs({keys.FINISHED, keys.IDS, keys.HELD, keys.WAITING,
                           keys.BROADCAST, keys.CASTING}) do
        n = n - redis.call('ZCARD', base .. name)
    end
    return math.max(n, 0)
end

-- Returns how many queued tasks are *dormant*: they will not start before `far`, a time years
-- from now. A worker that drains its group does not wait for such tasks. A task is dormant if it
-- is not due before `far`, or if it waits for a limit that will have no room before `far`.
--   sets     the keys of the ordinary queues
--   lines    the names of the lines, in which tasks wait for limits (features/limits/limits.lua)
--   n_lined  how many tasks are in all lines together
local function count_dormant(base, far, sets, lines, n_lined)
    local n, timers = 0, base .. keys.TIMERS
    for _, key in ipairs(sets) do
        n = n + redis.call('ZCOUNT', key, far, '+inf')
    end
    local n_far = redis.call('ZCOUNT', timers, far, '+inf')
    if n_far > 0 and n_far == redis.call('ZCARD', timers)
        and redis.call('ZCARD', base .. keys.READY) == 0 then
        -- No line gets a look before `far`, so every task in a line is dormant.
        return n + n_lined
    end
    for i = 1, n_far > 0 and math.min(#lines, DORMANT_LINES) or 0 do
        n = n + redis.call('ZCOUNT', base .. keys.LINE_OF .. lines[i], far, '+inf')
    end
    return n
end

-- Returns the longest time that a task has been due, among those that are parked in the queues
-- `parked` or wait in the `lines` of limits.
local function longest_hold(base, now, parked, lines)
    local wait = limit_totals.longest_wait(base, now, lines)
    for i = 1, math.min(#parked, PARKED_TIMED) do
        local first = ranges.first_score(base .. keys.QUEUED_OF .. parked[i])
        wait = math.max(wait, now - tonumber(first or now))
    end
    return wait
end

-- Returns a table of counts:
--   queued    the tasks that wait for a worker, their time, a limit or a breaker
--   limited   the queued tasks that wait for a limit or a breaker
--   due       the queued tasks that are due and not counted in `limited`
--   due_held  those of `limited` that are due. If the lines are many, all their tasks count
--   behind, behind_wait  see features/limits/demand.lua
--   first     the earliest due time of the queued tasks not counted in `limited`, or nil
--   oldest    since when the oldest of the queued and parked tasks has been due, or nil
--   parked    the tasks that no worker could run. Those that only wait for a free process count
--             as queued, but not with `wants_dormant`: a worker that drains does not wait for them
--   assigned, running
--   live      the workers whose lease has not ended
--   dormant   with `wants_dormant`: the queued tasks that are dormant
--             (features/workflows/steps.lua), or wait for code that has a patch
-- `parked` also has the workflows that lack the function of an undo. With `tried_ms`, those that have not
-- been tried within that time count as queued.
function census.count_tasks(base, now, wants_dormant, tried_ms)
    local c = {queued = 0, parked = 0, due = 0, assigned = 0, running = 0,
               limited = 0, due_held = 0}
    local sets, now_text = {base .. keys.QUEUED, base .. keys.SUSPECTS}, num(now)
    local later = '(' .. num(now + 1)
    local levels = priorities.levels_of(base)
    for i = 1, #levels, 2 do
        if not find(levels[i], ':', 1, true) then
            sets[#sets + 1] = base .. keys.QUEUED_OF .. levels[i]
        end
    end
    local breakers, served, parked, unserved = nil, nil, {}, {}
    for _, level in ipairs(redis.call('ZRANGE', base .. keys.LEVELS, '0',
                                  num(SETS_COUNTED - 1))) do
        local fn = match(level, ':([^@]+)')
        breakers = breakers or fn and breaker.read_breakers(base, now)
        local b = fn and breakers[fn]
        parked[#parked + 1] = fn and level
        local plain = not b and not wants_dormant
            and (match(level, '%d:([^@]+)$') or match(level, '%d:([^@]+)@~'))
        served = served or plain and offers.functions_served(base, now)
        if b and b.is_over or plain and plain == fn and served[fn] then
            sets[#sets + 1] = base .. keys.QUEUED_OF .. level
        elseif b then
            -- A circuit breaker holds these tasks. They count as `limited`, because more workers
            -- would not help them, just as with a limit.
            c.limited = c.limited + redis.call('ZCARD', base .. keys.QUEUED_OF .. level)
            c.due_held = c.due_held
                + redis.call('ZCOUNT', base .. keys.QUEUED_OF .. level, '-inf', later)
        elseif fn then
            unserved[#unserved + 1] = level
        end
    end
    local lines = redis.call('ZRANGE', base .. keys.LINES, '0', num(FEW))
    local has_many_lines = #lines > FEW
    local has_many_parked = #unserved > FEW and not has_many_lines
    for _, level in ipairs(has_many_parked and {} or unserved) do
        c.parked = c.parked + redis.call('ZCARD', base .. keys.QUEUED_OF .. level)
    end
    for _, key in ipairs(sets) do
        c.queued = c.queued + redis.call('ZCARD', key)
        c.due = c.due + redis.call('ZCOUNT', key, '-inf', later)
        local score = tonumber(ranges.first_score(key) or nil)
        if score and (not c.first or score < c.first) then
            c.first = score
        end
    end
    if c.first and c.first <= now then
        c.oldest = c.first
    end
    local workers = base .. keys.WORKERS
    for _, worker in ipairs(redis.call('ZRANGE', workers, '0',
                                       num(SETS_COUNTED - 1))) do
        c.assigned = c.assigned
            + redis.call('SCARD', base .. keys.ASSIGNED_OF .. worker)
        c.running = c.running
            + redis.call('SCARD', base .. keys.RUNNING_OF .. worker)
    end
    local n_held = c.limited
    for _, line in ipairs(has_many_lines and {} or lines) do
        c.limited = c.limited + redis.call('ZCARD', base .. keys.LINE_OF .. line)
        c.due_held = c.due_held + redis.call('ZCOUNT', base .. keys.LINE_OF .. line, '-inf', later)
    end
    local held_for = longest_hold(base, now, parked, lines)
    breakers = breakers or (tonumber(redis.pcall('HLEN', base .. keys.BREAKERS)) or 0) > 0
        and breaker.read_breakers(base, now)
    for _, fn in ipairs(breakers or {}) do
        held_for = math.max(held_for, breaker.wait_in_trials(base, breakers[fn], now))
    end
    if held_for > 0 then
        c.oldest = math.min(c.oldest or now, now - held_for)
    end
    c.live = redis.call('ZCOUNT', workers, now_text, '+inf')
    -- If there were too many sets of one kind, assume that the tasks that were not counted are in
    -- sets of that kind.
    if has_many_lines then
        local in_lines = uncounted(base, c)
        c.limited, c.due_held = c.limited + in_lines, c.due_held + in_lines
    elseif has_many_parked or redis.call('ZCARD', base .. keys.LEVELS) > SETS_COUNTED then
        c.parked = c.parked + uncounted(base, c)
    elseif redis.call('ZCARD', workers) > SETS_COUNTED then
        c.running = c.running + uncounted(base, c)
    end
    local n_lacking = math.min(undo_waits.count_lacking(base, now, tried_ms), c.queued + c.limited)
    c.queued, c.parked = c.queued + c.limited - n_lacking, c.parked + n_lacking
    if wants_dormant then
        local far = now + steps.DORMANT_MS
        c.dormant = math.min(c.queued, count_dormant(base, num(far), sets, lines, c.limited - n_held)
                                       + patch_waits.count(base, now, far))
    end
    local startable
    startable, c.behind, c.behind_wait = demand.in_lines(base, now)
    startable = math.min(startable, c.due_held)
    if startable > 0 then
        c.due, c.limited, c.due_held = c.due + startable, c.limited - startable,
            c.due_held - startable
        c.first = math.min(c.first or now, now - c.behind_wait)
    end
    return c
end

-- Returns what count_tasks() would, with one command, for a group whose tasks have all ended.
function census.count_none(base, now, wants_dormant)
    return {queued = 0, parked = 0, due = 0, assigned = 0, running = 0, limited = 0, due_held = 0,
            behind = 0, behind_wait = 0,
            live = redis.call('ZCOUNT', base .. keys.WORKERS, num(now), '+inf'),
            dormant = wants_dormant and 0}
end

return census
