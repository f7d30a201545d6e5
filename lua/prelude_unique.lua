-- Unique tasks. No lock can be left behind, as the task
-- that holds a key is the lock: the hash :unique names the task of each key, and the
-- record of that task says whether it still holds it. An entry goes with the end of
-- its task, or where that holds its key for a time (`hold`), with the task itself.
--
-- Fields of the record: unique, the key; hold, for how many ms, whatever becomes of
-- the task (absent: until it has ended), and since when; dup, what becomes of another
-- task with the key: absent: the first is kept, 1: refused, 2: it replaces the first.
-- renew: replaced while a worker had it, so that it runs once more, and when.

do -- Lua has room for 200 names: others end with this file

local KEEP, REFUSE, REPLACE = '0', '1', '2'

-- The part an id belongs to, and a key: core/redis/part.c has the same.
function unique.part_finder(parts)
    return function(id)
        local crc = 0
        for c in string.gmatch(string.match(id, '^[^@]*'), '.') do
            crc = bit.bxor(crc, string.byte(c) * 256)
            for _ = 1, 8 do
                crc = crc * 2
                if crc >= 65536 then
                    crc = bit.bxor(crc - 65536, 4129)
                end
            end
        end
        return crc % 16384 % parts
    end
end

-- A clock that went far back frees a key too early: too late could be years.
function unique.holds_key(r, now)
    if r.hold then
        return math.abs(now - tonumber(r.since or 0)) < tonumber(r.hold)
    end
    return not ENDED[r.status]
end

-- The task that holds the key, and its record; or nil.
function unique.holder_of(base, key, now)
    local id = redis.call('HGET', base .. ':unique', key)
    local text = id and redis.call('HGET', base .. ':state', id)
    local r = text and decode(text)
    if r and r.unique == key and unique.holds_key(r, now) then
        return id, r
    end
end

-- The task has ended, or is gone. pcall: of a key that is no hash fsck tells.
function unique.drop_key(w, id, r)
    local key = w.base .. ':unique'
    if redis.pcall('HGET', key, r.unique) == id then
        put(w, 'HDEL', key, r.unique)
    end
end

-- In a new life the task holds its key again. Returns a refusal if another one does.
function unique.take_again(w, id, r, now)
    local other = unique.holder_of(w.base, r.unique, now)
    if other and other ~= id then
        return redis.error_reply('EXISTS another task has its unique key')
    elseif not r.hold then
        put(w, 'HSET', w.base .. ':unique', r.unique, id)
    end
end

-- ---- For queue_task -----------------------------------------------------------

-- The key in the rules of a task, these without it, and what is wrong with it.
-- parts: of the group, as text.
function unique.ask_key(base, text, parts)
    local key = match(' ' .. text, ' unique=(%S+)') or ''
    local rest = string.gsub(text, 'unique=%S* ?', '', 1)
    if #key == 0 or #key > 128 or find(key, '[^!-~]') then
        return key, rest, 'unique', 'must be 1 to 128 visible characters of ASCII'
    elseif parts ~= '1' and unique.part_finder(tonumber(parts))(key)
        ~= tonumber(match(base, '~(%d+)}$') or 0) then
        return key, rest, 'id', 'is in another part of the group than its unique '
            .. 'key: leave it out'
    end
    return key, rest
end

-- A repeated call: the task is there, with what has replaced it since.
function unique.is_replaced(base, id, key)
    local text = redis.call('HGET', base .. ':state', id)
    return text and decode(text).unique == key
end

-- Why the task cannot be replaced, or nil. q, i: by what.
local function obstacle(q, i, r)
    local is_held = r.status ~= 'QUEUED'
    if r.cast or find(q.plain[i], 'cast=1', 1, true) then
        return 'broadcasts are not replaced'
    elseif r.batch ~= q.batches[i] then
        return 'what replaces it must be of the same batch'
    elseif r.stopping then
        return 'it is being stopped'
    elseif q.parents[i] and (r.kids or is_held) then
        return 'what replaces it can depend on no others'
    elseif is_held and r.limits ~= q.lines[i] then -- it has slots in these
        return 'a worker has it, so its limits stay'
    end
end

