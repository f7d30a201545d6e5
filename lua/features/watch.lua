-- Wakes clients that wait for tasks. A waiter has a random number as
-- its name, and blocks on :inbox:NAME. The field `watch` of a record says who waits:
--   NAME  that one, for the end
--   0     those in :watchers:ID, for the end. The score is minus the end of the watch
--   1     the same, and one of them wants to hear of any change
-- A wake-up uses the watch up. It is the id; report_lone adds record and outcome, each
-- behind a line feed. Score 1: others still sleep, call watch again to wake them.
--
-- All of this is a hint, and no transition fails for it: waiters look again every 20 s.
-- Both keys expire, so a waiter that dies leaves nothing behind.
local keys = require 'base.keys'
local num = require('base.numbers').num
local ENDED = require('base.records').ENDED

local find = string.find

local watch = {}

local KEPT = '60000'  -- ms
local WAKES_MAX = 250 -- by one call; beyond that one a task
local SEVERAL = '0'
watch.FOLLOWED = '1'

function watch.is_name(name)
    return #name > 1 and #name <= 20 and not find(name, '%D')
end

function watch.post(base, name, text, score)
    local key = base .. keys.INBOX_OF .. name
    redis.pcall('ZADD', key, score or '0', text)
    redis.pcall('PEXPIRE', key, KEPT)
end

-- Returns what the field `watch` becomes. was: what it is, or nil.
function watch.add(base, id, was, name, follows, now)
    if not follows and (was or name) == name then
        return name
    end
    local key, score = base .. keys.WATCHERS_OF .. id, num(-now - KEPT)
    local oldest = redis.call('ZRANGEBYSCORE', key, num(-now), '+inf', 'LIMIT', '0', '4')
    if oldest[1] then
        redis.call('ZREM', key, unpack(oldest))
    end
    redis.call('ZADD', key, score, name, score, was and #was > 1 and was or name)
    redis.call('PEXPIRE', key, KEPT)
    return (follows or was == watch.FOLLOWED) and watch.FOLLOWED or SEVERAL
end

-- Call this before the record of a watched task is written or deleted.
function watch.note(w, id, r, is_gone)
    if is_gone or ENDED[r.status] or r.watch == watch.FOLLOWED then
        w.watched = w.watched or {}
        w.watched[#w.watched + 1] = {id, r.watch or SEVERAL}
        r.watch = nil
    end
end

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
