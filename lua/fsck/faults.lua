-- For fsck and repair: what has to agree with
-- what, and how it is put right. One look serves both: `f.w` is the writer of a
-- repair, or nil, and then nothing is written. The state record is the
-- authority, and what it cannot decide is set aside, never dropped. Keys of names
-- that nobody knows stay: they may be of a newer Stint.
local keys = require 'base.keys'
local num = require('base.numbers').num
local writer = require 'base.writer'
local put = require('base.writer').put
local damage = require 'features.damage'
local hooks = require 'features.hooks'

local sub = string.sub

local faults = {}

faults.LEASE_GRACE = 60000 -- ms: a holder without a lease is given one so long
faults.KEYS_KNOWN = {
    -- Those of a group that are walked come first, in this order: fsck's
    -- callers count on their numbers.
    {keys.TASK, 'hash'}, {keys.STATE, 'hash'}, {keys.RUN, 'hash'},
    {keys.EXPIRY, 'zset'}, {keys.FINISHED, 'zset'}, {keys.QUEUED, 'zset'},
    {keys.HELD, 'zset'}, {keys.IDS, 'zset'}, {keys.WAITING, 'zset'},
    {keys.BROADCAST, 'zset'}, {keys.CASTING, 'zset'}, {keys.SUSPECTS, 'zset'},
    {keys.LEVELS, 'zset'}, {keys.WORKERS, 'zset'}, {keys.RESTING, 'zset'},
    {keys.IDLE, 'zset'}, {keys.OFFERS, 'hash'},
    {keys.ENDINGS, 'zset'}, {keys.MESSAGES, 'zset'}, {keys.WAKE, 'zset'},
    {keys.ENDED, 'hash'}, {keys.LARGE, 'string'}, {keys.WRITTEN, 'string'},
    {keys.PARTS, 'string'}, {keys.QUARANTINE, 'hash'}, {keys.EVENTS, 'stream'},
    {keys.SETTINGS, 'hash'}, {keys.MEASURES, 'hash'}, {keys.BREAKERS, 'hash'}, {keys.FAILURES, 'zset'},
    {keys.BATCHES, 'zset'}, {keys.BATCHED, 'hash'},
    {keys.CHANGED, 'string'}, {keys.LIMITS, 'hash'}, {keys.LINES, 'zset'},
    {keys.GATES, 'zset'}, {keys.UNSET, 'zset'}, {keys.UNIQUE, 'hash'}}
faults.KEYS_WALKED = 12
-- Names that go on: NAME:REST. walk: it holds ids of tasks.
faults.KEYS_NAMED = {
    queued = {type = 'zset', walk = 1}, assigned = {type = 'set', walk = 1},
    running = {type = 'set', walk = 1}, cast = {type = 'zset', walk = 1},
    stops = {type = 'zset', walk = 1}, run = {type = 'list'},
    parents = {type = 'set'}, children = {type = 'zset'}, step = {type = 'hash'},
    batch = {type = 'hash'}, inbox = {type = 'zset'}, watchers = {type = 'zset'},
    ending = {type = 'zset'}, line = {type = 'zset', walk = 1},
    slots = {type = 'zset', walk = 1}, naming = {type = 'zset', walk = 1},
    turns = {type = 'zset'}, claims = {type = 'zset'}, starts = {type = 'zset'},
    signal = {type = 'zset'}, wake = {type = 'zset'},
    history = {type = 'list'}, kept = {type = 'zset'}}
faults.KEYS_FLEET = {
    {keys.SESSIONS, 'zset'}, {keys.AUDIT, 'zset'},
    {keys.WORKERS, 'hash'}, {keys.LEASES, 'zset'}, {keys.GROUPS, 'zset'},
    {keys.PARTS, 'hash'}, {keys.COMMAND, 'string'}, {keys.LEADER, 'string'},
    {keys.FORMAT, 'string'}, {keys.READERS, 'hash'},
    {keys.QUARANTINE, 'hash'}}
