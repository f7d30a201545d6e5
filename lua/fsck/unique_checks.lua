-- Checks that unique tasks and the hash :unique agree (features/limits/unique.lua).
local keys = require 'base.keys'
local num = require('base.numbers').num
local reads = require 'base.reads'
local records = require 'base.records'
local ENDED = require('base.records').ENDED
local put = require('base.writer').put
local unique = require 'features.limits.unique'
local faults = require 'fsck.faults'

local unique_checks = {}

-- Checks a task whose record says that it owns a unique key: the hash :unique must name an owner
-- for that key. The owner may be another task, because two tasks can own the same key after the
-- clock was set back.
function unique_checks.check_key(f, id, r)
    local key = f.base .. keys.UNIQUE
    if faults.check_type(f, key, 'hash')
        and not unique.owner_of(f.base, r.unique, f.now) then
        faults.report(f, id .. ': has a unique key, but is not in ' .. key)
        if f.w then
            put(f.w, 'HSET', key, r.unique, id)
        end
    end
end

-- Without its member of :throttled, nothing would delete the entry of a deleted task.
local function check_throttled(f, r)
    local key = f.base .. keys.THROTTLED
    if faults.check_type(f, key, 'zset') and not redis.call('ZSCORE', key, r.unique) then
        faults.report(f, key .. ': lacks the unique key of a deleted task')
        if f.w then
            put(f.w, 'ZADD', key, num(r.unique_since + r.unique_for), r.unique)
        end
    end
end

-- Checks that each entry of :unique names a task that really has the entry's unique key, or is
-- that of a deleted task and listed in :throttled. In the list `found`, unique keys and entries
-- alternate. Returns how many entries it has checked.
function unique_checks.check_unique_keys(f, found)
    local ids = {}
    for i = 2, #found, 2 do
        ids[#ids + 1] = found[i]
    end
    f.effort = f.effort + faults.TASK_COST / 4 * #ids
    for i, text in ipairs(reads.fetch(f.base .. keys.STATE, ids)) do
        local r = text and records.decode(text)
        local _, deleted = unique.deleted_owner(found[2 * i - 1], ids[i])
        if deleted then
            check_throttled(f, deleted)
        elseif not r or r.unique ~= found[2 * i - 1] or ENDED[r.status] and not r.unique_for then
            local id = ids[i]
            faults.report(f, id .. ': does not own the unique key under which ' .. f.base
                          .. ':unique lists it')
            if f.w then
                put(f.w, 'HDEL', f.base .. keys.UNIQUE, found[2 * i - 1])
            end
        end
    end
    return #ids
end

return unique_checks
