-- Says where a task with limits lives in a group with parts. A limit can count only the tasks of one
-- part, so all tasks that name it have to be there.
--
-- The *customer* of NAME/KEY is the KEY up to its first "@". All limits of a task must have the same
-- customer, and the task's id must have the customer's hash slot. The id so remains the only address
-- of a task. It would be enough to be in the same part, but then a wrong id would pass now and then.
--
-- A customer is hashed in the stored form of a unique key (base/texts.lua), as clients do.
local keys = require 'base.keys'
local memo = require 'base.memo'
local texts = require 'base.texts'
local partition = require 'features.parts.partition'

local find, format, match = string.find, string.format, string.match

local DIGEST = 40     -- the digits of a unique key that is made from a task's arguments
local PREFIX_MAX = 87 -- With "@" and such a key, this fits into a unique key that needs no encoding.

local customers = {}

-- Takes the stored form of a limit, or of several that are joined by "+". Returns a table that the
-- caller must not change. It has either the `name` and the `slot` of the customer, or a `fault`.
customers.of = memo.of(function(line)
    local name
    for limit in string.gmatch(line, '[^+]+') do
        local its = match(texts.limit_shown(limit), '/([^@]*)')
        if not its then
            return {fault = format('need keys in a group with parts: write %s/KEY, or queue the task in '
                                   .. 'a group of one part', limit)}
        elseif its ~= (name or its) then
            return {fault = 'need keys of one customer in a group with parts: begin a further key with the '
                .. 'customer and @, as in tenant/acme and endpoint/acme@hook1'}
        end
        name = its
    end
    return {name = name, slot = partition.slot_of(texts.unique_stored(name) or '')}
end)

-- Returns nil if the id belongs to the customer. Otherwise it returns the id with an ending that
-- makes it belong there, as stint_id_for in C does.
function customers.other_id(customer, id)
    return partition.slot_of(id) ~= customer.slot and partition.with_slot(id .. '-0000', customer.slot) or nil
end

-- Returns the unique key that a task of the customer stores for `key`, or nil if it cannot have that
-- key. Only the customer's part sees the key, so it has to begin with the customer and "@".
function customers.unique_key(customer, key)
    local name = customer.name
    if #key == DIGEST and find(key, '^%x+$') then
        return format('%s@%s', #name <= PREFIX_MAX and texts.is_plain_unique(name) and name
                      or redis.sha1hex(name), key)
    end
    return match(texts.unique_shown(key), '^([^@]*)@') == name and key or nil
end

-- Returns nil in a group of one part. Otherwise it returns whether this part has the original settings
-- of the limit. That is part 0 for a NAME, and the part of its customer for NAME/KEY.
function customers.has_original(base, limit)
    local stored, slot = redis.call('GET', base .. keys.PARTS), customers.of(limit).slot
    if not stored then
        return nil
    elseif slot and find(stored, '^0') then
        error({err = 'TRYAGAIN the number of the parts of this group is being changed'})
    end
    return partition.index_of(base) == (slot and slot % tonumber(stored) or 0)
end

return customers
