-- Do tasks and those they depend on know of each other,
-- and broadcasts of their parts?

local check_ending, check_parents, check_children, check_cast
do -- Lua has room for 200 names: others end with this file

-- Entries of :endings whose children have keys of their own, by parent.
local function former_endings(f, parent)
    local key = f.base .. ':endings'
    if not f.former then
        f.former = {}
        for _, entry in ipairs(type_of(f, key) == 'zset' and redis.call(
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
        score = score_in(f, key, child)
    end
    return tonumber(score or 1)
end

-- Is the child still to be told that the parent has ended, or will be?
local function knows_child(f, parent, child, r)
    local function is_in(key)
        local score = untold_score(f, f.base .. key, child)
        return score == 0 or r.born and score == -r.born
    end
    if is_in(':children:' .. parent) then
        return true
    end
    for _, entry in ipairs(former_endings(f, parent)) do
        if is_in(':ending:' .. entry) then
            return true
        end
    end
end

-- Children of a life that is over: somebody has to tell them.
check_ending = function(f, key, entry)
    if not score_in(f, f.base .. ':endings', entry) then
        fault(f, key .. ': holds children that nobody tells')
        if f.w then
            put(f.w, 'ZADD', f.base .. ':endings', num(f.now), entry)
        end
    end
end

-- Whom the task waits for: its record counts them, a set names them, and each
-- of them here knows of it. Only what was queued can say who they were.
check_parents = function(f, id, r)
    local base = f.base
    local key = base .. ':parents:' .. id
    local refs = type_of(f, key) == 'set'
        and redis.call('SRANDMEMBER', key, 1000) or {}
    if #refs ~= tonumber(r.wait) then
        fault(f, id .. ': waits for ' .. r.wait .. ' tasks, but not those in '
              .. key, 'PARENTS')
        return
    end
    local own = own_group(base)
    f.effort = f.effort + ASKING / 4 * #refs
    for _, ref in ipairs(refs) do
        local group, parent = string.match(ref, '^([^/]+)/(.+)$')
        -- A batch, and each of very many parents, hears of the task by a message.
        local is_near = group == own and not find(parent, '^@') and not r.many
        if not group or is_near
            and not knows_child(f, parent, own .. '/' .. id, r) then
            fault(f, id .. ': waits for ' .. shown(ref)
                  .. ', which does not know of it', 'PARENTS')
            return
        elseif not is_near and f.w then
            link(f.w, f.now, id, r, ref) -- it may have got lost
        end
    end
end

-- Has every child of an ended task been told?
check_children = function(f, id)
    local key = f.base .. ':children:' .. id
    if type_of(f, key) == 'zset' and redis.call('ZCOUNT', key, '-inf', '0') > 0
        and not score_in(f, f.base .. ':endings', id) then
        fault(f, id .. ': has ended, and not all that depend on it are told')
        if f.w then
            put(f.w, 'ZADD', f.base .. ':endings', num(f.now), id)
        end
    end
end

-- A running broadcast: do as many of its parts go on as it counts?
check_cast = function(f, id, r)
    local n, ids = 0, {}
    for i = 1, math.min(tonumber(r.parts or 0), CAST_MAX) do
        ids[i] = id .. '@' .. num(i)
    end
    f.effort = f.effort + ASKING / 8 * #ids
    local texts = fetch(f.base .. ':state', ids)
    for i = 1, #ids do
        n = n + (texts[i] and 1 or 0)
    end
    if n == tonumber(r.open or 0) then
        return
    end
    fault(f, id .. ': counts ' .. (r.open or '0') .. ' open parts, and there '
          .. 'are ' .. num(n))
    if f.w then
        r.open = num(n)
        save(f.w, id, r)
        if n == 0 then
            f.w.parts[id] = f.w.parts[id] or {n = 0, ran = 0, bad = 0}
            f.w.family = true
        end
    end
end

end
