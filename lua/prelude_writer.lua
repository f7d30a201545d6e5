-- The writer collects what a script writes. flush() checks the types of the keys, writes,
-- and then does what follows from that for children, batches, limits and waiters.

-- In which order write() writes: what leaves a set goes first, as a task may
-- leave one and come back to it; records go last, so that whoever makes the call
-- again after an error in its middle finds that nothing has happened yet.
local PASS = {HDEL = 1, ZREM = 2, SREM = 2, UNLINK = 0}
local RECORDS, PASSES = 4, 5
-- What a key has to be for a command of the writer's.
local TYPE_FOR = {ZADD = 'zset', ZREM = 'zset', SADD = 'set', SREM = 'set',
                  HSET = 'hash', HDEL = 'hash'}

-- A writer collects the arguments of variadic commands, and events: verb is what
-- they are told under.
local function writer(base, verb)
    return {base = base, verb = verb or 'change', heads = {}, order = {}, by = {}, counts = {},
            runs = {}, wakes = {}, ended = {}, gone = {}, parts = {},
            demands = {}}
end

-- The list of further arguments of `cmd key`.
local function list(w, cmd, key)
    local name = cmd .. key
    local l = w.by[name]
    if not l then
        l = {cmd = cmd, key = key, pass = PASS[cmd] or 3}
        if (cmd == 'HSET' or cmd == 'HDEL') and (key == w.base .. ':state'
                or key == w.base .. ':task') then
            l.pass = RECORDS
        end
        w.by[name] = l
        w.order[#w.order + 1] = l
    end
    return l
end

local function put(w, cmd, key, a, b)
    local l = list(w, cmd, key)
    l[#l + 1] = a
    if b then
        l[#l + 1] = b
    end
end

local function wake(w, at, fn)
    local key = w.base .. ':wake'
    if fn then
        key = key .. ':' .. fn
    end
    if not w.wakes[key] or at < w.wakes[key] then
        w.wakes[key] = at
    end
end

-- Tell a worker that something waits for it (its next heartbeat brings it).
local function signal(w, worker)
    put(w, 'ZADD', w.base .. ':signal:' .. worker, '0', 's')
end

local demand, next_turn, demand_all, flush
do -- Lua has room for 200 names: others end with this block

local function is_level(base, key)
    return find(key, ':queued:', #base + 1, true) == #base + 1
end

-- A priority that no task waits with leaves nothing behind.
local function drop_level(base, key)
    if is_level(base, key) and redis.call('EXISTS', key) == 0 then
        redis.call('ZREM', base .. ':levels', sub(key, #base + 9))
    end
end

local function write(w)
    local left = {} -- sorted sets that may be empty now
    for _, head in ipairs(w.heads) do -- while it still is what was read
        redis.call('ZREMRANGEBYRANK', head[1], '0', num(head[2] - 1))
        left[#left + 1] = head[1]
    end
    w.heads = {}
    local order, unlinked = w.order, {}
    for k = 1, #order do
        local l = order[k]
        if l.cmd == 'UNLINK' then -- has no arguments but the key
            unlinked[#unlinked + 1] = l.key
        end
    end
    for i = 1, #unlinked, 1000 do
        redis.call('UNLINK', unpack(unlinked, i,
                                    math.min(i + 999, #unlinked)))
    end
    for pass = 1, PASSES do
        for k = 1, #order do
            local l = order[k]
            if l.pass == pass and l[1] then
                local n = #l
                for i = 1, n, 1000 do
                    redis.call(l.cmd, l.key, unpack(l, i, i + 999 < n and i + 999 or n))
                end
                if l.cmd == 'ZREM' then
                    left[#left + 1] = l.key
                end
            end
        end
    end
    for _, key in ipairs(left) do
        drop_level(w.base, key)
    end
    w.order, w.by = {}, {}
end

-- Lua has no roll-back: a key of another type than ours, which somebody put
-- there, is found before the first write.
demand = function(key, kind)
    local is = redis.call('TYPE', key).ok
    if is ~= kind and is ~= 'none' then
        error({err = 'WRONGTYPE ' .. key .. ' is a ' .. is .. ', not a '
               .. kind .. ': run stint fsck --repair'})
    end
end

-- The turn of a task behind all that are there for its ms (text).
next_turn = function(key, due, id)
    local last = redis.pcall('ZRANGE', key, '(' .. num(due + 1), due, 'BYSCORE',
                             'REV', 'LIMIT', '0', '1', 'WITHSCORES')
    if last.err then
        demand(key, 'zset')
        error(last)
    end
    return last[1] and turn_after(turn_of(last[2]), last[1], id) or 0
end

demand_all = function(w)
    local seen, has_level = {}, false
    for _, l in ipairs(w.order) do
        local kind = #l > 0 and not seen[l.key] and not l.is_ours
            and TYPE_FOR[l.cmd]
        if kind then
            seen[l.key] = true
            demand(l.key, kind)
            has_level = has_level or is_level(w.base, l.key)
        end
    end
    for _, head in ipairs(w.heads) do -- these sets were read, so their type is right
        has_level = has_level or is_level(w.base, head[1])
    end
    if has_level then
        demand(w.base .. ':levels', 'zset')
    end
    for _, run in ipairs(w.runs) do
        demand(run[1], 'list')
    end
    if next(w.counts) then
        demand(w.base .. ':ended', 'hash')
    end
    for key in pairs(w.wakes) do
        demand(key, 'zset')
    end
    if w.family then
        for _, name in ipairs({':messages', ':endings', ':waiting', ':queued',
                               ':finished', ':levels', ':wake', ':held',
                               ':suspects', ':broadcast', ':casting',
                               ':expiry'}) do
            demand(w.base .. name, 'zset')
        end
        for _, ended in ipairs(w.ended) do
            demand(w.base .. ':children:' .. ended[1], 'zset')
        end
        demand(w.base .. ':ended', 'hash')
        demand(w.base .. ':run', 'hash')
    end
    for key, kind in pairs(w.demands) do
        demand(key, kind)
    end
end

flush = function(w, now)
    if w.batches then
        batches.save(w, now)
    end
    demand_all(w)
    if w.touched then
        limits.mark_gates(w, now)
    end
    write(w)
    if w.family then -- it reads what has just been written
        settle(w, now)
        write(w)
    end
    if w.batches then
        batches.settle(w, now, write)
    end
    if w.touched or w.is_gated then
        limits.open_gates(w, now)
    end
    for _, run in ipairs(w.runs) do
        if redis.call('LPUSH', run[1], run[2]) > run[3] then
            redis.call('LTRIM', run[1], '0', num(run[3] - 1))
        end
    end
    for status, n in pairs(w.counts) do
        redis.call('HINCRBY', w.base .. ':ended', status, num(n))
    end
    for key, at in pairs(w.wakes) do
        redis.call('ZADD', key, 'LT', num(at), 'w')
    end
    if w.tallies or w.lost then
        count_runs(w, now)
    end
    if w.watched then
        watch.wake(w)
    end
    if w.told then
        write_events(w)
    end
end

end
