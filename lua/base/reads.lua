-- Reads tasks and their records. No function here writes.
--
-- Redis needs over a millisecond to pass a MiB to a script. So several functions avoid
-- reading the payloads of large tasks.
local bounds = require 'base.bounds'
local keys = require 'base.keys'
local records = require 'base.records'

local reads = {}

-- What fetch_heads() returns in place of a large payload.
reads.HEAD = '* {}'

-- Returns the values of any number of fields of a hash, with false for a missing one.
function reads.fetch(key, ids)
    if #ids <= 1000 and #ids > 0 then
        return redis.call('HMGET', key, unpack(ids))
    end
    local out = {}
    for i = 1, #ids, 1000 do -- unpack() fails on very long lists
        local values = redis.call('HMGET', key, unpack(ids, i, math.min(i + 999, #ids)))
        for j = 1, #values do
            out[i + j - 1] = values[j]
        end
    end
    return out
end

-- Returns true if the group has ever had a large task (bounds.LARGE). If not, a caller may read
-- payloads without checking their sizes first.
function reads.has_large(base)
    return redis.call('EXISTS', base .. keys.LARGE) == 1
end

-- Returns the payload of a task, or false if it is large or missing.
function reads.small_task(base, id)
    local key = base .. keys.TASK
    return redis.call('HSTRLEN', key, id) <= bounds.LARGE and redis.call('HGET', key, id)
end

-- Returns the payloads of tasks, with reads.HEAD in place of each large one. This is for callers
-- that read a payload only to learn the name of the task's function. For a large task they get
-- the name "*".
function reads.fetch_heads(base, ids)
    local key, small, out = base .. keys.TASK, {}, {}
    if not reads.has_large(base) then
        return reads.fetch(key, ids)
    end
    for i, id in ipairs(ids) do
        out[i] = redis.call('HSTRLEN', key, id) > bounds.LARGE and reads.HEAD
        if not out[i] then
            small[#small + 1] = id
        end
    end
    local n, found = 0, reads.fetch(key, small)
    for i = 1, #ids do
        if not out[i] then
            n = n + 1
            out[i] = found[n]
        end
    end
    return out
end

-- Tells which tasks exist. Returns for each id its payload, "-" if the task was deleted but its
-- id is kept, or false. In a group with large tasks no payload is read, and each existing task
-- gets a stand-in for its payload: the function `fn` with empty JSON, such as "mail {}".
function reads.presence(base, ids, fn)
    local key = base .. keys.TASK
    if not reads.has_large(base) then
        return reads.fetch(key, ids)
    end
    local out, stand_in = {}, (fn or '?') .. ' {}'
    for i = 1, #ids do
        local n = redis.call('HSTRLEN', key, ids[i])
        out[i] = n > 1 and stand_in or n == 1 and '-'
    end
    return out
end

-- Goes through the fields names[first], names[first + 1] and so on of the hash `key`. Returns how
-- many of their values fit into `room` bytes together. The first value always counts as fitting,
-- so that the caller makes progress.
function reads.fitting(key, names, first, room)
    local bytes = 0
    for i = first, #names do
        bytes = bytes + redis.call('HSTRLEN', key, names[i])
        if bytes > room and i > first then
            return i - first
        end
    end
    return #names - first + 1
end

-- Returns since when the group is paused, as text, or false if it is not.
function reads.paused_since(base)
    return redis.call('HGET', base .. keys.SETTINGS, 'paused')
end

-- Returns the record of an existing task. If no record is stored, this builds the default one.
-- Pass the task's payload as `task` if you have it.
function reads.read_record(base, id, task)
    local text = redis.call('HGET', base .. keys.STATE, id)
    return text and records.decode(text)
        or records.fresh(redis.call('ZSCORE', base .. keys.QUEUED, id) or 0,
                         task or reads.small_task(base, id))
end

-- Returns the record and the payload of a task, or nil if there is no such task.
function reads.look_up(base, id)
    local task = redis.call('HGET', base .. keys.TASK, id)
    if not task or task == '-' then
        return nil
    end
    return reads.read_record(base, id, task), task
end

-- Like look_up, for a task that a user wants to change. Returns nil, nil and an error
-- reply if the task is missing, has ended, or is the copy of a broadcast. A task that a call with
-- `mark` has changed is returned even after its end, so that the repeated call succeeds.
function reads.live_task(base, id, mark)
    local r, task = reads.look_up(base, id)
    if not r or r.copy_of then
        return nil, nil, redis.error_reply('NOTFOUND no such task')
    end
    if records.ENDED[r.status] and not (mark and r.action_mark == mark) then
        return nil, nil, redis.error_reply('STATE it is ' .. r.status)
    end
    return r, task
end

return reads
