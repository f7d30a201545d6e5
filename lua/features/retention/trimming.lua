-- Deletes ended tasks before their own retention is over: when Redis is short of memory (the verb
-- trim), and when their group has a shorter retention (the verb prune). A task that something
-- needs stays (features/retention/needs.lua), and the id of a deleted task is kept
-- (features/retention/kept_ids.lua).
-- A shortage of memory deletes no failed task, but cuts its outcomes (task/outcomes.lua) and its stream.
--
-- :finished is sorted by the end of each task's own retention, which says little about its age. So
-- a *sweep* goes through the whole set in steps, and compares each task's end with a time. Its
-- position is a rank. If others delete tasks meanwhile, it misses a few until the next sweep. In a
-- shortage, a sweep then goes through :retries, whose ranks count from RETRIES_RANK.
--
-- Fields of :settings:
--   retention  the group's retention, in seconds
--   sweep      "RANK TIME": where its sweep goes on, and when the last one ended
local bounds = require 'base.bounds'
local keys = require 'base.keys'
local num = require('base.numbers').num
local reads = require 'base.reads'
local records = require 'base.records'
local ENDED = require('base.records').ENDED
local writer = require 'base.writer'
local put = require('base.writer').put
local failures = require 'task.failures'
local outcomes = require 'task.outcomes'
local retention = require 'task.retention'
local archive = require 'features.retention.archive'
local callers = require 'features.workflows.callers'
local hooks = require 'features.hooks'
local kept_ids = require 'features.retention.kept_ids'
local needs = require 'features.retention.needs'
local sizes = require 'features.retention.sizes'
local streams = require 'features.observing.streams'

local trimming = {}

local DELETED_MAX = 80     -- how many tasks a step deletes; kept_ids keeps the ids of up to 100
local READERS_MAX = 100    -- a step ends when it has checked so many readers of results
local YOUNG_MS = 1000      -- a client that has just been woken has this long to read the result
local RUNS_MAX = 20        -- how many earlier runs a task keeps
local ENTRY_COST = 256     -- what cutting an entry of a stream costs, in bytes that could be read
local RETRIES_RANK = 1e9
local SWEEPS = 10          -- how many sweeps a group gets within its retention

local function measure(kind, r, size)
    kind.bytes, kind.oldest = kind.bytes + size, math.min(kind.oldest or r.stop, r.stop)
end

