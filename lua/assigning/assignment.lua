-- Creates the table that describes one call of assign. All phases of assign call that table
-- `a`. This file also has take(), which gives one task to the calling worker.
local bounds = require 'base.bounds'
local keys = require 'base.keys'
local num = require('base.numbers').num
local whole = require('base.numbers').whole
local payloads = require 'base.payloads'
local records = require 'base.records'
local writer = require 'base.writer'
local events = require 'features.events'
local hooks = require 'features.hooks'
local measures = require 'features.measures'

local find, list = string.find, writer.list

local assignment = {}

-- How many bytes of payloads a call may read. Redis needs 5 ms to hand out a MiB.
assignment.BYTES_MAX = 524288

function assignment.new(base, argv, now, now_us)
    local n_run, suspect, rests, collects, copies = string.match(
        argv[5], '^(%d+) ?(s?)(r?)(o?) ?(%d*)$')
    local w, worker, fence, known = hooks.writer(base, 'assign'), argv[3], num(now_us), {}
    for i = 7, #argv do
        known[argv[i]] = true
    end
    return {
        w = w, base = base, argv = argv, now = now, now_us = now_us,

        -- What the worker asks for.
        worker = worker, token = argv[4], fence = fence,
        -- The names of the functions that the worker knows. Each name maps to true at first, and
        -- later to the function's tally: see tally_for().
        known = known,
        n_run = tonumber(n_run),
        n_wanted = tonumber(n_run) + tonumber(argv[6]),
        n_copies = rests == '' and (tonumber(copies) or bounds.COPIES_MAX) or 0,
        has_suspect = suspect ~= '', rests = rests ~= '', collects = collects ~= '',

        -- What the worker has got so far. `states`, `running` and `assigned` are lists of the
        -- writer, so the flush writes whatever is appended to them.
        reply = {fence, '0', '0'},
        taken = 0,        -- how many tasks, not counting copies of broadcasts
        bytes = 0,        -- how many bytes of payloads count against BYTES_MAX
        has_more = false, -- whether another call might get more tasks at once
        states = list(w, 'HSET', base .. keys.STATE),
        running = list(w, 'SADD', base .. keys.RUNNING_OF .. worker),
        assigned = list(w, 'SADD', base .. keys.ASSIGNED_OF .. worker),
        -- assigning/queues.lua adds fields that describe the group.
    }
end

function assignment.has_lease(a)
    local lease = redis.call('ZSCORE', a.base .. keys.WORKERS, a.worker)
    return lease and tonumber(lease) >= a.now
end

-- Returns nil if the worker cannot run the task, because it lacks the function, the key or
-- the time zone. Otherwise it returns the function's tally: the counter in which this call
-- measures how long tasks have waited. `r` is the task's record, if it has one.
function assignment.tally_for(a, task, r)
    local known = a.known
    if r and (r.seal and not known[payloads.asked_as(r, task)]
              or r.zone_was_missing and known['!zone']) then
        return nil
    end
    -- Most tasks have the same function as the previous task, so reuse that task's tally.
    if not a.last_prefix or find(task, a.last_prefix, 1, true) ~= 1 then
        local fn = payloads.function_of(task)
        if known[fn] == true then
            known[fn] = measures.new_tally(a.w, 'q', fn)
        end
        a.last_prefix, a.last_tally = fn .. ' ', known[fn]
    end
    return a.last_tally
end

-- Returns a record, as text, for a task that has had no record so far. The task is due at
-- `score`.
local function first_record(a, status, score, tally)
    local due, start = whole(score), '0'
    if status == 'RUNNING' then
        start = num(a.now)
        measures.tally(tally, due, a.now)
    end
    return status .. ' ' .. a.fence .. ' ' .. a.token .. ' ' .. a.worker .. ' ' .. due
        .. ' ' .. start .. ' 0'
end

-- Changes the record `r` to say that the worker has the task, and returns the record as text.
local function next_record(a, status, id, r, tally)
    r.fence = tonumber(r.fence) < a.now_us and a.fence or records.next_fence(r, a.now_us)
    r.status, r.token, r.worker = status, a.token, a.worker
    if r.parked or r.zone_was_missing then
        r.parked, r.zone_was_missing = nil, nil
    end
    if r.times_failed then
        writer.put(a.w, 'ZREM', a.base .. keys.RETRIES, id)
    end
    if status == 'RUNNING' then
        measures.tally(tally, r.next, a.now)
        r.start, r.stop = a.now, 0
        if r.stop_time then
            writer.put(a.w, 'ZREM', a.base .. keys.EXPIRY, id)
        end
    end
    hooks.on_assign(a.w, id, r, a.now)
    return records.encode(r)
end

-- Gives a task to the worker, and adds it to the reply. The caller removes the task from its
-- queue. A task without a record `r` needs its `score`. Returns the new record as text, and the
-- list of ids in the task's event, if the group keeps events.
function assignment.take(a, id, task, r, score, tally, is_copy)
    local status = (is_copy or a.taken < a.n_run) and 'RUNNING' or 'ASSIGNED'
    local record = r and next_record(a, status, id, r, tally)
        or first_record(a, status, score, tally)
    local event = a.w.events ~= false
        and events.id_list(a.w, status, a.worker, r and r.fence or a.fence, tally.fn)
    if event then
        event[#event + 1] = id
    end
    local states, reply = a.states, a.reply
    local held = status == 'RUNNING' and a.running or a.assigned
    local n_states, n_reply = #states, #reply
    states[n_states + 1], states[n_states + 2] = id, record
    reply[n_reply + 1], reply[n_reply + 2], reply[n_reply + 3] = id, record, task
    held[#held + 1] = id
    a.taken = a.taken + (is_copy and 0 or 1)
    return record, event
end

return assignment
