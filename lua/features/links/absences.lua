-- Remembers lost workers for the sake of broadcasts. A worker whose lease has ended may only be cut
-- off, and then lives on without the broadcasts of that time. So it is *absent* for ABSENT_MS, or
-- until it comes back. Nobody can tell it from a dead worker, which must not fail broadcasts for ever.
--
-- Keys:
--   :absent  worker -> the end of its lease, once recover has taken the worker out of :workers
--   :fired   TIME:ID of the last broadcast
--   :missed  worker -> TIME:ID of the last broadcast before its present lease
local keys = require 'base.keys'
local num = require('base.numbers').num
local put = require('base.writer').put

local ABSENT_MS = 120000

local absences = {}

-- Returns how many workers are absent. One that was resting needs no broadcast.
function absences.count(base, now)
    local function ended(key)
        return redis.call('ZCOUNT', base .. key, num(now - ABSENT_MS), '(' .. num(now))
    end
    return math.max(ended(keys.WORKERS) - ended(keys.RESTING), 0) + ended(keys.ABSENT)
end

-- Notes that recover forgets a worker. Pass `lease_end` unless the worker is known to be dead.
function absences.begin(w, worker, lease_end, now)
    local base = w.base
    put(w, 'HDEL', base .. keys.MISSED, worker)
    if lease_end and lease_end >= now - ABSENT_MS
        and not redis.call('ZSCORE', base .. keys.RESTING, worker) then
        local old = redis.call('ZRANGEBYSCORE', base .. keys.ABSENT, '-inf',
                               '(' .. num(now - ABSENT_MS), 'LIMIT', '0', '50')
        for _, name in ipairs(old) do
            put(w, 'ZREM', base .. keys.ABSENT, name)
        end
        put(w, 'ZADD', base .. keys.ABSENT, num(lease_end), worker)
    end
end

-- Forgets a worker that has left, or that was seen to die.
function absences.forget(w, worker)
    put(w, 'ZREM', w.base .. keys.ABSENT, worker)
    put(w, 'HDEL', w.base .. keys.MISSED, worker)
end

-- Notes that a worker gets a new lease. Returns TIME:ID of the group's last broadcast, unless that
-- came during the lease that has ended at `lease_end`. Without a lease, the worker compares the time.
function absences.come_back(w, worker, lease_end, leaves)
    local fired = redis.call('GET', w.base .. keys.FIRED)
    if not fired or tonumber(string.match(fired, '^%d+') or 0) <= tonumber(lease_end or 0) then
        fired = nil
    end
    if not leaves then
        put(w, 'ZREM', w.base .. keys.ABSENT, worker)
        if fired then
            put(w, 'HSET', w.base .. keys.MISSED, worker, fired)
        end
    end
    return fired
end

-- Returns again what come_back() has returned, because the reply with it may have been lost.
function absences.missed(base, worker)
    return redis.call('HGET', base .. keys.MISSED, worker)
end

return absences
