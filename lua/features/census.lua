-- Counts the tasks of a group, for stats and for the samples of the charts.
local keys = require 'base.keys'
local HOUR = require('base.numbers').HOUR
local num = require('base.numbers').num
local ranges = require 'base.ranges'
local reads = require 'base.reads'
local records = require 'base.records'
local priorities = require 'task.priorities'
local breaker = require 'features.breaker'
local measures = require 'features.measures'
local steps = require 'features.steps'

local find, match = string.find, string.match

local census = {}

-- ---- How a group is doing, for `sample` and `history` -------------------------

-- Parts of broadcasts are kept as tasks, and are none that somebody queued.
local function cast_parts(base)
    local n, casting = 0, redis.call('ZRANGE', base .. keys.CASTING, '0', '19')
    for _, text in ipairs(reads.fetch(base .. keys.STATE, casting)) do
        n = n + (text and tonumber(records.decode(text).open_copies or 0) or 0)
    end
    return n
end

-- Of so many workers, and of so many functions that nobody knows, the tasks are
-- counted one set after the other.
local SETS_COUNTED = 1000

-- What is in none of the sets that c has counted: all tasks less these.
local function uncounted(base, c)
    local n = redis.call('HLEN', base .. keys.TASK) - cast_parts(base) - c.queued
        - c.parked - c.assigned - c.running - c.limited
    for _, name in ipairs({keys.FINISHED, keys.IDS, keys.HELD, keys.WAITING,
                           keys.BROADCAST, keys.CASTING}) do
        n = n - redis.call('ZCARD', base .. name)
    end
    return math.max(n, 0)
end

-- How many tasks of these sets and lines cannot start before `far`, unless another one
-- runs first. n_lined: how many stand in all lines.
local function count_dormant(base, far, sets, lines, n_lined)
    local n, gates = 0, base .. keys.GATES
    for _, key in ipairs(sets) do
        n = n + redis.call('ZCOUNT', key, far, '+inf')
    end
    local n_far = redis.call('ZCOUNT', gates, far, '+inf')
    if n_far > 0 and n_far == redis.call('ZCARD', gates) then
        return n + n_lined -- time opens no gate
    end
    for i = 1, n_far > 0 and math.min(#lines, 200) or 0 do
        n = n + redis.call('ZCOUNT', base .. keys.LINE_OF .. lines[i], far, '+inf')
    end
    return n
end

-- Counts of a group now: what waits at any level or for a limit (limited: of these),
-- what is due of it, since when the oldest is, when the first is, what workers hold,
-- how many of them live. If asked: how many of the queued are dormant (features/steps.lua).
function census.count_tasks(base, now, wants_dormant)
    local c = {queued = 0, parked = 0, due = 0, assigned = 0, running = 0,
               limited = 0}
    local sets, t = {base .. keys.QUEUED, base .. keys.SUSPECTS}, num(now)
    local later = '(' .. num(now + 1)
    local levels = priorities.levels_of(base)
    for i = 1, #levels, 2 do
        if not find(levels[i], ':', 1, true) then
            sets[#sets + 1] = base .. keys.QUEUED_OF .. levels[i]
        end
    end
    local breakers
    for _, l in ipairs(redis.call('ZRANGE', base .. keys.LEVELS, '0',
                                  num(SETS_COUNTED - 1))) do
        local fn = match(l, ':([^@]+)')
        breakers = breakers or fn and breaker.read_breakers(base, now)
        local b = fn and breakers[fn]
        if b and b.is_over then
            sets[#sets + 1] = base .. keys.QUEUED_OF .. l
        elseif b then -- as with a limit, more workers would not help
            c.limited = c.limited + redis.call('ZCARD', base .. keys.QUEUED_OF .. l)
        elseif fn then
            c.parked = c.parked + redis.call('ZCARD', base .. keys.QUEUED_OF .. l)
        end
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
    local lines = redis.call('ZRANGE', base .. keys.LINES, '0', num(SETS_COUNTED - 1))
    for _, line in ipairs(lines) do
        c.limited = c.limited + redis.call('ZCARD', base .. keys.LINE_OF .. line)
    end
    c.live = redis.call('ZCOUNT', workers, t, '+inf')
    if redis.call('ZCARD', base .. keys.LINES) > SETS_COUNTED then
        c.limited = c.limited + uncounted(base, c)
    elseif redis.call('ZCARD', base .. keys.LEVELS) > SETS_COUNTED then
        c.parked = c.parked + uncounted(base, c)
    elseif redis.call('ZCARD', workers) > SETS_COUNTED then
        c.running = c.running + uncounted(base, c)
    end
    c.queued = c.queued + c.limited
    c.dormant = wants_dormant and count_dormant(base, num(now + steps.DORMANT_MS), sets,
                                                lines, c.limited - n_held)
    return c
end

-- One line: queued, due, running, since when the oldest has been due (ms, 0),
-- then counted since the start: queued, COMPLETED, FAILED, TIMEOUT, STOPPED,
-- EXPIRED, qs, rs, and qI=n, rI=n of buckets that are not empty. What was queued
-- is what there is and what has ended: no call has to count it.
function census.sample_of(base, now)
    local c = census.count_tasks(base, now)
    local ended = redis.call('HMGET', base .. keys.ENDED, 'COMPLETED', 'FAILED',
                             'TIMEOUT', 'STOPPED', 'EXPIRED')
    local total = redis.call('HLEN', base .. keys.TASK) - cast_parts(base)
        - redis.call('ZCARD', base .. keys.FINISHED)
        - redis.call('ZCARD', base .. keys.IDS)
    local line = num(c.queued) .. ' ' .. num(c.due) .. ' ' .. num(c.running)
        .. ' ' .. num(c.oldest or 0)
    for i = 1, 5 do
        total = total + tonumber(ended[i] or 0)
    end
    line = line .. ' ' .. num(math.max(total, 0))
    for i = 1, 5 do
        line = line .. ' ' .. (ended[i] or '0')
    end
    local fields, kinds = {'qs', 'rs'}, {'q', 'C', 'F', 'T', 'S', 'H'}
    for _, kind in ipairs(kinds) do
        for i = 1, #measures.BOUNDS + 1 do
            fields[#fields + 1] = kind .. num(i)
        end
    end
    local values = reads.fetch(base .. keys.MEASURES, fields)
    line = line .. ' ' .. (values[1] or '0') .. ' ' .. (values[2] or '0')
    local n, runs = #measures.BOUNDS + 1, {}
    for i = 2 + 5 * n + 1, #values do -- each H counts in q1, too
        values[3] = values[i] and num((values[3] or 0) + values[i]) or values[3]
    end
    for i = 1, n do
        if values[2 + i] then
            line = line .. ' q' .. num(i) .. '=' .. values[2 + i]
        end
        for kind = 1, 5 do
            runs[i] = (runs[i] or 0) + (values[2 + kind * n + i] or 0)
        end
    end
    for i = 1, n do
        if runs[i] > 0 then
            line = line .. ' r' .. num(i) .. '=' .. num(runs[i])
        end
    end
    return line
end

-- Rings of samples, each the line behind its time: steps (ms), how many, and for
-- how long they are of use.
census.RINGS = {{name = 'hour', step = 10000, n = 360},
               {name = 'day', step = 300000, n = 288},
               {name = 'month', step = HOUR, n = 720}}

return census
