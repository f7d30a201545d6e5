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
local keys = require 'base.keys'
local HOUR = require('base.numbers').HOUR
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local reads = require 'base.reads'
local records = require 'base.records'
local ENDED = require('base.records').ENDED
local writer = require 'base.writer'
local list = require('base.writer').list
local put = require('base.writer').put
local moves = require 'task.moves'
local retention = require 'task.retention'
local declared = require 'features.declared'
local events = require 'features.events'

local format, sub = string.format, string.sub

local kept_ids = {}

local ENDINGS = {'COMPLETED', 'FAILED', 'TIMEOUT', 'STOPPED', 'EXPIRED'}
local BUCKET_IDS = 64      -- on average. Redis keeps a set of 128 in few bytes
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

function kept_ids.hours_of(base, now)
    return read_hours(redis.call('HGET', base .. keys.SETTINGS, 'ids'), now)
end

function kept_ids.count_kept(hours)
    local n = 0
    for _, h in ipairs(hours) do
        n = n + h.n
    end
    return n
end

local NO_HOURS = {}

-- For queue_task: how many events are kept, the hours, and since when the group is paused.
function kept_ids.read_settings(base, now)
    local found = redis.pcall('HMGET', base .. keys.SETTINGS, 'events', 'ids', 'paused')
    return found[1] and tonumber(found[1]) or events.EVENTS_KEPT,
           found[2] and read_hours(found[2], now) or NO_HOURS, found[3]
end

-- The key that an id is kept in, and its member there.
local function kept_place(base, h, sha1)
    h.keys = h.keys or base .. keys.KEPT_OF .. num(h.hour) .. ':'
    return h.keys .. sub(sha1, 1, h.digits), sub(sha1, 9, 20)
end

-- How the task of a kept id ended, and its digest; nil: the id is not kept.
function kept_ids.find_kept(base, hours, id)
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
function kept_ids.free_id(w, hours, id)
    for _, h in ipairs(hours) do
        put(w, 'ZREM', kept_place(w.base, h, redis.sha1hex(id)))
    end
end

-- The same as the record that it had, as far as that is known, and "-" for the task.
function kept_ids.kept_record(base, hours, id)
    local status = kept_ids.find_kept(base, hours, id)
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
    local key, step = w.base .. keys.TASK, w.step
    if not step then
        step = {ids = KEPT_STEP, bytes = KEPT_READ,
                tasks = not reads.has_large(w.base) and reads.fetch(key, ids)}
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
    w.hours = w.hours or kept_ids.hours_of(w.base, now)
    -- A clock that went back has left ends that are still to come.
    local h = open_hour(w.hours, math.floor(math.min(r.stop, now) / HOUR))
    local key, member = kept_place(w.base, h, redis.sha1hex(id))
    local ending, order = 1, w.order
    local digest = r.declared_start and declared.digest(r, task) or payloads.digest_of(task)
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
    local key, text = w.base .. keys.SETTINGS, {}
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
function kept_ids.prune_ids(w, ids, now, n_ids, is_full)
    local base = w.base
    local verb = events.tell_as(w, 'prune')
    local n_tasks, n = #ids - (n_ids or 0), 0
    local l = n_tasks > 0 and events.told(w, 'GONE', '-', '0')
    local states = reads.fetch(base .. keys.STATE, ids)
    -- Last of all: prune looks for them here, also after an error.
    list(w, 'ZREM', base .. keys.FINISHED).pass = writer.LAST_PASS
    for i, id in ipairs(ids) do
        local r = states[i] and records.decode(states[i])
        local is_over = not r or ENDED[r.status]
        local stays = r and r.has_children
            and redis.call('ZSCORE', base .. keys.ENDINGS, id)
        if r and i <= n_tasks and not is_full and retention.is_long(r)
            and now < r.stop + retention.FAILURES then
            put(w, 'ZADD', base .. keys.FINISHED, retention.score(r.stop), id)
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
            put(w, 'ZREM', base .. (i > n_tasks and keys.IDS or keys.FINISHED), id)
        end
        if not stays and is_over then
            moves.erase(w, id, r)
            put(w, 'UNLINK', base .. keys.RUN_OF .. id)
            if r and r.has_children then
                put(w, 'UNLINK', base .. keys.CHILDREN_OF .. id)
            end
            if l and i <= n_tasks then
                l[#l + 1] = id
            end
        end
    end
    if w.hours then
        write_hours(w)
    end
    events.tell_as(w, verb)
    return n
end

-- Forgets an hour that is over. Redis has expired its keys; but whoever forgets a
-- group is ahead of Redis's clock (is_ahead), and these have to go, some at a
-- time. Returns true if there is more to do.
function kept_ids.drop_hour(w, now, is_ahead)
    w.hours = w.hours or kept_ids.hours_of(w.base, now)
    local h = w.hours.over[1]
    if not h then
        return false
    end
    local key, n = w.base .. keys.SETTINGS, 16 ^ h.digits
    local from = is_ahead and tonumber(redis.call('HGET', key, 'ids_gone') or 0)
        or n
    local to = math.min(from + BUCKETS_STEP, n)
    for bucket = from, to - 1 do
        put(w, 'UNLINK', w.base .. keys.KEPT_OF .. num(h.hour) .. ':'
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

return kept_ids
