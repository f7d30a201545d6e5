-- Checks that batches have their keys (features/links/batches.lua). The verb fsck_batches checks
-- the numbers in their counts.
local keys = require 'base.keys'
local DAY = require('base.numbers').DAY
local num = require('base.numbers').num
local put = require('base.writer').put
local batch_home = require 'features.links.batch_home'
local batches = require 'features.links.batches'
local faults = require 'fsck.faults'

local batch_checks = {}

-- Checks that this part of the group has counts for the batch `name`, of which the task `id` is a
-- member that has not ended.
--
-- If the counts are missing, a repair creates them and counts the task. Counts also store when
-- their batch was made, which is called its life. This part cannot know that time, so the repair
-- stores 0. The group main, which knows it, later corrects the value with a message
-- (features/links/batch_home.lua).
function batch_checks.check_batch_member(f, id, name)
    local key = f.base .. keys.BATCHED
    if faults.check_type(f, key, 'hash') and redis.call('HSTRLEN', key, name) == 0 then
        faults.report(f, id .. ': is a member of batch ' .. name .. ', which is not in ' .. key)
        if f.w then
            batches.counts(f.w, name, 0)
            batches.move(f.w, name, nil, 'pending', 1)
        end
    end
end

-- Checks `key`, which is the hash of a batch or the set of the tasks that wait for the batch. The
-- batch must exist. It must also be in :batches, or prune would never look at it.
function batch_checks.check_batch_key(f, key, name)
    if not batch_home.load(f.base, name) then
        faults.orphan(f, key, 'belongs to a batch that does not exist')
    elseif not faults.score_in(f, f.base .. keys.BATCHES, name) then
        faults.report(f, key .. ': is not in ' .. f.base .. keys.BATCHES)
        if f.w then
            put(f.w, 'ZADD', f.base .. keys.BATCHES, num(f.now + DAY), name)
        end
    end
end

return batch_checks
