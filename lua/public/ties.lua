-- Does for new tasks what needs other keys than their own: it finds their parents, joins their batches,
-- and registers their group. client/lib/queue/ does the same in C.
--
-- What a call learns under another key is a *fact*. A single Redis lets one call learn all facts. In a
-- cluster, a function here returns nil and sets q.next to the key that it needs. The caller's cursor then
-- keeps q.facts, and the next call begins anew with them. `q` is the call of public/queueing.lua.
local keys = require 'base.keys'
local batches = require 'features.links.batches'
local partition = require 'features.parts.partition'
local routing = require 'public.routing'
local request = require 'public.request'
local join_batch = require 'verbs.change.join_batch'
local deliver = require 'verbs.duties.deliver'
local messages = require 'verbs.look.messages'
local task_status = require 'verbs.look.task_status'
local waiters = require 'verbs.look.waiters'

local concat, find, format, match = table.concat, string.find, string.format, string.match

local FACTS_STEP = 80    -- how many facts a call learns
local GROUPS_MAX = 100   -- in how many groups it looks for a parent that is named by its id alone
local WAITERS_MAX = 500  -- how many tasks and batches it follows in the search for a cycle
local MESSAGES_STEP = 20

local ties = {}

-- Returns the fact `name`. learn(there, base) finds it out under the key `base`.
local function fact(q, base, name, learn)
    if q.facts[name] == nil and not q.next then
        q.n_learnt = q.n_learnt + 1
        if q.n_learnt > FACTS_STEP or base ~= q.base and not request.reaches(base) then
            q.next = base
        else
            q.facts[name] = learn({base = base}, base)
        end
    end
    return q.facts[name]
end

local function part_key(q, part)
    return routing.key(q.home, part, 0)
end

-- ---- Messages -------------------------------------------------------------------------------

-- Delivers the links of a part to the parts that this call can reach, and their answers.
local function deliver_from(q, part, kinds)
    local from = {base = part_key(q, part)}
    for _, message in ipairs({unpack(routing.call(from, messages, format('%d', MESSAGES_STEP)), 2)}) do
        local kind, to, id, sender, word = match(message, '^(%S+) (%S+) (%S+) (%S+) (%S+)$')
        local there = kinds[kind or ''] and q.n_delivered < MESSAGES_STEP and {base = part_key(q, to)}
        if there and request.reaches(there.base) then
            q.n_delivered = q.n_delivered + 1
            if not routing.call(there, deliver, kind, id, sender, word).err then
                routing.call(from, messages, '1', message)
            end
            if kinds.link then
                deliver_from(q, to, {ended = true})
            end
        end
    end
end

-- Tells the parents and batches in other parts about the tasks that the call has queued. These are queued
-- whatever happens here, and a reaper delivers what is left.
function ties.announce(q, part)
    pcall(deliver_from, q, part, {link = true}) -- luacheck: read globals pcall
end

-- ---- Groups and batches ---------------------------------------------------------------------

-- Adds the group to those that the fleet knows. Returns nil if that takes a further call.
function ties.register(q, group)
    return fact(q, format('{%s}', q.home.prefix), 'registered ' .. group, function()
        routing.register(q.home, group)
        return true
    end)
end

-- Returns the permits for queue_task. `rules` is a list of batch=NAME and behind=NAME.
function ties.join(q, rules)
    return ties.register(q, batches.HOME) and fact(
        q, part_key(q, batches.HOME), 'permits ' .. concat(rules, ' '), function(there)
            local function join()
                return routing.call(there, join_batch, q.home.name, q.is_from_run and '1' or '0', unpack(rules))
            end
            local reply = join()
            for i = 3, #reply do -- A requeued member may have reopened the batch.
                if request.reaches(part_key(q, reply[i])) then
                    ties.announce(q, reply[i])
                end
            end
            reply = reply[3] and join() or reply
            return reply.err and error(reply) or reply[2]
        end)
end

