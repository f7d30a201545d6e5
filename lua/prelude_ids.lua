-- What stays of ended tasks, and for how long.
--
-- The id of a pruned task is kept until an hour after its end, and at most two:
-- a late retry of queue_task must not run it twice. Ids that were kept by the
-- hour of their end expire together, so nobody has to walk through them. They
-- are in small sorted sets, as Redis keeps these in few bytes:
--   KEYS[1]:kept:HOUR:BUCKET   48 bits of the id's SHA-1 -> 8 * digest of what
--                              was queued + how it ended (ENDINGS)
-- HOUR is that of the end, since the epoch. BUCKET is the beginning of the id's
-- SHA-1: 3 digits or, of an hour with very many ids, more. Which of these there
-- are says the field `ids` of KEYS[1]:settings, "HOUR:DIGITS:COUNT ...":
-- queue_task reads that hash anyway.
-- Older versions kept ids in :ids, with "-" in :task, and their records.

local hours_of, read_settings, count_kept, digest_of, find_kept, kept_record
local prune_ids, drop_hour
do -- Lua has room for 200 names: others end with this file

local ENDINGS = {'COMPLETED', 'FAILED', 'TIMEOUT', 'STOPPED', 'EXPIRED'}
local BUCKET_IDS = 64      -- on average. Redis keeps a set of 128 in few bytes
local DIGEST_BYTES = 512   -- at the beginning and at the end of a large task
local KEPT_STEP = 100      -- ids that a call keeps: 20 us each
local KEPT_READ = 262144   -- bytes of tasks that a call reads for digests
local BUCKETS_STEP = 1024  -- that a call unlinks