-- Deletes an ended task, counts it or passes it over. Returns false if the step has to end before
-- it.
local function meet_ended(w, s, id, r, now)
    local kind = s.ended
    local is_old = r.stop <= kind.ended_by
    local need = is_old and needs.of(w, id, r, now)
    if need then
        return need ~= 'MORE'
    end
    local size = s.failed and sizes.of_task(w, id, r) or 0 -- Only a shortage needs sizes.
    if is_old and kind.gives_way then
        s.ids[#s.ids + 1], s.newest = id, math.max(s.newest, r.stop)
        s.freed = s.freed + size
        s.payloads = s.payloads + redis.call('HSTRLEN', w.base .. keys.TASK, id)
    else
        measure(kind, r, size)
    end
    return true
end

-- Cuts the outcomes of a task. Returns true if that is done.
local function cut_outcomes(w, s, id, r)
    -- A workflow makes its child's error anew from the whole outcome.
    local is_read = r.caller and not r.is_released and callers.may_need(w.base, r)
    local freed, is_done = outcomes.cut_all(w, id, ENDED[r.status] and not is_read)
    s.freed = s.freed + freed
    if is_done then
        r.is_cut = '1'
        put(w, 'HSET', w.base .. keys.STATE, id, records.encode(r))
    end
    return is_done
end

-- Cuts the stream of a task. Returns true if that is done.
local function cut_stream(w, s, id, r)
    local n, freed, is_done = streams.cut(w, id, r)
    outcomes.spend(w, n * ENTRY_COST)
    s.freed = s.freed + freed
    return is_done
end

-- Like meet_ended(), for the outcomes and the stream of a task that has failed or waits for a retry.
local function meet_failure(w, s, id, r)
    local kind, owed = s.failed, ENDED[r.status] and sizes.of_task(w, id, r) or 0
    local has_outcomes = not (r.is_cut or r.discard_results or r.broadcast)
    if r.stop > kind.ended_by or not kind.gives_way then
        local size = r.emitted and streams.size_of_cut(w.base, id, r) or 0
        if has_outcomes then
            size = size + outcomes.size(w, id, math.min(r.times_failed or 1, RUNS_MAX))
        end
        if has_outcomes or size > 0 then
            measure(kind, r, size)
        end
    elseif r.emitted and not cut_stream(w, s, id, r)
        or has_outcomes and not cut_outcomes(w, s, id, r) then
        return false
    end
    s.owed = s.owed + owed
    return true
end

local function meet(w, s, id, text, now)
    local r = records.decode(text or '')
    if s.failed and (failures.counts(r) or r.status == 'QUEUED' and r.times_failed) then
        return archive.needs(w, id) or meet_failure(w, s, id, r)
    end
    return not ENDED[r.status] or r.stop > now - YOUNG_MS or retention.is_for_good(r)
        or meet_ended(w, s, id, r, now)
end

-- Returns what step() takes for one kind of tasks. If the kind `gives_way`, the step deletes or cuts
-- those tasks that ended by the time `ended_by`. It adds what the others would free to `bytes`, and
-- notes the earliest of their ends in `oldest`.
function trimming.kind(ended_by, gives_way)
    return {ended_by = ended_by, gives_way = gives_way, bytes = 0}
end

local function has_room(w, s, wanted)
    return #s.ids < DELETED_MAX and s.freed < wanted and s.payloads < bounds.ROOM
        and (w.readers_checked or 0) < READERS_MAX and (w.outcomes_read or 0) <= bounds.ROOM
end

-- Takes a step of a sweep from the rank `from` on, and stops when it has freed `wanted` bytes.
-- `ended` and `failed` come from kind(). With `failed`, the step deletes no failed task, and cuts
-- outcomes instead. Without it, the step measures nothing. Returns a table with these fields:
--   next    the rank at which the sweep goes on, or nil at its end
--   ids     the deleted tasks
--   freed   about how many bytes the step has freed
--   newest  the latest end of a deleted task, or 0
--   owed    about how many bytes the failed tasks take that it has passed
function trimming.step(w, now, from, wanted, ended, failed)
    local s = {ended = ended, failed = failed, ids = {}, freed = 0, payloads = 0, newest = 0,
               owed = 0}
    local is_retries = from >= RETRIES_RANK
    local rank = is_retries and from - RETRIES_RANK or from
    local ids = redis.call('ZRANGE', w.base .. (is_retries and keys.RETRIES or keys.FINISHED),
                           num(rank), num(rank + bounds.STEP - 1))
    local texts, n = reads.fetch(w.base .. keys.STATE, ids), 0
    while n < #ids and has_room(w, s, wanted) and meet(w, s, ids[n + 1], texts[n + 1], now) do
        n = n + 1
    end
    if s.ids[1] then
        kept_ids.prune_ids(w, s.ids, now, 0, 'unneeded')
    end
    if n < #ids or n == bounds.STEP then
        s.next = from + n - #s.ids
    elseif failed and not is_retries and redis.call('EXISTS', w.base .. keys.RETRIES) == 1 then
        s.next = RETRIES_RANK
    end
    return s
end

-- Returns when the next step for the group's retention is due, its rank, and that retention in ms.
-- Returns nil if the group has no retention of its own.
function trimming.next_step(base, now)
    local found = redis.call('HMGET', base .. keys.SETTINGS, 'retention', 'sweep')
    local kept_ms = (tonumber(found[1] or 0) or 0) * 1000
    if kept_ms > 0 then
        local rank, at = string.match(found[2] or '', '^(%d+) (%d+)$')
        at = at and tonumber(at) <= now and at or 0 -- The clock may have gone back.
        return at + math.max(kept_ms / SWEEPS, YOUNG_MS), tonumber(rank or 0), kept_ms
    end
end

-- Takes a step for the group's retention, if one is due. Returns how many tasks it has deleted, and
-- true if the sweep goes on. The function creates its own writer, and flushes that writer.
function trimming.follow_retention(base, now)
    local due, rank, kept_ms = trimming.next_step(base, now)
    if not due or now < due then
        return 0, false
    end
    local w = hooks.writer(base, 'prune')
    w.is_by_user = true
    local s = trimming.step(w, now, rank, math.huge, trimming.kind(now - kept_ms, true))
    put(w, 'HSET', w.base .. keys.SETTINGS, 'sweep',
        s.next and num(s.next) .. ' 0' or '0 ' .. num(now))
    writer.flush(w, now)
    return #s.ids, s.next ~= nil
end

return trimming
