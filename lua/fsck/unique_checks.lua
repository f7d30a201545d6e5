-- Do unique tasks and the hash of their keys agree?
local keys = require 'base.keys'
local reads = require 'base.reads'
local records = require 'base.records'
local ENDED = require('base.records').ENDED
local put = require('base.writer').put
local unique = require 'features.unique'
local faults = require 'fsck.faults'

local unique_checks = {}

-- The task holds its key: does the hash say so? It may name another one that holds
-- it: Redis's clock went back.
function unique_checks.check_key(f, id, r)
    local key = f.base .. keys.UNIQUE
    if faults.check_type(f, key, 'hash') and not unique.holder_of(f.base, r.unique, f.now) then
        faults.fault(f, id .. ': has a unique key, but is not in ' .. key)
        if f.w then
            put(f.w, 'HSET', key, r.unique, id)
        end
    end
end

-- found: keys, and behind each the task that is said to hold it.
function unique_checks.check_unique_keys(f, found)
    local ids = {}
    for i = 2, #found, 2 do
        ids[#ids + 1] = found[i]
    end
    f.effort = f.effort + faults.ASKING / 4 * #ids
    for i, text in ipairs(reads.fetch(f.base .. keys.STATE, ids)) do
        local r = text and records.decode(text)
        if not r or r.unique ~= found[2 * i - 1] or ENDED[r.status] and not r.unique_for then
            local id = ids[i]
            faults.fault(f, id .. ': does not have the unique key that ' .. f.base
                  .. ':unique says')
            if f.w then
                put(f.w, 'HDEL', f.base .. keys.UNIQUE, found[2 * i - 1])
            end
        end
    end
    return #ids
end

return unique_checks
