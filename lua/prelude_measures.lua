-- How long tasks were due until they were started, and how
-- long their runs took, counted by function in the hash KEYS[1]:measures.
--
-- A field is KIND, for the group in all, or KIND FUNCTION with a blank between
-- (no function has one in its name):
--   qI          runs started that were due so long: bucket I
--   CI FI TI SI runs that took so long and were reported COMPLETED, FAILED,
--               TIMEOUT, STOPPED
--   HI          both q1 and CI, in one command: a run that was handed over. Such runs
--               count as started when they are reported
--   L           runs lost with their worker: how long they took nobody knows
--   qs rs       ms in all, of those started and of those reported
-- Besides: "bounds" (ms, up to which each bucket counts; the last has none),
-- "functions" (how many are told apart) and "f FUNCTION" (it is one of them).
-- A script adds to a field once, however many tasks it moves. Measures are no
-- truth: they never make a call fail (pcall), and are written last.

local OTHER, ENDS, new_tally, tally, tally_lost, count_run, count_tasks, sample_of, RINGS
do -- Lua has room for 200 names: others end with this file

local BOUNDS = {1, 2, 5, 10, 20, 50, 100, 200, 500, 1000, 2000, 5000, 10000,
                30000, 60000, 300000, 900000, 3600000}
local FUNCTIONS_MAX = 200
OTHER = '(other)' -- further ones, and those that nobody told
ENDS = {COMPLETED = 'C', FAILED = 'F', TIMEOUT = 'T', STOPPED = 'S'}

