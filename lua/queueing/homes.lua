-- The phase of queue_task that checks whether each task belongs to this part of its group, by its
-- limits (features/parts/customers.lua) or else by its unique key. A group of one part skips it.
local records = require 'base.records'
local request = require 'task.request'
local customers = require 'features.parts.customers'
local functions = require 'features.fleet.functions'
local partition = require 'features.parts.partition'

local refuse = request.refuse

local homes = {}

-- Returns the limits of task i, with those that it is going to take from its function.
local function line_of(w, q, i)
    local rules, fn = q.rules[i], q.argv[6 * i + request.FUNCTION]
    if not rules or not string.find(rules, functions.FOLLOWS, 1, true)
        or not functions.has_options(w, fn) then
        return q.lines[i]
    end
    local r = records.decode('QUEUED 0 - - 0 0 0 ' .. rules)
    r.limits = q.lines[i]
    return (functions.follow(w, r, fn))
end

-- Returns the id that task i needs in place of its own, if any.
local function check(w, q, i)
    local line, key = line_of(w, q, i), q.unique_keys[i]
    local customer = line and customers.of(line)
    if not customer then
        if not key or partition.is_in_part(q.base, key, q.parts) then
            return nil
        elseif string.find(q.rules[i] or '', 'caller=', 1, true) then -- Its workflow has made the id.
            return partition.with_slot(q.ids[i] .. '-0000', partition.slot_of(key))
        end
        refuse(q, i, 'INVALID', 'id', 'is in another part of the group than its unique key: leave it out')
        return nil
    elseif customer.fault then
        refuse(q, i, 'INVALID', 'limits', customer.fault)
        return nil
    end
    q.unique_keys[i] = key and customers.unique_key(customer, key)
    if key and not q.unique_keys[i] then
        refuse(q, i, 'INVALID', 'unique', string.format(
            'must begin with the key of its limits in a group with parts: write %s@ before it', customer.name))
    end
    return customers.other_id(customer, q.ids[i])
end

-- A reply with the code ELSEWHERE has no other faults, so that a client can take the ids and go on.
function homes.check_all(q)
    if q.parts == '1' or request.has_faults(q) then
        return
    end
    local w, other_ids = {base = q.base}, {}
    for i = 1, q.n do
        other_ids[i] = check(w, q, i)
    end
    for i = 1, request.has_faults(q) and 0 or q.n do
        if other_ids[i] then
            refuse(q, i, q.declaration and 'INVALID' or 'ELSEWHERE', 'id',
                   'must lie in the part of its limits: make it with id_for, which gives ' .. other_ids[i])
        end
    end
end

return homes
