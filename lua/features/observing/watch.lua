-- Wakes clients that wait for tasks. Such a client, a *waiter*, has a random number as its
-- name, and blocks on the key :inbox:NAME. The field `watch` of a record says who waits:
--   NAME  this one waiter, for the end of the task
--   0     the waiters in :watchers:ID, for the end of the task
--   1     the waiters in :watchers:ID, and at least one of them wants to hear of every change
-- The score in :watchers:ID is the time when the watch runs out, negated.
--
-- To wake a waiter, a script adds the task's id to the waiter's inbox, which is a sorted set.
-- fast/lone.lua may append the record and the outcome to the id, each after a line feed. After a
-- wake-up, the waiter no longer watches that task. When the task ends, `watch` becomes the field
-- `woke`, by which is_unheard() finds the waiter.
--
-- A task may have more waiters than one call can wake. The id then gets the score 1 instead of 0.
-- A waiter that sees this score calls the verb watch, which wakes further waiters.
--
-- All of this is only a hint, and must never make a task's transition fail. Waiters look at
-- their tasks every 20 s anyway. The keys :inbox:NAME and :watchers:ID expire, so a dead waiter
-- leaves nothing behind.
local keys = require 'base.keys'
local num = require('base.numbers').num
local ENDED = require('base.records').ENDED

local find = string.find

local watch = {}

local KEPT = '60000'     -- how long a watch and both keys last, in ms
-- Once a call has woken this many waiters, it wakes only one more for each further task.
local WAKES_MAX = 250
local EXPIRED_STEP = '4' -- adding a watch deletes up to so many expired watches
local LOOK_MS = 25000    -- within so many ms, a waiter looks at its task without a wake-up
local NAME_MAX = 20      -- digits in the name of a waiter

-- The two values of r.watch that are not the name of a waiter: see the top of this file.
local SEVERAL = '0'
watch.FOLLOWED = '1'

-- Returns true if `name` is a valid name for a waiter. It needs two digits or more, so that
-- it differs from SEVERAL and FOLLOWED.
function watch.is_name(name)
    return #name > 1 and #name <= NAME_MAX and not find(name, '%D')
end

-- Puts a wake-up into the inbox of a waiter.
function watch.post(base, name, text, score)
    local key = base .. keys.INBOX_OF .. name
    redis.pcall('ZADD', key, score or '0', text)
    redis.pcall('PEXPIRE', key, KEPT)
end

-- Adds the waiter `name` to a task, and returns the new value for r.watch. `was` is the old
-- value, or nil. `follows` says that the waiter wants to hear of every change.
function watch.add(base, id, was, name, follows, now)
    if not follows and (was or name) == name then
        return name
    end
    local key, score = base .. keys.WATCHERS_OF .. id, num(-now - KEPT)
    local expired = redis.call('ZRANGEBYSCORE', key, num(-now), '+inf', 'LIMIT', '0', EXPIRED_STEP)
    if expired[1] then
        redis.call('ZREM', key, unpack(expired))
    end
    redis.call('ZADD', key, score, name, score, was and #was > 1 and was or name)
    redis.call('PEXPIRE', key, KEPT)
    return (follows or was == watch.FOLLOWED) and watch.FOLLOWED or SEVERAL
end

-- If the task's waiters want to hear of this change, notes the task for wake() and clears
-- r.watch. Call this before the record of a watched task is written or deleted.
function watch.note(w, id, r, is_gone)
    if is_gone or ENDED[r.status] or r.watch == watch.FOLLOWED then
        w.watched = w.watched or {}
        w.watched[#w.watched + 1] = {id, r.watch or SEVERAL}
        r.watch, r.woke = nil, ENDED[r.status] and r.watch or nil
    end
end

-- Returns a true value if a client has waited for the ended task, and may not have heard of the end
-- yet. Of several waiters that is not known, so they get the time until their next look.
function watch.is_unheard(base, id, r, now)
    if #r.woke == 1 then
        return now < r.stop + LOOK_MS
    end
    return type(redis.pcall('ZSCORE', base .. keys.INBOX_OF .. r.woke, id)) == 'string'
end

-- Wakes the waiters of the tasks that note() has collected. The flush calls this.
function watch.wake(w)
    local room = WAKES_MAX
    for _, noted in ipairs(w.watched) do
        local id, name = noted[1], noted[2]
        if #name > 1 then
            watch.post(w.base, name, id)
        else
            local key = w.base .. keys.WATCHERS_OF .. id
            local names = redis.pcall('ZRANGE', key, '0', num(room))
            local n = math.min(#names, room)
            for i = 1, n do
                watch.post(w.base, names[i], id, n < #names and '1')
            end
            if n > 0 then
                redis.pcall('ZREM', key, unpack(names, 1, n))
            end
            room = math.max(1, room - n)
        end
    end
    w.watched = nil
end

return watch