faults.ASKING = 4000 -- bytes: reading them takes as long as a look at one task
faults.MENDED_MAX = 15 -- faults that a step mends
faults.STATES = {QUEUED = 1, ASSIGNED = 1, RUNNING = 1, COMPLETED = 1,
                FAILED = 1, TIMEOUT = 1, STOPPED = 1, EXPIRED = 1}

function faults.type_of(f, key)
    local t = f.types[key]
    if not t then
        t = redis.call('TYPE', key).ok
        f.types[key] = t
    end
    return t
end

-- A fault, and what a repair does about it: MENDED, ASIDE (in :quarantine),
-- LEFT (whoever reads it has to act), or PARENTS (the caller goes on with
-- repair_parents).
function faults.fault(f, text, what)
    f.faults[#f.faults + 1] = text
    f.effort = f.effort + faults.ASKING
    if f.w then
        f.mended = f.mended + 1
        f.faults[#f.faults + 1] = what or 'MENDED'
    end
end

-- A key of something that is gone: a repair deletes it.
function faults.orphan(f, key, text)
    faults.fault(f, key .. ': ' .. text)
    if f.w then
        put(f.w, 'UNLINK', key)
    end
end

-- A fault of a key: to be moved, as it is, out of our way.
function faults.check_type(f, key, wanted)
    local is = faults.type_of(f, key)
    if is == 'none' or is == wanted then
        return true
    end
    if not f.told[key] then
        f.told[key] = true
        f.moves[#f.moves + 1] = {key, key .. ': is a ' .. is .. ', where a '
            .. wanted .. ' should be'}
    end
    return false
end

-- Of a key of another type than ours nothing can be asked: as if it were empty.
function faults.score_in(f, key, id)
    return faults.check_type(f, key, 'zset') and redis.call('ZSCORE', key, id)
end

function faults.is_member(f, key, id)
    return faults.check_type(f, key, 'set') and redis.call('SISMEMBER', key, id) == 1
end

-- All that a repair is about to write to has to be ours.
local function check_writes(f)
    for _, l in ipairs(f.w.order) do
        if writer.TYPE_FOR[l.cmd] then
            faults.check_type(f, l.key, writer.TYPE_FOR[l.cmd])
        end
    end
    for _, run in ipairs(f.w.runs) do
        faults.check_type(f, run[1], 'list')
    end
    for key in pairs(f.w.wakes) do
        faults.check_type(f, key, 'zset')
    end
end

function faults.lost_task(f, id, r, task, why)
    local w = f.w
    if not w then
        return
    end
    damage.lose(w, id, r, f.now, f.now_us, task, why)
    put(w, 'ZREM', f.base .. keys.QUEUED, id)
    put(w, 'ZREM', f.base .. keys.EXPIRY, id)
end

function faults.new_look(base, now, now_us, w)
    return {base = base, now = now, now_us = now_us, w = w, faults = {},
            moves = {}, types = {}, told = {}, plain = {}, part = 0, parts = 1,
            effort = 0, mended = 0}
end

-- The end of a step. If there were keys of other types than ours in its way,
-- they are moved, as they are, and nothing else is done: true.
function faults.end_step(f, reply)
    local w = f.w
    if w then
        check_writes(f)
    end
    local is_moved = w and #f.moves > 0
    if is_moved then -- what was to be written did not know all
        w = hooks.writer(f.base, 'repair')
        f.faults = {}
    end
    f.w = w
    for _, move in ipairs(f.moves) do
        local key, why = move[1], move[2]
        faults.fault(f, why, 'ASIDE')
        if w then
            local to = f.base .. keys.QUARANTINE_OF .. sub(key, #f.base + 2) .. ':'
                .. num(f.now_us)
            redis.call('RENAME', key, to)
            damage.set_aside(w, key, f.now, why, 'it is ' .. to .. ' now')
        end
    end
    for _, text in ipairs(f.faults) do
        reply[#reply + 1] = text
    end
    if w then
        writer.flush(w, f.now)
    end
    return is_moved
end

return faults
