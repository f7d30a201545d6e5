-- Knows which workers declare the schedules of an owner, for this rule: of the sets of schedules
-- that live workers declare, the newest is in force. verbs/fleet/fleet_owner.lua describes the hash
-- :owners, which has the order of the sets. The other keys are those of the fleet, too:
--   :declares:WORKER   owner -> "DIGEST SEEN" of the set that the worker's code declares
--   :declarers:OWNER   the workers that declare the set in force, each with the end of its lease.
--                      It also has the member '', so that it stays when the last of them has gone.
--                      It does not exist while no worker has declared that set
local keys = require 'base.keys'
local HOUR = require('base.numbers').HOUR
local num = require('base.numbers').num
local seen = require 'base.seen'

local match = string.match

local OWNERS_MAX = 100    -- of one worker
local STARTING_MS = 60000 -- for which a worker counts as alive before its first heartbeat

local declarers = {}

-- Returns " SEEN" for a set of schedules and a release.
function declarers.identity_of(digest, release)
    return seen.identity_of(digest .. ' ' .. release)
end

-- Returns true if the list has `identity` in front of the set `digest`.
function declarers.is_newer(identity, digest, list)
    return seen.is_newer(identity, declarers.identity_of(digest, ''), list)
end

-- Returns true if a live worker declares the set in force, false if all such workers are gone, and
-- nil if no worker has declared it. `but` is a worker that does not count, because its code has
-- changed.
function declarers.are_alive(base, owner, now, but)
    local last = redis.call('ZRANGE', base .. keys.DECLARERS_OF .. owner, '-2', '-1', 'WITHSCORES')
    local at = last[#last - 1] == but and but ~= '' and #last - 2 or #last
    return last[at] and tonumber(last[at]) >= now
end

-- Call it when another set comes into force.
function declarers.clear(base, owner)
    redis.call('UNLINK', base .. keys.DECLARERS_OF .. owner)
end

-- Notes the set that a worker declares.
function declarers.note(base, owner, worker, set, is_in_force, now)
    local own, key = base .. keys.DECLARES_OF .. worker, base .. keys.DECLARERS_OF .. owner
    if redis.call('HLEN', own) >= OWNERS_MAX and not redis.call('HGET', own, owner) then
        return
    end
    redis.call('HSET', own, owner, set)
    redis.call('PEXPIRE', own, num(2 * HOUR))
    if is_in_force then
        redis.call('ZADD', key, '0', '', redis.call('ZSCORE', base .. keys.LEASES, worker)
                   or num(now + STARTING_MS), worker)
    else
        redis.call('ZREM', key, worker)
    end
end

-- Renews the worker's lease on the sets in force. Returns true if it has to declare again, because
-- the set in force is older than its own, or has no live worker. It says so once for each declaration.
function declarers.renew(base, worker, lease_end, now)
    local own = base .. keys.DECLARES_OF .. worker
    local sets, must_declare = redis.call('HGETALL', own), false
    for i = 1, #sets, 2 do
        local owner, digest, identity = sets[i], match(sets[i + 1], '^(%x+)(.*)$')
        local in_force, list = match(redis.call('HGET', base .. keys.OWNERS, owner) or '', '%.(%x+)(.*)$')
        if in_force == digest then
            redis.call('ZADD', base .. keys.DECLARERS_OF .. owner, '0', '', num(lease_end), worker)
        elseif in_force and (declarers.is_newer(identity, in_force, list)
                             or not declarers.are_alive(base, owner, now)) then
            redis.call('HDEL', own, owner)
            must_declare = true
        end
    end
    if #sets > 0 then
        redis.call('PEXPIRE', own, num(lease_end - now + 2 * HOUR))
    end
    return must_declare
end

function declarers.forget_worker(base, worker)
    local own = base .. keys.DECLARES_OF .. worker
    local sets = redis.call('HGETALL', own)
    for i = 1, #sets, 2 do
        redis.call('ZREM', base .. keys.DECLARERS_OF .. sets[i], worker)
    end
    redis.call('UNLINK', own)
end

return declarers
