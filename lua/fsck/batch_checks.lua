-- Do batches have their keys? fsck_batches checks the counts.
local keys = require 'base.keys'
local DAY = require('base.numbers').DAY
local num = require('base.numbers').num
local put = require('base.writer').put
local batch_home = require 'features.batch_home'
local batches = require 'features.batches'
local faults = require 'fsck.faults'

local batch_checks = {}

-- A member that has not ended. New counts get their life when the home asks.
function batch_checks.check_batch_member(f, id, name)
    local key = f.base .. keys.BATCHED
    if faults.check_type(f, key, 'hash') and redis.call('HSTRLEN', key, name) == 0 then
        faults.fault(f, id .. ': is of batch ' .. name .. ', which is not in ' .. key)
        if f.w then
            batches.counts(f.w, name, 0)
            batches.move(f.w, name, nil, 'pending', 1)
        end
    end
end

-- key: the hash of a batch, or its callbacks.
function batch_checks.check_batch_key(f, key, name)
    if not batch_home.load(f.base, name) then
        faults.orphan(f, key, 'is of a batch that is not there')
    elseif not faults.score_in(f, f.base .. keys.BATCHES, name) then
        faults.fault(f, key .. ': is not in ' .. f.base .. keys.BATCHES)
        if f.w then
            put(f.w, 'ZADD', f.base .. keys.BATCHES, num(f.now + DAY), name)
        end
    end
end

return batch_checks
