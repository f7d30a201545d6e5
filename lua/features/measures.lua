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
local keys = require 'base.keys'
local num = require('base.numbers').num

local match = string.match

local measures = {}

measures.BOUNDS = {1, 2, 5, 10, 20, 50, 100, 200, 500, 1000, 2000, 5000, 10000,
                30000, 60000, 300000, 900000, 3600000}
local FUNCTIONS_MAX = 200
measures.OTHER = '(other)' -- further ones, and those that nobody told
measures.ENDS = {COMPLETED = 'C', FAILED = 'F', TIMEOUT = 'T', STOPPED = 'S'}

-- What runs of a kind and function this call has seen. Most are like the one
-- before: `at`, since when, as a number or text; `n` of them in a row.
function measures.new_tally(w, kind, fn)
    local t = {kind = kind, fn = fn ~= '' and fn or measures.OTHER, at = '0', n = 0,
               sum = 0, first = #measures.BOUNDS + 1, last = 0} -- buckets
    w.tallies = w.tallies or {}
    w.tallies[#w.tallies + 1] = t
    return t
end

local function bucket_of(ms)
    local i = 1
    while measures.BOUNDS[i] and ms > measures.BOUNDS[i] do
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
function measures.tally(t, at, now)
    if at ~= t.at then
        close_row(t, now)
        t.at = at
    end
    t.n = t.n + 1
end

-- n more, since the same time as the last one.
function measures.tally_again(t, n)
    t.n = t.n + n
end

-- A run that was lost.
function measures.tally_lost(w, fn)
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
    elseif fn ~= measures.OTHER and (tonumber(redis.pcall('HGET', key, 'functions')
            or 0) or 0) >= FUNCTIONS_MAX then
        return false
    end
    redis.pcall('HSET', key, 'f ' .. fn, '1')
    redis.pcall('HINCRBY', key, 'functions', fn ~= measures.OTHER and '1' or '0')
    -- Also, a field of more than 64 bytes makes it a table for good: to be
    -- searched from end to end would cost more than all else here.
    redis.pcall('HSETNX', key, 'bounds', table.concat(measures.BOUNDS, ' '))
    return true
end

-- Adds to KIND FUNCTION; returns the function as which it was counted.
local function count_for(key, kind, fn, n)
    local is_new = count(key, kind .. ' ' .. fn, n)
    if is_new == 1 and not is_told_apart(key, fn) then
        redis.pcall('HDEL', key, kind .. ' ' .. fn)
        return count_for(key, kind, measures.OTHER, n)
    end
    return is_new and fn
end

-- One run that took so many ms, without a writer.
function measures.count_run(base, kind, fn, ms)
    local key, field = base .. keys.MEASURES, kind .. num(bucket_of(ms))
    fn = count_for(key, field, fn, 1)
    count(key, field, 1)
    if fn and ms > 0 then
        count_for(key, 'rs', fn, ms)
        count(key, 'rs', ms)
    end
end

-- Called by flush, last.
function measures.count_runs(w, now)
    local key, total = w.base .. keys.MEASURES, {}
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

return measures
