-- Checks that parents and children know of each other (features/links/dependencies.lua), and that
-- a broadcast counts its copies correctly (features/links/broadcasts.lua).
local bounds = require 'base.bounds'
local keys = require 'base.keys'
local num = require('base.numbers').num
local reads = require 'base.reads'
local put = require('base.writer').put
local moves = require 'task.moves'
local dependencies = require 'features.links.dependencies'
local faults = require 'fsck.faults'

local find = string.find

local ENDINGS_READ = 1000 -- how many entries of :endings are searched for a parent
local PARENTS_MAX = 1000  -- how many parents a task can have

local dependency_checks = {}

-- A parent may be requeued or deleted before all of its children have been told how it ended.
-- Those children then move to a key :ending:ENTRY, and :endings lists ENTRY (see end_life in
-- features/links/dependencies.lua). This function returns all such entries for the task `parent`.
local function former_endings(f, parent)
    local key = f.base .. keys.ENDINGS
    if not f.former then
        f.former = {}
        for _, entry in ipairs(faults.type_of(f, key) == 'zset' and redis.call(
                'ZRANGE', key, '0', num(ENDINGS_READ - 1)) or {}) do
            local id = string.match(entry, '^(%S+) ')
            if id then
                f.former[id] = f.former[id] or {}
                table.insert(f.former[id], entry)
            end
        end
    end
    return f.former[parent] or {}
end

-- Returns the child's score in a parent's set of children. The score 1 means that the child has
-- been told of the parent's end, and a child that is not in the set also gets 1. There may be very
-- many such sets, so this function checks the key's type only after ZSCORE has failed.
local function untold_score(f, key, child)
    local score = redis.pcall('ZSCORE', key, child)
    if type(score) == 'table' then
        score = faults.score_in(f, key, child)
    end
    return tonumber(score or 1)
end

-- Returns true if the parent lists the child among those that it must still tell when it ends.
local function knows_child(f, parent, child, r)
    local function is_in(key)
        local score = untold_score(f, f.base .. key, child)
        return score == 0 or r.waiting_since and score == -r.waiting_since
    end
    if is_in(keys.CHILDREN_OF .. parent) then
        return true
    end
    for _, entry in ipairs(former_endings(f, parent)) do
        if is_in(keys.ENDING_OF .. entry) then
            return true
        end
    end
end

-- Checks that :endings lists the key :ending:ENTRY. Otherwise the children in that key would never
-- be told that their parent has ended.
function dependency_checks.check_ending(f, key, entry)
    if not faults.score_in(f, f.base .. keys.ENDINGS, entry) then
        faults.report(f, key .. ': holds tasks that would never be told that their parent has '
            .. 'ended')
        if f.w then
            put(f.w, 'ZADD', f.base .. keys.ENDINGS, num(f.now), entry)
        end
    end
end

-- Checks a task that waits for parents. The set :parents:ID must have as many members as the task's
-- record says. Each parent in this part must list the task as a child. Only the payload says who
-- the parents were, so the client mends a fault with the verb repair_parents.
function dependency_checks.check_parents(f, id, r)
    local base = f.base
    local key = base .. keys.PARENTS_OF .. id
    local refs = faults.type_of(f, key) == 'set'
        and redis.call('SRANDMEMBER', key, PARENTS_MAX) or {}
    if #refs ~= tonumber(r.open_parents) then
        faults.report(f, id .. ': waits for ' .. r.open_parents .. ' tasks, but that number '
            .. 'differs from the size of ' .. key, 'PARENTS')
        return
    end
    local own = dependencies.own_group(base)
    f.effort = f.effort + faults.TASK_COST / 4 * #refs
    for _, ref in ipairs(refs) do
        local group, parent = string.match(ref, '^([^/]+)/(.+)$')
        -- Some parents learn of the task by a message, such as a batch or a parent in another part.
        -- Those parents cannot be checked here.
        local is_near = group == own and not find(parent, '^@') and not r.has_many_parents
        if not group or is_near
            and not knows_child(f, parent, own .. '/' .. id, r) then
            faults.report(f, id .. ': waits for ' .. dependencies.shown(ref)
                          .. ', which does not list it as a child', 'PARENTS')
            return
        elseif not is_near and f.w then
            -- The message that links the task to this parent may have been lost, so send it
            -- again.
            dependencies.link(f.w, f.now, id, r, ref)
        end
    end
end

-- Checks that all children of an ended task have been told of the end. If some have not, the task
-- must be in :endings, which lists the tasks whose children must still be told.
function dependency_checks.check_children(f, id)
    local key = f.base .. keys.CHILDREN_OF .. id
    if faults.type_of(f, key) == 'zset' and redis.call('ZCOUNT', key, '-inf', '0') > 0
        and not faults.score_in(f, f.base .. keys.ENDINGS, id) then
        faults.report(f, id .. ': has ended, but some tasks that depend on it would never be told')
        if f.w then
            put(f.w, 'ZADD', f.base .. keys.ENDINGS, num(f.now), id)
        end
    end
end

-- Checks that a RUNNING broadcast has as many copies as its open_copies says. A repair
-- corrects the count, and ends the run of the broadcast if no copy is left.
function dependency_checks.check_broadcast(f, id, r)
    local n, ids = 0, {}
    for i = 1, math.min(tonumber(r.copies or 0), bounds.COPIES_MAX) do
        ids[i] = id .. '@' .. num(i)
    end
    f.effort = f.effort + faults.TASK_COST / 8 * #ids
    local texts = reads.fetch(f.base .. keys.STATE, ids)
    for i = 1, #ids do
        n = n + (texts[i] and 1 or 0)
    end
    if n == tonumber(r.open_copies or 0) then
        return
    end
    faults.report(f, id .. ': counts ' .. (r.open_copies or '0') .. ' open copies, '
                  .. 'and there are ' .. num(n))
    if f.w then
        r.open_copies = num(n)
        moves.save(f.w, id, r)
        if n == 0 then
            f.w.ended_copies[id] = f.w.ended_copies[id] or {n = 0, ran = 0, failed = 0}
            f.w.must_settle = true
        end
    end
end

return dependency_checks
