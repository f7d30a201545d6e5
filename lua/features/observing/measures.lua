-- Measures how long tasks wait from their due time to their start, and how long their runs
-- take. The hash :measures has histograms of both. Its field "KIND" counts for the whole
-- group, and "KIND FUNCTION" for one function. With I as the number of a bucket, the kinds
-- are:
--   qI           runs that started after a wait in that bucket
--   CI FI TI SI  runs with a duration in that bucket that were reported as COMPLETED, FAILED,
--                TIMEOUT or STOPPED
--   HI           completed runs that were handed over (features/fleet/offers.lua). Each counts as
--                both q1 and CI, which saves a command
--   L            runs that were lost with their worker, and have no known duration
--   U            workflows that have begun to undo their work, whatever their function
--   gC gF gT     runs of schedules that were COMPLETED, FAILED or TIMEOUT, and after which the
--                schedule went on to its next run. No count of ended tasks has these
--   aF aT        runs that were FAILED or TIMEOUT, and are tried again
--   bF bT        the same for a step of a workflow that is retried for the first time, or whose
--                timeout or crash the workflow gets as StepFailed, and for a run that holds a limit
--                at no cost. A healthy fleet has some of these, so the samples and the spans leave them out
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

-- Bucket I has the durations above UPPER[I - 1], up to UPPER[I].
local UPPER = {[0] = -1, unpack(measures.BOUNDS)}
UPPER[#UPPER + 1] = math.huge

-- Returns a *tally*, in which a call collects the runs of one kind and function for the
-- flush. Its fields are:
--   sum        the ms of all runs together
--   bucket, n  the bucket of the last run, and how many runs in a row have fallen into it
--   earlier    bucket -> how many of the runs before that row have fallen into it
-- Callers may add fields of their own.
function measures.new_tally(w, kind, fn)
    local t = {kind = kind, fn = fn ~= '' and fn or measures.OTHER, sum = 0, bucket = 1, n = 0,
               earlier = false}
    if w.tallies then
        w.tallies[#w.tallies + 1] = t
    else
        w.tallies = {t}
    end
    return t
end

-- Returns the number of the bucket for a duration. The search begins at the bucket i.
local function bucket_of(ms, i)
    while ms > UPPER[i] do
        i = i + 1
    end
    while ms <= UPPER[i - 1] do
        i = i - 1
    end
    return i
end

-- Counts n waits or runs, by default one, that have lasted from `at` until now. `at` is a number,
-- or a number as text.
function measures.tally(t, at, now, n)
    local ms, last = now - at, t.bucket
    ms, n = ms > 0 and ms or 0, n or 1
    t.sum = t.sum + ms * n
    if ms <= UPPER[last] and ms > UPPER[last - 1] then
        t.n = t.n + n
        return
    elseif t.n > 0 then
        t.earlier = t.earlier or {}
        t.earlier[last] = (t.earlier[last] or 0) + t.n
    end
    t.bucket, t.n = bucket_of(ms, last), n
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

-- Counts a workflow that begins to undo its work.
function measures.tally_undo(w)
    tally_untimed(w, 'U', measures.OTHER)
end

-- Counts a run after which its task is queued again. No count of ended tasks has such a run.
function measures.tally_requeued(w, r, fn, status)
    if r.settled_as and r.settled_as ~= 'STOPPED' then -- series.judge sets it for schedules.
        tally_untimed(w, 'g' .. measures.ENDS[r.settled_as], fn)
    elseif status == 'FAILED' or status == 'TIMEOUT' then
        tally_untimed(w, 'a' .. measures.ENDS[status], fn)
    end
end

-- Takes the place of tally_requeued for a run of the tally `t` that counts as bF or bT.
function measures.tally_harmless(w, t)
    t.n_harmless = (t.n_harmless or 0) + 1
    tally_untimed(w, 'b' .. t.kind, t.fn)
end

-- Returns how many runs of the group were COMPLETED, FAILED and TIMEOUT, and have not ended their
-- tasks. Those of the kinds bF and bT are not among them, and follow as a fourth number.
function measures.requeued_runs(base)
    local n = redis.pcall('HMGET', base .. keys.MEASURES, 'gC', 'gF', 'gT', 'aF', 'aT', 'bF', 'bT')
    for i = 1, 7 do
        n[i] = tonumber(n[i] or 0) or 0
    end
    return n[1], n[2] + n[4], n[3] + n[5], n[6] + n[7]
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

-- Adds n to the field "KIND FUNCTION", and to the field "KIND" of the whole group. With the table
-- `totals`, the latter is only noted there. Returns the function under which n was counted, which
-- may be OTHER, or nil if Redis fails.
local function count(key, kind, fn, n, totals)
    local text, field = num(n), kind .. ' ' .. fn
    local sum = redis.pcall('HINCRBY', key, field, text)
    if sum == n and not admit_function(key, fn) then -- The field is new.
        redis.pcall('HDEL', key, field)
        return count(key, kind, measures.OTHER, n, totals)
    elseif totals then
        totals[kind] = (totals[kind] or 0) + n
    else
        redis.pcall('HINCRBY', key, kind, text)
    end
    return type(sum) == 'number' and fn or nil
end

-- Counts one run of `ms` at once. This is for fast/lone.lua, which has no writer.
function measures.count_run(base, kind, fn, ms)
    local key, field = base .. keys.MEASURES, kind .. num(bucket_of(ms > 0 and ms or 0, 1))
    fn = count(key, field, fn, 1)
    if fn and ms > 0 then
        count(key, 'rs', fn, ms)
    end
end

-- Returns how many runs of a function have ever completed.
function measures.count_completed(key, fn)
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
        s = {s[4], s[5], s[6], now, measures.count_completed(key, fn), 0}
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
            return s[i + 2], math.max(measures.count_completed(key, fn) - s[i + 1], 0)
        end
    end
end

local function count_tally(key, t, now, totals)
    local kind, n = t.kind, t.n
    local fn = n > 0 and count(key, kind .. num(t.bucket), t.fn, n, totals)
    for i = 1, fn and t.earlier and #UPPER or 0 do
        if t.earlier[i] then
            count(key, kind .. num(i), fn, t.earlier[i], totals)
            n = n + t.earlier[i]
        end
    end
    if fn and (kind == 'F' or kind == 'T') and n ~= t.n_harmless then
        note_failures(key, fn, n - (t.n_harmless or 0), now)
    end
    if fn and t.sum > 0 then
        count(key, kind == 'q' and 'qs' or 'rs', fn, t.sum, totals)
    end
end

-- Writes the tallies and the untimed runs of a call. The flush calls this.
function measures.count_runs(w, now)
    local key, tallies = w.base .. keys.MEASURES, w.tallies
    local totals = (w.untimed or tallies[2]) and {}
    for i = 1, tallies and #tallies or 0 do
        count_tally(key, tallies[i], now, totals)
    end
    if not totals then
        return
    end
    for field, n in pairs(w.untimed or {}) do
        local kind, fn = match(field, '^(%S+) (.*)$')
        count(key, kind, fn, n, totals)
    end
    for kind, n in pairs(totals) do
        redis.pcall('HINCRBY', key, kind, num(n))
    end
end

return measures
