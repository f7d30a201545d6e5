-- A worker that keeps failing a function with one error *stands back*: it leaves that function to
-- the other workers (worker/held/standing.c). This file knows which workers do, and which have had
-- such a *row* of failures lately. Neither assign nor report reads any of it.
--
-- :failing is a sorted set, and the score of a member is the time at which it stops counting:
--   FUNCTION DIGEST WORKER  the worker has had a row of that error
--   FUNCTION - WORKER       the worker stands back
--
-- The rule that must not break: a worker stands back only while at least half of the function's
-- workers do not.
local keys = require 'base.keys'
local num = require('base.numbers').num
local reads = require 'base.reads'
local offers = require 'features.fleet.offers'

local standing = {}

local MEMORY_MS = 600000   -- how long a row counts
local WORKERS_READ = 200   -- In a larger group, these workers stand for all.
local NAMES_PAGE = 10      -- how many workers' functions one command reads
local NAMES_BYTES = 262144 -- how many bytes of them a call reads
local ROWS_MAX = 20000     -- how many members :failing may have before it takes no more rows
local FORGET_STEP = 100
local STANDS = '-'

local function member_of(fn, word, worker)
    return string.format('%s %s %s', fn, word, worker)
end

-- Returns the live workers that take tasks, except the one that is named.
local function active_workers(base, now, except)
    local live = redis.call('ZRANGE', base .. keys.WORKERS, num(now), '+inf', 'BYSCORE',
                            'LIMIT', '0', num(WORKERS_READ))
    local rests, active = live[1] and redis.call('ZMSCORE', base .. keys.RESTING, unpack(live)), {}
    for i, worker in ipairs(live) do
        if not rests[i] and worker ~= except then
            active[#active + 1] = worker
        end
    end
    return active
end

-- Returns for each of the workers whether its member with this digest, or with STANDS, counts.
local function have_members(base, fn, word, workers, now)
    local members = {}
    for i, worker in ipairs(workers) do
        members[i] = member_of(fn, word, worker)
    end
    local ends = members[1] and redis.call('ZMSCORE', base .. keys.FAILING, unpack(members)) or {}
    for i = 1, #ends do
        ends[i] = ends[i] and tonumber(ends[i]) > now
    end
    return ends
end

-- Returns the workers without those that have the function's name from another module than `worker`
-- has (features/fleet/namesakes.lua).
local function of_same_module(base, fn, worker, workers)
    local key = base .. keys.NAMESAKES
    if not redis.call('HGET', key, fn) then
        return workers
    end
    local modules = {}
    local function module_of(digest)
        if digest and modules[digest] == nil then
            modules[digest] = redis.call('HGET', key, string.format('%s %s', digest, fn))
        end
        return digest and modules[digest]
    end
    local own, same = module_of(redis.call('HGET', base .. keys.MODULES, worker)), {}
    for i, digest in ipairs(reads.fetch(base .. keys.MODULES, workers)) do
        if not own or (module_of(digest) or own) == own then
            same[#same + 1] = workers[i]
        end
    end
    return same
end

-- Returns for each of the workers whether it takes the tasks of `name`. The list ends early if
-- their functions have too many bytes.
local function offer_name(base, name, workers)
    local does, known, bytes = {}, {}, 0
    while #does < #workers and bytes < NAMES_BYTES do
        local last = math.min(#does + NAMES_PAGE, #workers)
        for _, text in ipairs(redis.call('HMGET', base .. keys.OFFERS, unpack(workers, #does + 1, last))) do
            if known[text] == nil then
                known[text] = offers.has_name(base, text, name)
            end
            does[#does + 1], bytes = known[text], bytes + #(text or '')
        end
    end
    return does
end

-- Returns true if the worker, which has a row of that error, may stand back. `name` is the FUNCTION
-- or FUNCTION@KEY of the task that it has failed last. Only workers that could run that task count.
function standing.is_allowed(base, worker, name, digest, now)
    if redis.call('HGET', base .. keys.SETTINGS, 'standback') == '0' then
        return false
    end
    local fn = string.match(name, '^[^@]*')
    local others = of_same_module(base, fn, worker, active_workers(base, now, worker))
    local stands = have_members(base, fn, STANDS, others, now)
    local has_row = have_members(base, fn, digest, others, now)
    local n_workers, n_failing = 1, 1
    -- A worker does not name a function from which it stands back.
    for i, takes in ipairs(offer_name(base, name, others)) do
        if takes or stands[i] then
            n_workers = n_workers + 1
            n_failing = n_failing + ((stands[i] or has_row[i]) and 1 or 0)
        end
    end
    return 2 * n_failing <= n_workers
end

-- Notes the worker's row, unless `digest` is nil, and for how many ms it stands back, which may be 0.
function standing.note(base, worker, fn, digest, ms, now)
    local key = base .. keys.FAILING
    local n_old = math.min(redis.call('ZCOUNT', key, '-inf', num(now)), FORGET_STEP)
    if n_old > 0 then
        redis.call('ZREMRANGEBYRANK', key, '0', num(n_old - 1))
    end
    if digest and redis.call('ZCARD', key) < ROWS_MAX then
        redis.call('ZADD', key, num(now + MEMORY_MS), member_of(fn, digest, worker))
    end
    if ms > 0 then
        redis.call('ZADD', key, num(now + ms), member_of(fn, STANDS, worker))
    else
        redis.call('ZREM', key, member_of(fn, STANDS, worker))
    end
    if redis.call('PTTL', key) < math.max(MEMORY_MS, ms) then
        redis.call('PEXPIRE', key, num(math.max(MEMORY_MS, ms)))
    end
end

-- Returns the sorted names of the workers that stand back from the function.
function standing.workers_of(base, fn, now)
    local found = {}
    local workers = redis.call('EXISTS', base .. keys.FAILING) == 1 and active_workers(base, now) or {}
    for i, stands in ipairs(have_members(base, fn, STANDS, workers, now)) do
        if stands then
            found[#found + 1] = workers[i]
        end
    end
    table.sort(found)
    return found
end

-- Returns a table that is true for each function from which some worker stands back. Such members
-- end within a lease and a heartbeat, so they are among the first. A monitor may call this.
function standing.functions(base, now)
    local found = {}
    for _, member in ipairs(redis.call('ZRANGE', base .. keys.FAILING, '(' .. num(now), '+inf', 'BYSCORE',
                                       'LIMIT', '0', num(WORKERS_READ))) do
        local fn, word = string.match(member, '^(%S+) (%S+)')
        if word == STANDS then
            found[fn] = true
        end
    end
    return found
end

return standing
