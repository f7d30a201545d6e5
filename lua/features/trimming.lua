-- Deletes ended tasks before their own retention is over: when Redis is short of memory (the verb
-- trim), and when their group has a shorter retention (the verb prune). A task that something
-- needs stays (features/needs.lua), and the id of a deleted task is kept (features/kept_ids.lua).
--
-- :finished is sorted by the end of each task's own retention, which says little about its age. So
-- a *sweep* goes through the whole set in steps, and compares each task's end with a time. Its
-- position is a rank. If others delete tasks meanwhile, it misses a few until the next sweep.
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
local retention = require 'task.retention'
local hooks = require 'features.hooks'
local kept_ids = require 'features.kept_ids'
local needs = require 'features.needs'

local trimming = {}

local DELETED_MAX = 80     -- how many tasks a step deletes; kept_ids keeps the ids of up to 100
local READERS_MAX = 100    -- a step ends when it has checked so many readers of results
local YOUNG_MS = 1000      -- a client that has just been woken has this long to read the result
local INDEX_BYTES = 300    -- what Redis needs for the entries of a task, beside their contents
local RUNS_MAX = 20        -- how many earlier runs a task keeps
local SWEEPS = 10          -- how many sweeps a group gets within its retention

-- Estimates how much memory a task takes. Also returns the size of its payload.
local function size_of(base, id, text, r)
    local payload = redis.call('HSTRLEN', base .. keys.TASK, id)
    local runs = math.min(math.max((r.times_run or 0) + (r.times_failed or 0), 1), RUNS_MAX)
    return INDEX_BYTES + 4 * #id + #text + payload + (r.journal_bytes or 0)
        + runs * redis.call('HSTRLEN', base .. keys.RUN, id), payload
end

-- Deletes a task, counts it or passes it over. Returns false if the step has to end before it.
local function meet(w, s, id, text, now)
    local r = records.decode(text or '')
    if not ENDED[r.status] or r.stop > now - YOUNG_MS or retention.is_for_good(r) then
        return true
    end
    local kind = (r.status == 'FAILED' or r.status == 'TIMEOUT') and s.failed or s.completed
    local is_old = r.stop <= kind.ended_by
    local need = is_old and needs.of(w, id, r, now)
    if need then
        return need ~= 'MORE'
    end
    local size, payload = size_of(w.base, id, text, r)
    if is_old and kind.gives_way then
        s.ids[#s.ids + 1], s.newest = id, math.max(s.newest, r.stop)
        s.freed, s.payloads = s.freed + size, s.payloads + payload
    else
        kind.bytes, kind.oldest = kind.bytes + size, math.min(kind.oldest or r.stop, r.stop)
    end
    return true
end

-- Returns what step() takes for one of the two kinds of ended tasks. If the kind `gives_way`, the
-- step deletes those tasks that ended by the time `ended_by`. It adds the size of the others that
-- may be deleted to `bytes`, and notes the earliest of their ends in `oldest`.
function trimming.kind(ended_by, gives_way)
    return {ended_by = ended_by, gives_way = gives_way, bytes = 0}
end

-- Takes a step of a sweep from the rank `from` on, and stops when it has freed `wanted` bytes.
-- `failed` is for FAILED and TIMEOUT tasks, and `completed` for all others: see kind(). Returns a
-- table with these fields:
--   next    the rank at which the sweep goes on, or nil at its end
--   ids     the deleted tasks
--   freed   about how many bytes they took
--   newest  the latest of their ends, or 0
function trimming.step(w, now, from, wanted, completed, failed)
    local s = {completed = completed, failed = failed, ids = {}, freed = 0, payloads = 0,
               newest = 0}
    local ids = redis.call('ZRANGE', w.base .. keys.FINISHED, num(from),
                           num(from + bounds.STEP - 1))
    local texts, n = reads.fetch(w.base .. keys.STATE, ids), 0
    while n < #ids and #s.ids < DELETED_MAX and s.freed < wanted and s.payloads < bounds.ROOM
        and (w.readers_checked or 0) < READERS_MAX and meet(w, s, ids[n + 1], texts[n + 1], now) do
        n = n + 1
    end
    if s.ids[1] then
        kept_ids.prune_ids(w, s.ids, now, 0, true)
    end
    s.next = (n < #ids or n == bounds.STEP) and from + n - #s.ids or nil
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
    local s = trimming.step(w, now, rank, math.huge, trimming.kind(now - kept_ms, true),
                            trimming.kind(now - kept_ms, true))
    put(w, 'HSET', w.base .. keys.SETTINGS, 'sweep',
        s.next and num(s.next) .. ' 0' or '0 ' .. num(now))
    writer.flush(w, now)
    return #s.ids, s.next ~= nil
end

return trimming
