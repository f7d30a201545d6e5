-- Reads that many scripts share. None of these functions writes.

-- HMGET of a hash for any number of ids.
local function fetch(key, ids)
    if #ids <= 1000 and #ids > 0 then
        return redis.call('HMGET', key, unpack(ids))
    end
    local out = {}
    for i = 1, #ids, 1000 do
        local part = redis.call('HMGET', key,
                                unpack(ids, i, math.min(i + 999, #ids)))
        for j = 1, #part do
            out[i + j - 1] = part[j]
        end
    end
    return out
end

-- Was there ever a task above 2 KiB? If not, nobody needs to count.
local function has_large(base)
    return redis.call('EXISTS', base .. ':large') == 1
end

-- What was queued, or false if it is large.
local function small_task(base, id)
    local key = base .. ':task'
    return redis.call('HSTRLEN', key, id) <= LARGE and redis.call('HGET', key, id)
end

-- What was queued, for who needs no more of it than the function: Redis takes a ms a
-- MiB to read it, so that of large tasks "*" has to do, as in events.
local HEAD = '* {}'

local function fetch_heads(base, ids)
    local key, small, out = base .. ':task', {}, {}
    if not has_large(base) then
        return fetch(key, ids)
    end
    for i, id in ipairs(ids) do
        out[i] = redis.call('HSTRLEN', key, id) > LARGE and HEAD
        if not out[i] then
            small[#small + 1] = id
        end
    end
    local n, found = 0, fetch(key, small)
    for i = 1, #ids do
        if not out[i] then
            n = n + 1
            out[i] = found[n]
        end
    end
    return out
end

-- Members of a set without scores, n or a few more, each once; and the cursor
-- to go on from ('0': that was all).
local function some_of(key, cursor, n)
    local out, seen = {}, {}
    for _ = 1, 100 do
        local found = redis.call('SSCAN', key, cursor, 'COUNT', num(n))
        for _, id in ipairs(found[2]) do
            if not seen[id] then
                seen[id] = true
                out[#out + 1] = id
            end
        end
        cursor = found[1]
        if cursor == '0' or #out >= n then
            break
        end
    end
    return out, cursor
end

-- When the first in a set is due, as text, or nil.
local function first_score(key)
    return whole(redis.call('ZRANGE', key, '0', '0', 'WITHSCORES')[2])
end

-- Since when the group is paused (ms, as text), or false.
local function paused_since(base)
    return redis.call('HGET', base .. ':settings', 'paused')
end

-- The record of a task that is there, even if none is stored. task: if it is at hand.
local function read_record(base, id, task)
    local text = redis.call('HGET', base .. ':state', id)
    return text and decode(text) or fresh(
        redis.call('ZSCORE', base .. ':queued', id) or 0, task or small_task(base, id))
end

-- A live task by its id: its record and what was queued; or nil.
local function look_up(base, id)
    local task = redis.call('HGET', base .. ':task', id)
    if not task or task == '-' then
        return nil
    end
    return read_record(base, id, task), task
end

-- The same, of one that has not ended and is no part of a broadcast; or nil,
-- nil, and the error to answer with.
local function live_task(base, id)
    local r, task = look_up(base, id)
    if not r or r.of then
        return nil, nil, redis.error_reply('NOTFOUND no such task')
    end
    if ENDED[r.status] then
        return nil, nil, redis.error_reply('STATE it is ' .. r.status)
    end
    return r, task
end
