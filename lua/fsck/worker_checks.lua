-- Checks that the lists of workers agree with the workers' leases. The reaper removes a worker only
-- when its lease ends, so a listed worker without a lease would stay for ever.
--
-- Each function takes `found`, one page of a scan, in which workers and their values alternate. It
-- returns how many workers it has checked.
local keys = require 'base.keys'
local num = require('base.numbers').num
local put = require('base.writer').put
local faults = require 'fsck.faults'

local worker_checks = {}

-- Checks that each worker in a group's :resting, the disabled workers, has a lease in that group.
function worker_checks.check_resting(f, found)
    for i = 1, #found, 2 do
        if not faults.score_in(f, f.base .. keys.WORKERS, found[i]) then
            faults.report(f, found[i] .. ': is in ' .. f.base .. keys.RESTING
                          .. ', but has no lease')
            if f.w then
                put(f.w, 'ZREM', f.base .. keys.RESTING, found[i])
            end
        end
    end
    return #found / 2
end

-- Checks that each worker with a description in the fleet's hash :workers has a lease.
function worker_checks.check_descriptions(f, found)
    local leases = f.base .. keys.LEASES
    for i = 1, #found, 2 do
        f.effort = f.effort + #found[i + 1]
        if not redis.call('ZSCORE', leases, found[i]) then
            faults.report(f, found[i] .. ': is in ' .. f.base .. keys.WORKERS
                          .. ', but has no lease, so nobody would notice its death')
            if f.w then
                put(f.w, 'ZADD', leases, num(f.now + faults.LEASE_GRACE), found[i])
            end
        end
    end
    return #found / 2
end

-- Checks that each worker with a lease in the fleet has a description.
function worker_checks.check_leases(f, found)
    local key = f.base .. keys.WORKERS
    for i = 1, #found, 2 do
        if redis.call('HSTRLEN', key, found[i]) == 0 then
            faults.report(f, found[i] .. ': has a lease, but is not in ' .. key)
            if f.w then
                put(f.w, 'HSET', key, found[i], '{}')
            end
        end
    end
    return #found / 2
end

return worker_checks
