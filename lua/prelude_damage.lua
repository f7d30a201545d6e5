-- What a script does when it finds that a record or a payload is lost.

-- What stands in :task for what was queued, when that is gone: no function is
-- called so, and whoever comes to run it says FAILED.
local LOST = '? {}'

-- Any bytes as a JSON text: each byte that is not plain ASCII as one character.
local function quoted(bytes)
    return '"' .. string.gsub(bytes, '[%c"\\\128-\255]', function(c)
        return format('\\u%04x', byte(c))
    end) .. '"'
end

-- Into :quarantine, under `name`; what is there already stays.
local function set_aside(w, name, now, why, was)
    local key = w.base .. ':quarantine'
    local field = sub(name, 1, 500)
    if redis.call('HSTRLEN', key, field) > 0 then
        field = field .. ' ' .. num(now)
    end
    put(w, 'HSET', key, field, '{"at":' .. num(now) .. ',"why":' .. quoted(why)
        .. ',"was":' .. quoted(sub(was or '', 1, PAYLOAD_MAX)) .. '}')
end

-- The record or the payload of a task is lost. r: its record, nil or BROKEN:
-- that is; task: nil: that is. What was left of it is set aside. What a worker
-- holds goes on, unless that is lost, too; what has ended stays so; all else is
-- FAILED, for people to see.
local function lose(w, id, r, now, now_us, task, why, is_worker_lost)
    local base = w.base
    local is_read = r and r.status ~= 'BROKEN'
    local of = not is_read and match(id, '^(.+)@%d+$')
    local cast = of and redis.call('HGET', base .. ':state', of)
    if cast and decode(cast).cast then
        -- A part of a broadcast: which counts those that are left in a repair.
        erase(w, id)
        tell(w, id, {status = 'GONE', worker = '-', fence = '0'})
        if not task and not r then
            return
        end
    end
    set_aside(w, id, now, why, redis.call('HGET', base .. ':state', id) or '')
    if cast and decode(cast).cast then
        return
    end
    if not task then
        put(w, 'HSET', base .. ':task', id, LOST)
    end
    if is_read and r.status ~= 'QUEUED'
        and not (is_worker_lost and not ENDED[r.status]) then
        return
    end
    if is_read then
        leave(w, id, r, task or LOST)
        r.token = '-'
    else -- no ticket that anybody has fits the new one
        r = fresh(0)
        r.fence = num(now_us)
        r.kids = redis.call('EXISTS', base .. ':children:' .. id) == 1 and '1'
    end
    if task == '-' then
        r.status, r.stop = 'FAILED', now
        save(w, id, r)
        tell(w, id, r)
        put(w, 'ZADD', base .. ':ids', num(now + HOUR), id)
        return
    end
    finish(w, id, r, r.of and 'LOST' or 'FAILED', now,
           '{"error":"record lost: ' .. match(why, '^[%w ]*') .. '"}')
end

-- An id in what a worker held that does not go back to the queue: it is not the
-- worker's, or its record or payload is lost.
local function give_up(w, key, kind, id, r, task, now, now_us)
    put(w, kind .. 'REM', key, id)
    local is_read = r and r.status ~= 'BROKEN'
    if is_read and not task and place(w.base, r, LOST) == key then
        lose(w, id, r, now, now_us, nil, 'what was queued is gone', true)
    elseif r and not is_read and task ~= '-' then
        lose(w, id, r, now, now_us, task or nil, 'its state record cannot be '
             .. 'read')
    elseif not r and task ~= '-'
        and not redis.call('ZSCORE', w.base .. ':queued', id) then
        lose(w, id, nil, now, now_us, task or nil, 'its state record is gone')
    end
end
