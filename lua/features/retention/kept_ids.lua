-- Deletes old tasks, and keeps their ids for a while. A client may repeat a call of
-- queue_task very late, and that must not run a task twice. So the id of a deleted task is
-- kept for at least one hour after the task's end, and at most two.
--
-- The ids are grouped by the hour in which their tasks ended. All keys of an hour expire
-- together, so no script has to go through them. Within an hour, the ids are spread over
-- many small sorted sets, because Redis stores a small set in few bytes:
--
--   :kept:HOUR:BUCKET
--       HOUR    the hours since the epoch
--       BUCKET  the first 3 digits of the id's SHA-1, or more if the hour has very many ids
--       member  12 other digits of that SHA-1
--       score   8 * a digest of what was queued + the index of the end state in ENDINGS
--
-- The field `ids` of :settings lists the hours as "HOUR:DIGITS:COUNT ...". The list is in
-- :settings because queue_task reads that hash anyway. DIGITS is the length of BUCKET, and COUNT
-- the number of ids. An hour that has outgrown its buckets goes on with more digits, and so is
-- listed more than once.
--
-- Older versions kept an id in :ids, with its record, and with "-" as its payload.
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
local failures = require 'task.failures'
local moves = require 'task.moves'
local retention = require 'task.retention'
local archive = require 'features.retention.archive'
local callers = require 'features.workflows.callers'
local declared = require 'features.schedules.declared'
local events = require 'features.observing.events'
local needs = require 'features.retention.needs'
local unique = require 'features.limits.unique'

local format, sub = string.format, string.sub

local kept_ids = {}

local ENDINGS = {'COMPLETED', 'FAILED', 'TIMEOUT', 'STOPPED', 'EXPIRED'}
local ENDING_SPAN = 8     -- score % ENDING_SPAN is the index of the end state in ENDINGS
local HOURS_KEPT = 2      -- the keys of an hour expire so many hours after it began
local BUCKET_DIGITS = 3   -- the shortest BUCKET
local BUCKET_IDS = 64     -- the most ids in an average bucket; Redis packs sets of up to 128
local KEPT_STEP = 100     -- how many ids a call keeps; each costs 20 us
local KEPT_READ = 262144  -- how many bytes of payloads a call reads for digests
local BUCKETS_STEP = 1024 -- how many buckets a call deletes
local READERS_MAX = 200   -- how many readers of results a call checks
local NO_HOURS = {}

