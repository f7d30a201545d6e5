-- Measures how long tasks wait from their due time to their start, and how long their runs
-- take. The hash :measures has histograms of both. Its field "KIND" counts for the whole
-- group, and "KIND FUNCTION" for one function. With I as the number of a bucket, the kinds
-- are:
--   qI           runs that started after a wait in that bucket
--   CI FI TI SI  runs with a duration in that bucket that were reported as COMPLETED, FAILED,
--                TIMEOUT or STOPPED
--   HI           completed runs that were handed over (features/offers.lua). Each counts as
--                both q1 and CI, which saves a command
--   L            runs that were lost with their worker, and have no known duration
--   gC gF gT     runs of schedules that were COMPLETED, FAILED or TIMEOUT, and after which the
--                schedule went on to its next run. No count of ended tasks has these
--   aF aT        runs that were FAILED or TIMEOUT, and are tried again
--   qs, rs       the sums of all waits and of all durations, in ms
--
-- The hash has four more kinds of fields:
--   bounds      the upper bound of each bucket but the last, in ms
--   functions   how many functions have counts of their own
--   f FUNCTION  exists for each of these functions
--   w FUNCTION  two *spans*, the older one first, each as "SINCE COMPLETED FAILED": when it began,
--               how many runs of the function had completed by then, and how many have failed
--               since. Only a failed run writes the field. It begins a span after SPAN_MS
--
-- A call adds to each field about once, however many tasks it moves. Measures must never
-- make a call fail, so they are written last and with pcall.
local keys = require 'base.keys'
local num = require('base.numbers').num

local match = string.match

local measures = {}

local FUNCTIONS_MAX = 200 -- how many functions get counts of their own
local SPAN_MS = 300000

measures.BOUNDS = {1, 2, 5, 10, 20, 50, 100, 200, 500, 1000, 2000, 5000, 10000,
                   30000, 60000, 300000, 900000, 3600000}
measures.OTHER = '(other)' -- stands for further functions, and for unknown ones
measures.ENDS = {COMPLETED = 'C', FAILED = 'F', TIMEOUT = 'T', STOPPED = 'S'}

