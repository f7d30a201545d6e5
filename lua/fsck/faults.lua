-- What all checks of fsck share: the state of a step, and the ways to report and mend a
-- fault.
--
-- fsck and repair run the same checks. Each call is one *step*, whose state is always called
-- `f`. In a repair, f.w is the writer. In fsck it is nil, and nothing is written.
-- fsck/scan.lua leads to the checks of tasks, and fsck/key_checks.lua to those of whole
-- keys.
--
-- Rules for every repair:
-- - The record of a task is the authority. Sets are corrected to agree with it.
-- - Data of users that the records cannot explain is moved to the quarantine, never deleted.
-- - Keys with unknown names stay, because a newer version of Stint may have written them.
local keys = require 'base.keys'
local num = require('base.numbers').num
local writer = require 'base.writer'
local put = require('base.writer').put
local damage = require 'features.ending.damage'
local hooks = require 'features.hooks'

local sub = string.sub

local faults = {}

-- If a worker has no lease, a repair gives it a lease of this many ms. If the worker is dead, the
-- reaper recovers the worker's tasks when that lease ends.
faults.LEASE_GRACE = 60000

-- A step measures its work in bytes, and stops at bounds.ROOM. Checking one task counts as reading
-- this many bytes.
faults.TASK_COST = 4000

-- A step of a repair stops when it has mended this many faults.
faults.MENDED_MAX = 15

-- The statuses that a record may have.
faults.STATES = {QUEUED = 1, ASSIGNED = 1, RUNNING = 1, COMPLETED = 1,
                 FAILED = 1, TIMEOUT = 1, STOPPED = 1, EXPIRED = 1}

-- Returns the state of a new step. `w` is the writer of a repair, or nil.
function faults.new_step(base, now, now_us, w)
    return {
        base = base, now = now, now_us = now_us, w = w,
        faults = {},       -- for the reply: each fault, and in a repair what was done about it
        to_set_aside = {}, -- {key, fault}: whole keys that end_step() moves to the quarantine
        types = {},        -- key -> its type in Redis
        is_misfit = {},    -- key -> true, once its wrong type has been reported
        is_plain_set = {}, -- key -> true, if it is a set without scores
        part = 0, parts = 1, -- the number of this part, and how many parts the group has
        effort = 0,        -- the work so far, in bytes
        mended = 0,        -- how many faults the step has handled
    }
end

-- Returns the type of a key, and caches it for the step.
function faults.type_of(f, key)
    local t = f.types[key]
    if not t then
        t = redis.call('TYPE', key).ok
        f.types[key] = t
    end
    return t
end

-- Reports a fault. In a repair, `action` tells the client what has become of the fault:
--   MENDED   it is corrected. This is the default
--   ASIDE    something was moved to the quarantine
--   LEFT     a person has to decide
--   PARENTS  the caller has to go on with the verb repair_parents
function faults.report(f, text, action)
    f.faults[#f.faults + 1] = text
    f.effort = f.effort + faults.TASK_COST
    if f.w then
        f.mended = f.mended + 1
        f.faults[#f.faults + 1] = action or 'MENDED'
    end
end

-- Reports a key that belongs to a task, a worker or a batch that no longer exists. A repair
-- deletes the key.
function faults.orphan(f, key, text)
    faults.report(f, key .. ': ' .. text)
    if f.w then
        put(f.w, 'UNLINK', key)
    end
end

-- Returns true if the key has the wanted type, if there is one, or does not exist. Otherwise this
-- reports the key once, and a repair moves it to the quarantine.
function faults.check_type(f, key, wanted)
    local is = faults.type_of(f, key)
    if is == 'none' or is == wanted or not wanted then
        return true
    end
    if not f.is_misfit[key] then
        f.is_misfit[key] = true
        f.to_set_aside[#f.to_set_aside + 1] = {key, key .. ': is a ' .. is .. ', where a '
            .. wanted .. ' should be'}
    end
    return false
end

-- Returns the score of a member of a sorted set, or false. A key of the wrong type is
-- reported, and counts as empty.
function faults.score_in(f, key, id)
    return faults.check_type(f, key, 'zset') and redis.call('ZSCORE', key, id)
end

-- Returns true if a plain set has this member. A key of the wrong type is reported, and
-- counts as empty.
function faults.is_member(f, key, id)
    return faults.check_type(f, key, 'set') and redis.call('SISMEMBER', key, id) == 1
end

-- Checks the type of each key that the repair is about to write. A key of a wrong type is noted
-- in f.to_set_aside.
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

-- In a repair, handles a task whose record or payload is lost: see damage.lose.
function faults.lose_task(f, id, r, task, why)
    local w = f.w
    if not w then
        return
    end
    damage.lose(w, id, r, f.now, f.now_us, task, why)
    put(w, 'ZREM', f.base .. keys.QUEUED, id)
    put(w, 'ZREM', f.base .. keys.EXPIRY, id)
end

-- Ends a step: appends its faults to `reply`, and flushes the writes of a repair.
--
-- If a repair has found keys to set aside, it only moves those keys to the quarantine. It drops its
-- other writes, because it planned them without knowing what those keys should hold. In that case
-- this function returns true, and the caller has to repeat the step.
function faults.end_step(f, reply)
    local w = f.w
    if w then
        check_writes(f)
    end
    local is_moved = w and #f.to_set_aside > 0
    if is_moved then
        w = hooks.writer(f.base, 'repair')
        f.faults = {}
    end
    f.w = w
    for _, move in ipairs(f.to_set_aside) do
        local key, why = move[1], move[2]
        faults.report(f, why, 'ASIDE')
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
