-- Checks that unique tasks and the hash :unique agree (features/limits/unique.lua).
local keys = require 'base.keys'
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

-- Checks that each entry of :unique names a task that really has the entry's unique key. In the
-- list `found`, unique keys and ids alternate. Returns how many entries it has checked.
function unique_checks.check_unique_keys(f, found)
    local ids = {}
    for i = 2, #found, 2 do
        ids[#ids + 1] = found[i]
    end
    f.effort = f.effort + faults.TASK_COST / 4 * #ids
    for i, text in ipairs(reads.fetch(f.base .. keys.STATE, ids)) do
        local r = text and records.decode(text)
        if not r or r.unique ~= found[2 * i - 1] or ENDED[r.status] and not r.unique_for then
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
