-- Keeps tasks from going on while an action changes many tasks (acting/).
--
-- Ending one task may let another one start: it may free a slot of a limit, or be the other's last
-- parent. So an action first *dooms* the selected tasks that wait, by writing its mark into their
-- records. A doomed task gets no slot, and is STOPPED as soon as one of its parents ends.
--
-- A mark counts only while its action renews a lease, the key :doom:MARK. So the tasks go on within
-- seconds if the action's caller has gone.
local keys = require 'base.keys'
local num = require('base.numbers').num

local dooms = {}

dooms.LEASE_MS = 5000

-- Returns when the lease of the action with this mark ends, or nil if it has ended.
function dooms.lease_of(base, mark, now)
    local ends = mark and tonumber(redis.call('GET', base .. keys.HOLD_OF .. mark) or 0)
    return ends and ends > now and math.min(ends, now + dooms.LEASE_MS) or nil
end

-- Returns nil if the task is not doomed. Otherwise returns when to ask again.
function dooms.ends_at(base, r, now)
    return dooms.lease_of(base, r.doomed_until, now)
end

function dooms.renew(base, mark, now)
    redis.call('SET', base .. keys.HOLD_OF .. mark, num(now + dooms.LEASE_MS))
    redis.call('PEXPIRE', base .. keys.HOLD_OF .. mark, num(dooms.LEASE_MS))
end

return dooms