-- What runs of a kind and function this call has seen. Most are like the one
-- before: `at`, since when, as a number or text; `n` of them in a row.
new_tally = function(w, kind, fn)
    local t = {kind = kind, fn = fn ~= '' and fn or OTHER, at = '0', n = 0,
               sum = 0, first = #BOUNDS + 1, last = 0} -- buckets
    w.tallies = w.tallies or {}
    w.tallies[#w.tallies + 1] = t
    return t
end

local function bucket_of(ms)
    local i = 1
    while BOUNDS[i] and ms > BOUNDS[i] do
        i = i + 1
    end
    return i
end

local function close_row(t, now)
    if t.n > 0 then
        local since = tonumber(t.at) or tonumber(match(t.at, '%d+$')) or now
        local ms = math.max(now - since, 0)
        local i = bucket_of(ms)
        t[i] = (t[i] or 0) + t.n
        t.first, t.last = math.min(t.first, i), math.max(t.last, i)
        t.sum = t.sum + ms * t.n
        t.n = 0
    end
end

-- One more, since `at`.
tally = function(t, at, now)
    if at ~= t.at then
        close_row(t, now)
        t.at = at
    end
    t.n = t.n + 1
end

-- A run that was lost.
tally_lost = function(w, fn)
    w.lost = w.lost or {}
    w.lost[fn] = (w.lost[fn] or 0) + 1
end

-- nil: it cannot be counted. 1: the field is new.
local function count(key, field, n)
    local sum = redis.pcall('HINCRBY', key, field, num(n))
    return type(sum) == 'number' and (sum == n and 1 or 0) or nil
end

-- A function has come that had no such field. false: it is one too many.
local function is_told_apart(key, fn)
    if redis.pcall('HSTRLEN', key, 'f ' .. fn) ~= 0 then
        return true
    elseif fn ~= OTHER and (tonumber(redis.pcall('HGET', key, 'functions')
            or 0) or 0) >= FUNCTIONS_MAX then
        return false
    end
    redis.pcall('HSET', key, 'f ' .. fn, '1')
    redis.pcall('HINCRBY', key, 'functions', fn ~= OTHER and '1' or '0')
    -- Also, a field of more than 64 bytes makes it a table for good: to be
    -- searched from end to end would cost more than all else here.
    redis.pcall('HSETNX', key, 'bounds', table.concat(BOUNDS, ' '))
    return true
end

-- Adds to KIND FUNCTION; returns the function as which it was counted.
local function count_for(key, kind, fn, n)
    local is_new = count(key, kind .. ' ' .. fn, n)
    if is_new == 1 and not is_told_apart(key, fn) then
        redis.pcall('HDEL', key, kind .. ' ' .. fn)
        return count_for(key, kind, OTHER, n)
    end
    return is_new and fn
end

-- One run that took so many ms, without a writer.
count_run = function(base, kind, fn, ms)
    local key, field = base .. ':measures', kind .. num(bucket_of(ms))
    fn = count_for(key, field, fn, 1)
    count(key, field, 1)
    if fn and ms > 0 then
        count_for(key, 'rs', fn, ms)
        count(key, 'rs', ms)
    end
end

-- Called by flush, last.
count_runs = function(w, now)
    local key, total = w.base .. ':measures', {}
    local function add(kind, fn, n)
        total[kind] = (total[kind] or 0) + n
        return fn and count_for(key, kind, fn, n)
    end
    for _, t in ipairs(w.tallies or {}) do
        close_row(t, now)
        local fn = t.fn
        for i = t.first, t.last do
            if t[i] then
                fn = add(t.kind .. num(i), fn, t[i])
            end
        end
        if t.sum > 0 then
            add(t.kind == 'q' and 'qs' or 'rs', fn, t.sum)
        end
    end
    for fn, n in pairs(w.lost or {}) do
        add('L', fn, n)
    end
    for kind, n in pairs(total) do
        count(key, kind, n)
    end
end

-- ---- How a group is doing, for `sample` and `history` -------------------------

-- Parts of broadcasts are kept as tasks, and are none that somebody queued.
local function cast_parts(base)
    local n, casting = 0, redis.call('ZRANGE', base .. ':casting', '0', '19')
    for _, text in ipairs(fetch(base .. ':state', casting)) do
        n = n + (text and tonumber(decode(text).open or 0) or 0)
    end
    return n
end

-- Of so many workers, and of so many functions that nobody knows, the tasks are
-- counted one set after the other.
local SETS_COUNTED = 1000

-- What is in none of the sets that c has counted: all tasks less these.
local function uncounted(base, c)
    local n = redis.call('HLEN', base .. ':task') - cast_parts(base) - c.queued
        - c.parked - c.assigned - c.running - c.limited
    for _, name in ipairs({':finished', ':ids', ':held', ':waiting',
                           ':broadcast', ':casting'}) do
        n = n - redis.call('ZCARD', base .. name)
    end
    return math.max(n, 0)
end

-- How many tasks of these sets and lines cannot start before `far`, unless another one
-- runs first. n_lined: how many stand in all lines.
local function count_dormant(base, far, keys, lines, n_lined)
    local n, gates = 0, base .. ':gates'
    for _, key in ipairs(keys) do
        n = n + redis.call('ZCOUNT', key, far, '+inf')
    end
    local n_far = redis.call('ZCOUNT', gates, far, '+inf')
    if n_far > 0 and n_far == redis.call('ZCARD', gates) then
        return n + n_lined -- time opens no gate
    end
    for i = 1, n_far > 0 and math.min(#lines, 200) or 0 do
        n = n + redis.call('ZCOUNT', base .. ':line:' .. lines[i], far, '+inf')
    end
    return n
end

-- Counts of a group now: what waits at any level or for a limit (limited: of these),
-- what is due of it, since when the oldest is, when the first is, what workers hold,
-- how many of them live. If asked: how many of the queued are dormant (prelude_steps.lua).
count_tasks = function(base, now, wants_dormant)
    local c = {queued = 0, parked = 0, due = 0, assigned = 0, running = 0,
               limited = 0}
    local keys, t = {base .. ':queued', base .. ':suspects'}, num(now)
    local later = '(' .. num(now + 1)
    local levels = levels_of(base)
    for i = 1, #levels, 2 do
        if not find(levels[i], ':', 1, true) then
            keys[#keys + 1] = base .. ':queued:' .. levels[i]
        end
    end
    local breakers
    for _, l in ipairs(redis.call('ZRANGE', base .. ':levels', '0',
                                  num(SETS_COUNTED - 1))) do
        local fn = match(l, ':([^@]+)')
        breakers = breakers or fn and read_breakers(base, now)
        local b = fn and breakers[fn]
        if b and b.is_over then
            keys[#keys + 1] = base .. ':queued:' .. l
        elseif b then -- as with a limit, more workers would not help
            c.limited = c.limited + redis.call('ZCARD', base .. ':queued:' .. l)
        elseif fn then
            c.parked = c.parked + redis.call('ZCARD', base .. ':queued:' .. l)
        end
    end
    for _, key in ipairs(keys) do
        c.queued = c.queued + redis.call('ZCARD', key)
        c.due = c.due + redis.call('ZCOUNT', key, '-inf', later)
        local score = tonumber(first_score(key) or nil)
        if score and (not c.first or score < c.first) then
            c.first = score
        end
    end
    if c.first and c.first <= now then
        c.oldest = c.first
    end
    local workers = base .. ':workers'
    for _, worker in ipairs(redis.call('ZRANGE', workers, '0',
                                       num(SETS_COUNTED - 1))) do
        c.assigned = c.assigned
            + redis.call('SCARD', base .. ':assigned:' .. worker)
        c.running = c.running
            + redis.call('SCARD', base .. ':running:' .. worker)
    end
    local n_held = c.limited
    local lines = redis.call('ZRANGE', base .. ':lines', '0', num(SETS_COUNTED - 1))
    for _, line in ipairs(lines) do
        c.limited = c.limited + redis.call('ZCARD', base .. ':line:' .. line)
    end
    c.live = redis.call('ZCOUNT', workers, t, '+inf')
    if redis.call('ZCARD', base .. ':lines') > SETS_COUNTED then
        c.limited = c.limited + uncounted(base, c)
    elseif redis.call('ZCARD', base .. ':levels') > SETS_COUNTED then
        c.parked = c.parked + uncounted(base, c)
    elseif redis.call('ZCARD', workers) > SETS_COUNTED then
        c.running = c.running + uncounted(base, c)
    end
    c.queued = c.queued + c.limited
    c.dormant = wants_dormant and count_dormant(base, num(now + DORMANT_MS), keys,
                                                lines, c.limited - n_held)
    return c
end

-- One line: queued, due, running, since when the oldest has been due (ms, 0),
-- then counted since the start: queued, COMPLETED, FAILED, TIMEOUT, STOPPED,
-- EXPIRED, qs, rs, and qI=n, rI=n of buckets that are not empty. What was queued
-- is what there is and what has ended: no call has to count it.
sample_of = function(base, now)
    local c = count_tasks(base, now)
    local ended = redis.call('HMGET', base .. ':ended', 'COMPLETED', 'FAILED',
                             'TIMEOUT', 'STOPPED', 'EXPIRED')
    local total = redis.call('HLEN', base .. ':task') - cast_parts(base)
        - redis.call('ZCARD', base .. ':finished')
        - redis.call('ZCARD', base .. ':ids')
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
        for i = 1, #BOUNDS + 1 do
            fields[#fields + 1] = kind .. num(i)
        end
    end
    local values = fetch(base .. ':measures', fields)
    line = line .. ' ' .. (values[1] or '0') .. ' ' .. (values[2] or '0')
    local n, runs = #BOUNDS + 1, {}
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
RINGS = {{name = 'hour', step = 10000, n = 360},
               {name = 'day', step = 300000, n = 288},
               {name = 'month', step = HOUR, n = 720}}

end
