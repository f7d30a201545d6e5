-- Finds out what the verb requeue_task needs to know of other tasks. The functions follow the rule
-- of explaining/inquiry.lua.
local keys = require 'base.keys'
local payloads = require 'base.payloads'
local callers = require 'features.callers'
local partition = require 'features.partition'
local children = require 'explaining.children'
local facts = require 'explaining.facts'
local inquiry = require 'explaining.inquiry'
local syntax = require 'public.syntax'

local match = string.match

local DEPTH_MAX = 100 -- workflows above one child
local PARENTS_MAX = 100 -- A script needs too long to find the parts of more.

local requeue = {}

-- Returns the option depends_on of a task, as a list of ID or GROUP/ID.
function requeue.parent_names(r, task)
    local budget, names = syntax.soft_budget(1000), {}
    if r.parents then
        local json = string.sub(task, #payloads.function_of(task) + 2)
        names = syntax.split(syntax.members(json, budget).depends_on or '', budget)
    end
    if syntax.is_spent(budget) or #names > PARENTS_MAX then
        return nil
    end
    for i, name in ipairs(names) do
        names[i] = syntax.text_of(name)
    end
    return names
end

-- Returns PART/ID for each of these names. The result counts only if q.next stays nil.
function requeue.parent_refs(q, own_group, names)
    local refs, n_parts = {}, {}
    for i, name in ipairs(names) do
        local group, id = match(name, '^(.*)/(.*)$')
        group, id = group or own_group, id or name
        n_parts[group] = n_parts[group] or tonumber((inquiry.ask(q, group, function(base)
            local parts = match(redis.call('GET', base .. keys.PARTS) or '1', '^%d+')
            return {parts ~= '0' and parts
                    or error({err = 'TRYAGAIN the number of the parts of a group is being changed'})}
        end) or {'1'})[1])
        local part = n_parts[group] > 1 and partition.finder(n_parts[group])(id) or 0
        refs[i] = part > 0 and string.format('%s~%d/%s', group, part, id) or group .. '/' .. id
    end
    return refs
end

-- Takes the option `caller` of a child. Returns true if a workflow above has gone on without it.
function requeue.is_lone(q, caller)
    for _ = 1, DEPTH_MAX do
        local part, id, life, call = match(caller, '^([^/]+)/([^@]+)@(%d+)%.?(%d*)$')
        local words = part and inquiry.ask(q, part, function(base)
            local t = facts.of_task(base, id, q.now)
            return {children.fate(t, life, tonumber(call) or 0)}, #t.task
        end)
        if not words or words[1] == 'LONE' then
            return words ~= nil
        end
        caller = words[2]
    end
    return false
end

-- Returns the option `caller` of a task that its workflow may have given up, or ''.
function requeue.caller_to_ask(r)
    return r.status ~= 'COMPLETED' and not r.detached and callers.option(r) or ''
end

return requeue