-- Returns a *tally*, in which a call collects the runs of one kind and function for the
-- flush.
--
-- The tally `t` has these fields:
--   t[I]         how many runs fall into bucket I
--   first, last  the lowest and the highest I that is used
--   sum          the ms of all runs together
--   at, n        the current *row*: the last n runs, which all began at the time `at`
-- Most runs began at the same time as the run before them. So the tally only counts such runs in
-- `n`, and looks up their bucket once, when the row ends.
function measures.new_tally(w, kind, fn)
    local t = {kind = kind, fn = fn ~= '' and fn or measures.OTHER, at = '0', n = 0,
               sum = 0, first = #measures.BOUNDS + 1, last = 0}
    w.tallies = w.tallies or {}
    w.tallies[#w.tallies + 1] = t
    return t
end

-- Returns the number of the bucket for a duration.
local function bucket_of(ms)
    local i = 1
    while measures.BOUNDS[i] and ms > measures.BOUNDS[i] do
        i = i + 1
    end
    return i
end

-- Moves the current row of a tally into its bucket.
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

-- Counts one wait or run that has lasted from `at` until now. `at` is a number, or a text
-- that ends with the time.
function measures.tally(t, at, now)
    if at ~= t.at then
        close_row(t, now)
        t.at = at
    end
    t.n = t.n + 1
end

-- Counts n more waits or runs that began at the same time as the one counted last.
function measures.tally_again(t, n)
    t.n = t.n + n
end

-- Counts a run under a kind that has no buckets.
local function tally_untimed(w, kind, fn)
    local field = kind .. ' ' .. fn
    w.untimed = w.untimed or {}
    w.untimed[field] = (w.untimed[field] or 0) + 1
end

-- Counts a run that was lost with its worker.
function measures.tally_lost(w, fn)
    tally_untimed(w, 'L', fn)
end

-- Counts a run after which its task is queued again. No count of ended tasks has such a run.
function measures.tally_requeued(w, r, fn, status)
    if r.settled_as and r.settled_as ~= 'STOPPED' then -- series.judge sets it for schedules.
        tally_untimed(w, 'g' .. measures.ENDS[r.settled_as], fn)
    elseif status == 'FAILED' or status == 'TIMEOUT' then
        tally_untimed(w, 'a' .. measures.ENDS[status], fn)
    end
end

-- Returns how many runs of the group were COMPLETED, FAILED and TIMEOUT, and have not ended their
-- tasks.
function measures.requeued_runs(base)
    local n = redis.pcall('HMGET', base .. keys.MEASURES, 'gC', 'gF', 'gT', 'aF', 'aT')
    for i = 1, 5 do
        n[i] = tonumber(n[i] or 0) or 0
    end
    return n[1], n[2] + n[4], n[3] + n[5]
end

-- Adds n to a field. Returns 1 if the field is new, 0 if it is not, and nil if Redis fails.
local function count(key, field, n)
    local sum = redis.pcall('HINCRBY', key, field, num(n))
    return type(sum) == 'number' and (sum == n and 1 or 0) or nil
end

-- Returns true if the function has counts of its own, or can get them now. Returns false if
-- the group has too many functions.
local function admit_function(key, fn)
    if redis.pcall('HSTRLEN', key, 'f ' .. fn) ~= 0 then
        return true
    elseif fn ~= measures.OTHER and (tonumber(redis.pcall('HGET', key, 'functions')
            or 0) or 0) >= FUNCTIONS_MAX then
        return false
    end
    redis.pcall('HSET', key, 'f ' .. fn, '1')
    redis.pcall('HINCRBY', key, 'functions', fn ~= measures.OTHER and '1' or '0')
    -- The field `bounds` has a useful side effect. Redis keeps a small hash in a compact form
    -- that it has to search from end to end, which would cost more than all other work here. A
    -- value of over 64 bytes, like this one, makes Redis switch to a real hash table.
    redis.pcall('HSETNX', key, 'bounds', table.concat(measures.BOUNDS, ' '))
    return true
end

-- Adds n to the field "KIND FUNCTION". Returns the function under which n was counted, which
-- may be OTHER, or nil if Redis fails.
local function count_for(key, kind, fn, n)
    local is_new = count(key, kind .. ' ' .. fn, n)
    if is_new == 1 and not admit_function(key, fn) then
        redis.pcall('HDEL', key, kind .. ' ' .. fn)
        return count_for(key, kind, measures.OTHER, n)
    end
    return is_new and fn
end

-- Counts one run of `ms` at once. This is for fast/lone.lua, which has no writer.
function measures.count_run(base, kind, fn, ms)
    local key, field = base .. keys.MEASURES, kind .. num(bucket_of(ms))
    fn = count_for(key, field, fn, 1)
    count(key, field, 1)
    if fn and ms > 0 then
        count_for(key, 'rs', fn, ms)
        count(key, 'rs', ms)
    end
end

-- Returns how many runs of a function have ever completed.
local function count_completed(key, fn)
    local fields, sum = {}, 0
    for i = 1, #measures.BOUNDS + 1 do
        fields[2 * i - 1], fields[2 * i] = 'C' .. num(i) .. ' ' .. fn, 'H' .. num(i) .. ' ' .. fn
    end
    for _, n in ipairs(redis.pcall('HMGET', key, unpack(fields))) do
        sum = sum + (tonumber(n or 0) or 0)
    end
    return sum
end

-- Returns the six numbers of a field "w FUNCTION", or zeros.
local function read_spans(text)
    local s = {match(type(text) == 'string' and text or '', '^(%d+) (%d+) (%d+) (%d+) (%d+) (%d+)$')}
    for i = 1, 6 do
        s[i] = tonumber(s[i] or 0)
    end
    return s
end

local function note_failures(key, fn, n, now)
    local s = read_spans(redis.pcall('HGET', key, 'w ' .. fn))
    if math.abs(now - s[4]) >= SPAN_MS then
        s = {s[4], s[5], s[6], now, count_completed(key, fn), 0}
    end
    redis.pcall('HSET', key, 'w ' .. fn,
                string.format('%d %d %d %d %d %d', s[1], s[2], s[3] + n, s[4], s[5], s[6] + n))
end

-- Takes the field "w FUNCTION". Returns how many runs have failed and how many have completed in
-- the longest span that is under twice SPAN_MS old, or nothing if there is none.
function measures.recent_runs(key, fn, text, now)
    local s = read_spans(text)
    for i = 1, 4, 3 do
        if math.abs(now - s[i]) < 2 * SPAN_MS then
            return s[i + 2], math.max(count_completed(key, fn) - s[i + 1], 0)
        end
    end
end

-- Writes the tallies and the untimed runs of a call. The flush calls this.
function measures.count_runs(w, now)
    local key, total = w.base .. keys.MEASURES, {}
    local function add(kind, fn, n)
        total[kind] = (total[kind] or 0) + n
        return fn and count_for(key, kind, fn, n)
    end
    for _, t in ipairs(w.tallies or {}) do
        close_row(t, now)
        local fn, n = t.fn, 0
        for i = t.first, t.last do
            if t[i] then
                fn, n = add(t.kind .. num(i), fn, t[i]), n + t[i]
            end
        end
        if fn and n > 0 and (t.kind == 'F' or t.kind == 'T') then
            note_failures(key, fn, n, now)
        end
        if t.sum > 0 then
            add(t.kind == 'q' and 'qs' or 'rs', fn, t.sum)
        end
    end
    for field, n in pairs(w.untimed or {}) do
        local kind, fn = match(field, '^(%S+) (.*)$')
        add(kind, fn, n)
    end
    for kind, n in pairs(total) do
        count(key, kind, n)
    end
end

return measures