-- What a task of the call says goes to an earlier one with the same key.
local function move_up(q, from, to)
    local rest = find(q.plain[to], 'disabled=1', 1, true)
        and not find(q.plain[from], 'disabled=1', 1, true) and ' disabled=1' or ''
    for k = 1, 5 do
        q.argv[4 + (to - 1) * 6 + k] = q.argv[4 + (from - 1) * 6 + k]
    end
    q.tasks[to], q.lines[to], q.parents[to] = q.tasks[from], q.lines[from], nil
    local text = q.plain[from]
    q.plain[to] = text .. rest
end

-- Who holds the keys that tasks of a call ask for? Those that are not queued for it
-- count as there (q.old), and q.told says so: four elements a task, as for a refused
-- one. One that replaces another gets its id, and q.was has the record of that.
-- q: what queue_task knows of the tasks, by their index.
function unique.find_holders(base, now, q, refuse)
    local earlier = {}
    for i = 1, #q.ids do
        local key = not q.old[i] and q.keys[i]
        local how = key and match(q.plain[i], 'dup=(%d)') or KEEP
        local first, id, r = key and earlier[key], nil, nil
        if first then
            id, r = q.ids[first], {status = q.was[first] and q.was[first].status or 'QUEUED',
                                   kids = '1', batch = q.batches[first],
                                   limits = q.lines[first]}
        elseif key then
            id, r = unique.holder_of(base, key, now)
        end
        local text = id and (how == REFUSE and 'it has this key' or q.kids[i]
                            and 'it has this key, and others depend on this one')
        local word = 'KEPT'
        if id and not text and how == REPLACE and not ENDED[r.status] then
            local parent = q.known[format('%s/%s', q.own, id)]
            if parent then -- of a task of this call: only the new record is written
                r.kids, parent.kids = '1', true
            end
            word, text = 'REPLACED', obstacle(q, i, r)
        end
        if text then
            refuse(i, 'EXISTS', 'unique', 'task ' .. id .. ': ' .. text)
        elseif id then
            local n = #q.told
            q.told[n + 1], q.told[n + 2] = num(i - 1), word
            q.told[n + 3], q.told[n + 4] = 'id', id
            if word == 'REPLACED' and not first then
                q.ids[i], q.was[i], earlier[key] = id, r, i
            else
                if first and word == 'REPLACED' then
                    move_up(q, i, first)
                end
                q.old[i] = q.tasks[i]
            end
        elseif key then
            earlier[key] = i
        end
    end
end

-- r: the record of a task that is being queued with that key. was: of the one that it
-- replaces, or nil: it keeps its id, its runs and who depends on it. One that a worker
-- has stays there.
function unique.take_key(w, id, r, key, was, now)
    r.unique = key
    if r.hold then
        r.since = num(now)
        if tonumber(r.hold) > tonumber(r.ttl or DAY) then
            r.ttl = r.hold -- it holds the key no longer than it is kept
        end
    end
    if not was then
        return
    end
    r.fence, r.again, r.watch = was.fence, was.again, was.watch
    steps.replace(w, id, r, was)
    r.kids, r.disabled = was.kids, r.disabled or was.disabled
    if was.status == 'QUEUED' then
        if was.wait then
            put(w, 'UNLINK', w.base .. ':parents:' .. id)
        end
        leave(w, id, was, was.parked and redis.call('HGET', w.base .. ':task', id))
        if was.limits then
            limits.free_slots(w, id, was)
        end
        return
    end
    r.limits, r.slot, r.keeps = was.limits, was.slot, was.keeps -- as it began
    r.status, r.token, r.worker, r.next = was.status, was.token, was.worker, was.next
    r.start, r.live, r.renew = was.start, was.live, '0'
    if was.expire and was.status == 'ASSIGNED' then
        put(w, 'ZREM', w.base .. ':expiry', id)
    end
end

-- Of a task that a worker has: it runs once more, at `due` (text), with what was queued
-- now.
function unique.renew(w, id, r, due, fn)
    r.renew = due
    if r.expire and r.status == 'ASSIGNED' then
        put(w, 'ZADD', w.base .. ':expiry', r.expire, id)
    end
    save(w, id, r)
    tell(w, id, r, fn)
end

end