-- Decodes the field `ids`. Returns a list of the hours whose ids are still kept, each as a
-- table {hour, digits, n}. The field `over` of that list has the hours that have expired.
local function read_hours(text, now)
    local hours = {over = {}}
    for hour, digits, n in string.gmatch(text or '', '(%d+):(%d+):(%d+)') do
        local h = {hour = tonumber(hour), digits = tonumber(digits),
                   n = tonumber(n)}
        local to = now < (h.hour + HOURS_KEPT) * HOUR and hours or hours.over
        to[#to + 1] = h
    end
    return hours
end

-- Reads the hours of a group, and returns them as read_hours does.
function kept_ids.hours_of(base, now)
    return read_hours(redis.call('HGET', base .. keys.SETTINGS, 'ids'), now)
end

-- Returns how many ids are kept in these hours.
function kept_ids.count_kept(hours)
    local n = 0
    for _, h in ipairs(hours) do
        n = n + h.n
    end
    return n
end

-- Returns how many keys these hours have at most.
function kept_ids.count_keys(hours)
    local n = 0
    for _, h in ipairs(hours) do
        n = n + math.min(h.n, 16 ^ h.digits)
    end
    return n
end

-- Reads all that queue_task needs from :settings, with one command. Returns how many events
-- the group keeps, the hours of its kept ids (see read_hours), and the time when the group was
-- paused. That time is a false value if the group is not paused.
function kept_ids.read_settings(base, now)
    local found = redis.pcall('HMGET', base .. keys.SETTINGS, 'events', 'ids', 'paused')
    return found[1] and tonumber(found[1]) or events.EVENTS_KEPT,
           found[2] and read_hours(found[2], now) or NO_HOURS, found[3]
end

-- Returns where an id is kept: the key of its sorted set, and its member in that set. `sha1` is
-- the SHA-1 of the id, and `h` is an hour from read_hours().
local function kept_location(base, h, sha1)
    h.keys = h.keys or base .. keys.KEPT_OF .. num(h.hour) .. ':'
    return h.keys .. sub(sha1, 1, h.digits), sub(sha1, 9, 20)
end

-- Returns the end state and the digest of the deleted task `id`, or nil if the id is not
-- kept.
function kept_ids.find_kept(base, hours, id)
    local sha1 = #hours > 0 and redis.sha1hex(id)
    for _, h in ipairs(hours) do
        local key, member = kept_location(base, h, sha1)
        local score = redis.call('ZSCORE', key, member)
        if score then
            return ENDINGS[score % ENDING_SPAN], math.floor(score / ENDING_SPAN)
        end
    end
end

-- Forgets a kept id, because a declaration has made a new task with it.
function kept_ids.free_id(w, hours, id)
    for _, h in ipairs(hours) do
        put(w, 'ZREM', kept_location(w.base, h, redis.sha1hex(id)))
    end
end

-- Returns a stand-in for the record of a deleted task, as text, and "-" for its payload. The
-- record has only the status. Returns nil if the id is not kept.
function kept_ids.kept_record(base, hours, id)
    local status = kept_ids.find_kept(base, hours, id)
    if status then
        return status .. ' 0 - - 0 0 0', '-'
    end
end

-- Returns the entry of `hours` under which the next id of `hour` is to be kept. If the hour's
-- buckets are full, this adds an entry with one more digit.
local function open_hour(hours, hour)
    local digits = BUCKET_DIGITS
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

-- Returns the payload of ids[i], for its digest. If the call has used up KEPT_STEP or
-- KEPT_READ, this sets w.has_more and returns nil. In a group without large tasks, the first
-- use reads all payloads at once.
local function read_task(w, ids, i)
    local key, budget = w.base .. keys.TASK, w.keep_budget
    if not budget then
        budget = {ids = KEPT_STEP, bytes = KEPT_READ,
                tasks = not reads.has_large(w.base) and reads.fetch(key, ids)}
        w.keep_budget = budget
    end
    if budget.ids == 0 or budget.bytes <= 0 then
        w.has_more = true
        return nil
    end
    local task = (budget.tasks and budget.tasks[i]
                  or redis.call('HGET', key, ids[i])) or ''
    budget.ids, budget.bytes = budget.ids - 1, budget.bytes - #task
    return task
end

-- Keeps the id of a task that is being deleted.
local function keep_id(w, id, r, task, now)
    w.hours = w.hours or kept_ids.hours_of(w.base, now)
    -- If the clock was set back, the end may lie in the future.
    local h = open_hour(w.hours, math.floor(math.min(r.stop, now) / HOUR))
    local key, member = kept_location(w.base, h, redis.sha1hex(id))
    local ending, order = 1, w.order
    -- A repeated call brings the payload that was queued, also if that was replaced since.
    local digest = r.declared_start and declared.digest(r, task)
        or r.origin and payloads.digest_in(r.origin) or payloads.digest_of(task)
    while ENDINGS[ending] ~= r.status do
        ending = ending + 1
    end
    -- ZCARD fails on a key of the wrong type, so the flush need not check the type.
    local is_new = redis.call('ZCARD', key) == 0
    order[#order + 1] = {cmd = 'ZADD', key = key, pass = writer.ADDITIONS, is_ours = true,
                         num(ENDING_SPAN * digest + ending), member}
    if is_new then
        list(w, 'PEXPIRE', key)[1] = num((h.hour + HOURS_KEPT) * HOUR - now)
    end
    h.n = h.n + 1
end

-- Writes w.hours back to :settings.
local function write_hours(w)
    local key, text = w.base .. keys.SETTINGS, {}
    for _, hours in ipairs({w.hours.over, w.hours}) do
        for _, h in ipairs(hours) do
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

-- Keeps names that belong to no task, as if tasks with these ids had completed now.
function kept_ids.keep_names(w, names, now)
    for _, name in ipairs(names) do
        keep_id(w, name, {status = 'COMPLETED', stop = now}, '', now)
    end
    if names[1] then
        write_hours(w)
    end
end

-- Keeps an ended schedule until somebody deletes it. Returns false if there is no room for it.
local function keep_for_good(w, id)
    local key, score = w.base .. keys.FINISHED, retention.FOR_GOOD
    if redis.call('ZCOUNT', key, score, score) >= retention.FOR_GOOD_MAX then
        return false
    end
    put(w, 'ZADD', key, score, id)
    return true
end

-- Holds the task if something needs it, and returns true then.
local function hold_if_needed(w, id, r, now)
    local need, key = needs.of(w, id, r, now, true), w.base .. keys.FINISHED
    if not need then
        return false
    end
    -- Another part answers a first question within moments, so the first pause is the shortest.
    local is_first = need == 'ASKED' and not r.caller
        and not retention.is_held(tonumber(redis.call('ZSCORE', key, id) or 0))
    local at = need == 'MORE' and now or retention.next_question(is_first and now or r.stop, now)
    put(w, 'ZADD', key, retention.held_score(at), id)
    return true
end

-- Gives an ended task a new score if it has to stay (task/retention.lua), and returns true then.
local function keep_longer(w, id, r, now, reason)
    if r.is_dropped and archive.needs(w, id) then
        return hold_if_needed(w, id, r, now)
    elseif r.is_dropped then -- It has stayed only for an archiver: see features/ending/deleting.lua.
        put(w, 'ZADD', w.base .. keys.ENDINGS, num(now), callers.deletion_entry(id))
    end
    if not reason and retention.is_owed(r, now) then
        put(w, 'ZADD', w.base .. keys.FINISHED, retention.spared_score(r), id)
        failures.index(w, id, r) -- An older version may have stored the task.
        return true
    end
    return retention.is_for_good(r) and keep_for_good(w, id)
        or reason ~= 'unneeded' and hold_if_needed(w, id, r, now)
end

-- Deletes ended tasks. The last `n_ids` of the ids come from :ids, and the others from :finished.
-- `n_ids` may be nil. Returns how many ids it has dealt with, and how many of these stay.
--
-- These tasks stay, and count as dealt with, unless w.keeps_nothing is set:
-- - a failed task whose own time is not over, unless the caller has a `reason`
-- - a schedule that is kept for good
-- - a task that something needs, unless the reason is "unneeded": the caller has checked that
--
-- These stay for a later call:
-- - a task whose children have not all been told of its end
-- - a task for which the call has no budget left. w.has_more is set then
function kept_ids.prune_ids(w, ids, now, n_ids, reason)
    local base = w.base
    local verb = events.tell_as(w, 'prune')
    local n_tasks, n, n_kept = #ids - (n_ids or 0), 0, 0
    local event = n_tasks > 0 and events.id_list(w, 'GONE', '-', '0')
    local states = reads.fetch(base .. keys.STATE, ids)
    -- Make the writer remove the ids from :finished after all other writes. If an error stops the
    -- script earlier, the next prune still finds the tasks there.
    list(w, 'ZREM', base .. keys.FINISHED).pass = writer.LAST_PASS
    for i, id in ipairs(ids) do
        if reason ~= 'unneeded' and (w.readers_checked or 0) >= READERS_MAX then
            w.has_more = true
            break
        end
        local r = states[i] and records.decode(states[i])
        local has_ended = not r or ENDED[r.status]
        local stays = r and r.has_children
            and redis.call('ZSCORE', base .. keys.ENDINGS, id)
        if r and has_ended and not stays and i <= n_tasks and not w.keeps_nothing
            and keep_longer(w, id, r, now, reason) then
            stays, n, n_kept = true, n + 1, n_kept + 1
        end
        if not stays and has_ended and r and now < r.stop + HOUR then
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
        if not stays and has_ended then
            if r and r.unique_for and r.unique and not (w.keeps_nothing or r.is_dropped) then
                unique.keep_key(w, id, r, now)
            end
            moves.erase(w, id, r)
            if event and i <= n_tasks then
                event[#event + 1] = id
            end
        end
    end
    if w.hours then
        write_hours(w)
    end
    events.tell_as(w, verb)
    return n, n_kept
end

-- Removes one expired hour from the list. Returns true if there is more to do.
--
-- Redis has normally expired the hour's keys. But a client that empties a group passes a
-- time ahead of Redis's clock. With `is_ahead`, this deletes the keys itself, BUCKETS_STEP
-- in each call. The field `ids_gone` of :settings counts the buckets that are deleted so far.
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