-- "HOUR:DIGITS:COUNT ..." as a list; what is over is in its field `over`: nobody
-- looks there any more.
local function read_hours(text, now)
    local hours = {over = {}}
    for hour, digits, n in string.gmatch(text or '', '(%d+):(%d+):(%d+)') do
        local h = {hour = tonumber(hour), digits = tonumber(digits),
                   n = tonumber(n)}
        local to = now < (h.hour + 2) * HOUR and hours or hours.over
        to[#to + 1] = h
    end
    return hours
end

hours_of = function(base, now)
    return read_hours(redis.call('HGET', base .. ':settings', 'ids'), now)
end

count_kept = function(hours)
    local n = 0
    for _, h in ipairs(hours) do
        n = n + h.n
    end
    return n
end

local NO_HOURS = {}

-- For queue_task: how many events are kept, the hours, and since when the group is paused.
read_settings = function(base, now)
    local found = redis.pcall('HMGET', base .. ':settings', 'events', 'ids', 'paused')
    return found[1] and tonumber(found[1]) or EVENTS_KEPT,
           found[2] and read_hours(found[2], now) or NO_HOURS, found[3]
end

-- The key that an id is kept in, and its member there.
local function kept_place(base, h, sha1)
    h.keys = h.keys or base .. ':kept:' .. num(h.hour) .. ':'
    return h.keys .. sub(sha1, 1, h.digits), sub(sha1, 9, 20)
end

-- Of a task up to 1 KiB it covers all, of a larger one the length and both ends.
digest_of = function(task)
    if #task > 2 * DIGEST_BYTES then
        task = num(#task) .. ' ' .. sub(task, 1, DIGEST_BYTES)
            .. sub(task, -DIGEST_BYTES)
    end
    return tonumber(sub(redis.sha1hex(task), 1, 11), 16)
end

-- How the task of a kept id ended, and its digest; nil: the id is not kept.
find_kept = function(base, hours, id)
    local sha1 = #hours > 0 and redis.sha1hex(id)
    for _, h in ipairs(hours) do
        local key, member = kept_place(base, h, sha1)
        local score = redis.call('ZSCORE', key, member)
        if score then
            return ENDINGS[score % 8], math.floor(score / 8)
        end
    end
end

-- The id is not kept any more: a declaration has made a new task of it.
function retention.free_id(w, hours, id)
    for _, h in ipairs(hours) do
        put(w, 'ZREM', kept_place(w.base, h, redis.sha1hex(id)))
    end
end

-- The same as the record that it had, as far as that is known, and "-" for the task.
kept_record = function(base, hours, id)
    local status = find_kept(base, hours, id)
    if status then
        return status .. ' 0 - - 0 0 0', '-'
    end
end

-- Where ids of tasks that ended in that hour go.
local function open_hour(hours, hour)
    local digits = 3
    for _, h in ipairs(hours) do
        if h.hour == hour and h.n < BUCKET_IDS * 16 ^ h.digits then
            return h
        elseif h.hour == hour then
            digits = math.max(digits, h.digits + 1)
        end
    end
    hours[#hours + 1] = {hour = hour, digits = digits, n = 0}
    return hours[#hours]
end

-- What was queued as the i-th of the ids, for its digest; nil: this call has kept
-- or read enough, the task stays for another one. Where all tasks are small, all
-- are read at once.
local function read_task(w, ids, i)
    local key, step = w.base .. ':task', w.step
    if not step then
        step = {ids = KEPT_STEP, bytes = KEPT_READ,
                tasks = not has_large(w.base) and fetch(key, ids)}
        w.step = step
    end
    if step.ids == 0 or step.bytes <= 0 then
        w.has_more = true
        return nil
    end
    local task = (step.tasks and step.tasks[i]
                  or redis.call('HGET', key, ids[i])) or ''
    step.ids, step.bytes = step.ids - 1, step.bytes - #task
    return task
end

-- Keeps the id of a task that is pruned.
local function keep_id(w, id, r, task, now)
    w.hours = w.hours or hours_of(w.base, now)
    -- A clock that went back has left ends that are still to come.
    local h = open_hour(w.hours, math.floor(math.min(r.stop, now) / HOUR))
    local key, member = kept_place(w.base, h, redis.sha1hex(id))
    local ending, order = 1, w.order
    local digest = r.from and declared.digest(r, task) or digest_of(task)
    while ENDINGS[ending] ~= r.status do
        ending = ending + 1
    end
    -- As it fails if that is no sorted set, nobody has to ask for the type.
    local is_new = redis.call('ZCARD', key) == 0
    order[#order + 1] = {cmd = 'ZADD', key = key, pass = 3, is_ours = true,
                         num(8 * digest + ending), member}
    if is_new then
        list(w, 'PEXPIRE', key)[1] = num((h.hour + 2) * HOUR - now)
    end
    h.n = h.n + 1
end

local function write_hours(w)
    local key, text = w.base .. ':settings', {}
    for _, list_of in ipairs({w.hours.over, w.hours}) do
        for _, h in ipairs(list_of) do
            text[#text + 1] = num(h.hour) .. ':' .. num(h.digits) .. ':'
                .. num(h.n)
        end
    end
    if #text > 0 then
        put(w, 'HSET', key, 'ids', table.concat(text, ' '))
    else
        put(w, 'HDEL', key, 'ids')
    end
end

-- Ended tasks past their retention -> gone. One whose children are not all told
-- yet stays. The last n_ids of them (absent: none) are of :ids: nothing is left
-- to be told. Returns how many are gone; w.has_more: others have to wait for
-- another call. Failures are spared, and count as gone, unless the set is_full.
prune_ids = function(w, ids, now, n_ids, is_full)
    local base = w.base
    local verb = tell_as(w, 'prune')
    local n_tasks, n = #ids - (n_ids or 0), 0
    local l = n_tasks > 0 and told(w, 'GONE', '-', '0')
    local states = fetch(base .. ':state', ids)
    -- Last of all: prune looks for them here, also after an error.
    list(w, 'ZREM', base .. ':finished').pass = PASSES
    for i, id in ipairs(ids) do
        local r = states[i] and decode(states[i])
        local is_over = not r or ENDED[r.status]
        local stays = r and r.kids
            and redis.call('ZSCORE', base .. ':endings', id)
        if r and i <= n_tasks and not is_full and retention.is_long(r)
            and now < r.stop + retention.FAILURES then
            put(w, 'ZADD', base .. ':finished', retention.score(r.stop), id)
            stays, n = true, n + 1
        end
        if not stays and is_over and r and now < r.stop + HOUR then
            local task = read_task(w, ids, i)
            stays = not task
            if task then
                keep_id(w, id, r, task, now)
            end
        end
        if not stays then
            n = n + 1
            put(w, 'ZREM', base .. (i > n_tasks and ':ids' or ':finished'), id)
        end
        if not stays and is_over then
            erase(w, id, r)
            put(w, 'UNLINK', base .. ':run:' .. id)
            if r and r.kids then
                put(w, 'UNLINK', base .. ':children:' .. id)
            end
            if l and i <= n_tasks then
                l[#l + 1] = id
            end
        end
    end
    if w.hours then
        write_hours(w)
    end
    tell_as(w, verb)
    return n
end

-- Forgets an hour that is over. Redis has expired its keys; but whoever forgets a
-- group is ahead of Redis's clock (is_ahead), and these have to go, some at a
-- time. Returns true if there is more to do.
drop_hour = function(w, now, is_ahead)
    w.hours = w.hours or hours_of(w.base, now)
    local h = w.hours.over[1]
    if not h then
        return false
    end
    local key, n = w.base .. ':settings', 16 ^ h.digits
    local from = is_ahead and tonumber(redis.call('HGET', key, 'ids_gone') or 0)
        or n
    local to = math.min(from + BUCKETS_STEP, n)
    for bucket = from, to - 1 do
        put(w, 'UNLINK', w.base .. ':kept:' .. num(h.hour) .. ':'
            .. format('%0' .. num(h.digits) .. 'x', bucket))
    end
    if to < n then
        put(w, 'HSET', key, 'ids_gone', num(to))
        return true
    end
    put(w, 'HDEL', key, 'ids_gone')
    table.remove(w.hours.over, 1)
    write_hours(w)
    return #w.hours.over > 0
end

end
