-- Do tasks and those they depend on know of each other,
-- and broadcasts of their parts?
local bounds = require 'base.bounds'
local keys = require 'base.keys'
local num = require('base.numbers').num
local reads = require 'base.reads'
local put = require('base.writer').put
local moves = require 'task.moves'
local dependencies = require 'features.dependencies'
local faults = require 'fsck.faults'

local find = string.find

local dependency_checks = {}

-- Entries of :endings whose children have keys of their own, by parent.
local function former_endings(f, parent)
    local key = f.base .. keys.ENDINGS
    if not f.former then
        f.former = {}
        for _, entry in ipairs(faults.type_of(f, key) == 'zset' and redis.call(
                'ZRANGE', key, '0', '999') or {}) do
            local id = string.match(entry, '^(%S+) ')
            if id then
                f.former[id] = f.former[id] or {}
                table.insert(f.former[id], entry)
            end
        end
    end
    return f.former[parent] or {}
end

-- The type of a key is asked for only if it is no sorted set: there may be one for
-- each parent.
local function untold_score(f, key, child)
    local score = redis.pcall('ZSCORE', key, child)
    if type(score) == 'table' then
        score = faults.score_in(f, key, child)
    end
    return tonumber(score or 1)
end

-- Is the child still to be told that the parent has ended, or will be?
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

-- Children of a life that is over: somebody has to tell them.
function dependency_checks.check_ending(f, key, entry)
    if not faults.score_in(f, f.base .. keys.ENDINGS, entry) then
        faults.fault(f, key .. ': holds children that nobody tells')
        if f.w then
            put(f.w, 'ZADD', f.base .. keys.ENDINGS, num(f.now), entry)
        end
    end
end

-- Whom the task waits for: its record counts them, a set names them, and each
-- of them here knows of it. Only what was queued can say who they were.
function dependency_checks.check_parents(f, id, r)
    local base = f.base
    local key = base .. keys.PARENTS_OF .. id
    local refs = faults.type_of(f, key) == 'set'
        and redis.call('SRANDMEMBER', key, 1000) or {}
    if #refs ~= tonumber(r.open_parents) then
        faults.fault(f, id .. ': waits for ' .. r.open_parents .. ' tasks, but not those in '
              .. key, 'PARENTS')
        return
    end
    local own = dependencies.own_group(base)
    f.effort = f.effort + faults.ASKING / 4 * #refs
    for _, ref in ipairs(refs) do
        local group, parent = string.match(ref, '^([^/]+)/(.+)$')
        -- A batch, and each of very many parents, hears of the task by a message.
        local is_near = group == own and not find(parent, '^@') and not r.has_many_parents
        if not group or is_near
            and not knows_child(f, parent, own .. '/' .. id, r) then
            faults.fault(f, id .. ': waits for ' .. dependencies.shown(ref)
                  .. ', which does not know of it', 'PARENTS')
            return
        elseif not is_near and f.w then
            dependencies.link(f.w, f.now, id, r, ref) -- it may have got lost
        end
    end
end

-- Has every child of an ended task been told?
function dependency_checks.check_children(f, id)
    local key = f.base .. keys.CHILDREN_OF .. id
    if faults.type_of(f, key) == 'zset' and redis.call('ZCOUNT', key, '-inf', '0') > 0
        and not faults.score_in(f, f.base .. keys.ENDINGS, id) then
        faults.fault(f, id .. ': has ended, and not all that depend on it are told')
        if f.w then
            put(f.w, 'ZADD', f.base .. keys.ENDINGS, num(f.now), id)
        end
    end
end

-- A running broadcast: do as many of its parts go on as it counts?
function dependency_checks.check_cast(f, id, r)
    local n, ids = 0, {}
    for i = 1, math.min(tonumber(r.copies or 0), bounds.COPIES_MAX) do
        ids[i] = id .. '@' .. num(i)
    end
    f.effort = f.effort + faults.ASKING / 8 * #ids
    local texts = reads.fetch(f.base .. keys.STATE, ids)
    for i = 1, #ids do
        n = n + (texts[i] and 1 or 0)
    end
    if n == tonumber(r.open_copies or 0) then
        return
    end
    faults.fault(f, id .. ': counts ' .. (r.open_copies or '0') .. ' open parts, and there '
          .. 'are ' .. num(n))
    if f.w then
        r.open_copies = num(n)
        moves.save(f.w, id, r)
        if n == 0 then
            f.w.parts[id] = f.w.parts[id] or {n = 0, ran = 0, bad = 0}
            f.w.family = true
        end
    end
end

return dependency_checks
