-- The sets that hold a group's tasks, numbered, for walks
-- in steps. There is one for each worker, and perhaps for each function that nobody
-- knows, so a step finds its place by number or name and never lists them all.

local rank_of, add_places, place_name, place_number
do -- Lua has room for 200 names: others end with this file

local WORKERS_READ = 5000

-- By name: the order of their leases changes all the time.
local function workers_of(base)
    local workers = redis.call('ZRANGE', base .. ':workers', '0',
                               num(WORKERS_READ - 1))
    table.sort(workers)
    return workers
end

-- By bytes: how Redis sorts what has the same score. Lua's < may not.
local function is_before(a, b)
    for i = 1, math.min(#a, #b) do
        local x, y = byte(a, i), byte(b, i)
        if x ~= y then
            return x < y
        end
    end
    return #a < #b
end

-- How many of a sorted set come before that score and id; and whether the id is
-- there with that score.
rank_of = function(key, score, id)
    local there = redis.call('ZSCORE', key, id)
    if there and tonumber(there) == tonumber(score) then
        return redis.call('ZRANK', key, id), true
    end
    local low = redis.call('ZCOUNT', key, '-inf', '(' .. score)
    local high = redis.call('ZCOUNT', key, '-inf', score)
    while low < high do
        local middle = math.floor((low + high) / 2)
        if is_before(redis.call('ZRANGE', key, num(middle), num(middle))[1],
                     id) then
            low = middle + 1
        else
            high = middle
        end
    end
    return low, false
end

-- of: nil, one set called so behind the base; 'worker', 'level' or 'line': one for each,
-- whose name follows. p.n: how many there are in all.
add_places = function(p, name, of)
    local n = 1
    if of == 'worker' then
        n = math.min(redis.call('ZCARD', p.base .. ':workers'), WORKERS_READ)
    elseif of == 'level' then
        n = redis.call('ZCARD', p.base .. ':levels')
    elseif of == 'line' then
        n = redis.call('ZCARD', p.base .. ':lines')
    end
    p[#p + 1] = {name = name, of = of, first = p.n + 1, n = n}
    p.n = p.n + n
end

-- The name of the place with that number, and its row; nil: there is none.
place_name = function(p, at)
    for _, row in ipairs(p) do
        local i = at - row.first
        if i >= 0 and i < row.n then
            local name = row.name
            if row.of == 'worker' then
                p.workers = p.workers or workers_of(p.base)
                name = name .. p.workers[i + 1]
            elseif row.of == 'level' then -- highest first
                name = name .. redis.call('ZREVRANGE', p.base .. ':levels',
                                          num(i), num(i))[1]
            elseif row.of == 'line' then
                name = name .. redis.call('ZRANGE', p.base .. ':lines', num(i),
                                          num(i))[1]
            end
            return name, row
        end
    end
end

local function worker_number(p, worker)
    p.workers = p.workers or workers_of(p.base)
    local low, high = 1, #p.workers + 1
    while low < high do
        local middle = math.floor((low + high) / 2)
        if p.workers[middle] < worker then
            low = middle + 1
        else
            high = middle
        end
    end
    return low - 1, p.workers[low] == worker
end

local function level_number(p, level)
    local key, score = p.base .. ':levels', match(level, '^-?%d+%.?%d*')
    local rank, is_there = rank_of(key, score or '0', level)
    return redis.call('ZCARD', key) - rank - (is_there and 1 or 0), is_there
end

-- The number of row's place for that worker or level (''), and whether it is
-- there; if not, what comes behind it.
place_number = function(p, row, rest)
    local i, is_there = 0, true
    if row.of == 'worker' then
        i, is_there = worker_number(p, rest)
    elseif row.of == 'level' then
        i, is_there = level_number(p, rest)
    elseif row.of == 'line' then
        i, is_there = rank_of(p.base .. ':lines', '0', rest)
    end
    return row.first + i, is_there
end

end
