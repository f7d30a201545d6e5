-- Decides which declaration of a limit or of a function's options is in force: of those that live
-- workers declare, the newest. If no live worker declares the item, the last declaration stays.
-- Schedules follow the same rule in the fleet (features/schedules/declarers.lua).
--
-- An *item* is "limit NAME" or "function NAME". An *edition* is all that a worker declares, named by
-- a digest. The workers of one release share it. A worker lives until it leaves or is recovered.
--   :declarers        worker -> "EDITION LOSSES". The field '' counts the editions that have lost their
--                     last worker, and LOSSES is the count of which the worker has been told
--   :editions         edition -> how many workers have it
--   :edition:EDITION  item -> the identity of its declaration (base/seen.lua)
--   :seen             item -> the list of its declarations, once there has been more than one
local keys = require 'base.keys'
local num = require('base.numbers').num
local reads = require 'base.reads'
local seen = require 'base.seen'
local put = require('base.writer').put

local find, format, match = string.find, string.format, string.match

local SEEN_MAX = 100   -- declarations of one item
local RIVALS_MAX = 20  -- how many editions are compared: those with the most workers
local SWEPT_MAX = 50   -- workers

local editions = {}

-- Takes the first argument "WORKER EDITION" out of the arguments of a declaring verb, so that pairs are
-- left. Returns the caller, or nil if the arguments are malformed.
function editions.take_caller(argv)
    local worker, edition = match(#argv % 2 == 1 and table.remove(argv, 3) or '', '^(.+) (%x+)$')
    return worker and #edition <= 40 and {worker = worker, edition = edition} or nil
end

-- Adds `n` to the workers of an edition, and returns their number.
local function count_workers(base, edition, n)
    local key = base .. keys.EDITIONS
    n = n + tonumber(redis.call('ZSCORE', key, edition) or 0)
    if n > 0 then
        redis.call('ZADD', key, num(n), edition)
    else
        redis.call('ZREM', key, edition)
    end
    return n
end

-- Call it when a worker leaves, is recovered, or changes its edition.
function editions.forget(base, worker)
    local key = base .. keys.DECLARERS
    local entry = redis.pcall('HGET', key, worker)
    local edition = type(entry) == 'string' and match(entry, '^(%x+) ')
    if not edition then
        return
    end
    redis.call('HDEL', key, worker)
    if count_workers(base, edition, -1) <= 0 then
        redis.call('UNLINK', base .. keys.EDITION_OF .. edition)
        if redis.call('EXISTS', base .. keys.EDITIONS) == 1 then
            redis.call('HINCRBY', key, '', '1')
        else
            redis.call('UNLINK', key)
        end
    end
end

-- Forgets workers that are gone without a call of forget(). On a server without FUNCTION, the scripts
-- of the previous release may have recovered them.
local function sweep(base)
    local found = redis.call('HSCAN', base .. keys.DECLARERS, '0', 'COUNT', num(SWEPT_MAX))[2]
    for i = 1, math.min(#found, 2 * SWEPT_MAX), 2 do
        if found[i] ~= '' and not redis.call('ZSCORE', base .. keys.WORKERS, found[i]) then
            editions.forget(base, found[i])
        end
    end
end

-- Notes the caller's edition, and sets caller.rivals to the other ones. This writes at once.
function editions.join(base, caller)
    local key, own = base .. keys.DECLARERS, caller.edition
    if match(redis.call('HGET', key, caller.worker) or '', '^%x+') ~= own then
        editions.forget(base, caller.worker)
        sweep(base)
        count_workers(base, own, 1)
        redis.call('HSET', key, caller.worker, format('%s %s', own, redis.call('HGET', key, '') or '0'))
    end
    caller.rivals = {}
    for _, edition in ipairs(redis.call('ZREVRANGE', base .. keys.EDITIONS, '0', num(RIVALS_MAX))) do
        caller.rivals[#caller.rivals + 1] = edition ~= own and edition or nil
    end
end

-- Returns true, once, if an edition has gone since the worker was last told. Its own declarations
-- may be the newest now, so it has to repeat them.
function editions.must_declare(base, worker)
    local found = redis.pcall('HMGET', base .. keys.DECLARERS, worker, '')
    local edition, told = match(found[2] and found[1] or '', '^(%x+) (%d+)$')
    if edition and told ~= found[2] then
        redis.call('HSET', base .. keys.DECLARERS, worker, format('%s %s', edition, found[2]))
        return true
    end
    return false
end

-- Returns true if a live worker of another edition declares what is in force for the item.
function editions.is_upheld(base, caller, item, in_force)
    for _, rival in ipairs(caller.rivals) do
        if redis.call('HGET', base .. keys.EDITION_OF .. rival, item) == seen.identity_of(in_force) then
            return true
        end
    end
    return false
end

-- Sets `wins` and `is_new` in those of `changes` that come into force.
local function judge_changes(w, caller, changes)
    local items = {}
    for i, one in ipairs(changes) do
        items[i] = one.item
    end
    local lists = reads.fetch(w.base .. keys.SEEN, items)
    for i, one in ipairs(changes) do
        one.list = lists[i] or one.in_force and seen.identity_of(one.in_force) or ''
        one.wins, one.is_new = true, not one.is_repeated and not find(one.list, one.identity, 1, true)
    end
    for _, rival in ipairs(caller.rivals) do
        for i, theirs in ipairs(reads.fetch(w.base .. keys.EDITION_OF .. rival, items)) do
            local one = changes[i]
            if theirs and theirs ~= one.identity then
                one.wins = one.wins and (one.is_new or seen.is_newer(one.identity, theirs, one.list))
            end
        end
    end
    for _, one in ipairs(changes) do
        if one.wins and one.is_new and one.in_force then
            put(w, 'HSET', w.base .. keys.SEEN, one.item, seen.with_first(one.identity, one.list, SEEN_MAX))
        end
    end
end

-- Notes declarations of a caller that has joined. Each has the fields `item`, `text` and `in_force`,
-- which is the text of the declaration in force, if any. This sets:
--   wins    true if the caller must put the declaration into force, in place of another one
--   is_new  true if Redis has not seen the declaration before
function editions.judge(w, caller, declarations)
    local key, items, changes = w.base .. keys.EDITION_OF .. caller.edition, {}, {}
    for i, one in ipairs(declarations) do
        items[i] = one.item
    end
    local noted = reads.fetch(key, items)
    for i, one in ipairs(declarations) do
        one.identity = seen.identity_of(one.text)
        one.is_repeated = noted[i] == one.identity
        if not one.is_repeated then
            put(w, 'HSET', key, one.item, one.identity)
        end
        changes[#changes + 1] = one.text ~= one.in_force and one or nil
    end
    if changes[1] then
        judge_changes(w, caller, changes)
    end
end

return editions