-- Returns true if a member of `batch` would wait for its own batch. `awaited` lists what it waits for,
-- each as PART/ID, or as main/@NAME for a batch.
function ties.is_cycle(q, batch, awaited)
    local is_awaited, nodes, seen = {}, {{format('%s/@%s', batches.HOME, batch), ''}}, {}
    for _, ref in ipairs(awaited) do
        is_awaited[ref] = true
    end
    for _, node in ipairs(nodes) do -- The list grows.
        local ref, before = node[1], node[2]
        local part, id = match(ref, '^(.-)/(.*)$')
        local found = fact(q, part_key(q, part), format('waiters %s %s', ref, before), function(there)
            local reply = routing.call(there, waiters, id, before)
            local last = math.min(#reply, 2 + WAITERS_MAX - #nodes)
            for i = last + 1, #reply do
                if is_awaited[reply[i]] then
                    return reply[i]
                end
            end
            return reply[2] == 'OK' and concat(reply, ' ', 3, last)
        end)
        if found == nil or found and is_awaited[ref] then
            return found and true
        end
        for waiter in string.gmatch(found or '', '%S+') do
            nodes[#nodes + 1], seen[waiter] = not seen[waiter] and {waiter, ref} or nil, true
        end
    end
    return false
end

-- ---- Parents --------------------------------------------------------------------------------

-- Returns a table from each of the ids that the group has to its part.
local function find_in(q, group, ids)
    local parts = group == q.home.group and q.home.parts or fact(
        q, part_key(q, group), 'parts ' .. group, function(_, base)
            return tonumber(match(redis.call('GET', base .. keys.PARTS) or '1', '^%d+'))
        end)
    if parts == 0 then
        error({err = 'TRYAGAIN the number of the parts of this group is being changed'})
    end
    local lists, found = {}, {}
    for _, id in ipairs(parts and ids or {}) do
        local part = partition.part_of(group, parts, id)
        if not lists[part] then
            lists[part], lists[#lists + 1] = {}, part
        end
        table.insert(lists[part], id)
    end
    for _, part in ipairs(lists) do
        local list = lists[part]
        local digits = fact(q, part_key(q, part), format('has %s %s', part, redis.sha1hex(concat(list, ' '))),
                           function(there)
            local reply, digits = routing.call(there, task_status, 'there', unpack(list)), {}
            for i = 1, #list do
                digits[i] = reply[5 * i - 2] == '' and '0' or '1'
            end
            return concat(digits)
        end)
        for i, id in ipairs(list) do
            found[id] = string.sub(digits or '', i, i) == '1' and part or nil
        end
    end
    return found
end

-- Looks in all other groups for the parents that are named by their id alone. Returns what is wrong.
local function find_anywhere(q, ids, part_of)
    local groups = fact(q, format('{%s}', q.home.prefix), 'groups', function(_, base)
        return redis.call('ZRANGE', base .. keys.GROUPS, '0', format('%d', GROUPS_MAX))
    end) or {}
    if #groups > GROUPS_MAX then
        return format('this group has no task %s, and there are too many others: say GROUP/ID', ids[1])
    end
    for _, group in ipairs(groups) do
        local found = group ~= q.home.group and find_in(q, group, ids) or {}
        for _, id in ipairs(ids) do
            if found[id] and part_of[id] then
                return format('groups %s and %s have a task %s: say GROUP/ID', match(part_of[id], '^[^~]*'), group, id)
            end
            part_of[id] = part_of[id] or found[id]
        end
    end
end

-- Finds the parents that `names` lists as ID or GROUP/ID. `earlier` is a set of the ids that this call
-- queues before the task. Returns the parents as PART/ID, and their names as a worker needs them.
-- Otherwise it returns nil, and the code and the text of a refusal unless it has set q.next.
function ties.parents(q, names, earlier)
    local own, lists, part_of, lost = q.home.group, {}, {}, {}
    for _, name in ipairs(names) do
        local group, id = match(name, '^(.*)/(.*)$')
        group, id = group or own, id or name
        if group == own and earlier[id] then
            part_of[name] = q.home.name
        elseif not lists[group] then
            lists[group], lists[#lists + 1] = {id, names = {name}}, group
        else
            table.insert(lists[group], id)
            table.insert(lists[group].names, name)
        end
    end
    for _, group in ipairs(lists) do
        local found = find_in(q, group, lists[group])
        for i, name in ipairs(lists[group].names) do
            part_of[name] = found[lists[group][i]]
            if not part_of[name] and not lost[name] and not find(name, '/', 1, true) then
                lost[name], lost[#lost + 1] = true, name
            end
        end
    end
    local fault = lost[1] and not q.next and find_anywhere(q, lost, part_of)
    if fault or q.next then
        return nil, fault and 'INVALID', fault
    end
    local refs, shown = {}, {}
    for i, name in ipairs(names) do
        if not part_of[name] then
            return nil, 'NOTFOUND', 'there is no task ' .. name
        end
        refs[i] = format('%s/%s', part_of[name], match(name, '[^/]*$'))
        shown[i] = lost[name] and format('%s/%s', match(part_of[name], '^[^~]*'), name) or name
    end
    return refs, shown
end

return ties
