-- A broadcast is a task that runs once on every live worker of its group. When it is due, it
-- *fires*: it becomes RUNNING, and each worker gets a *copy*, with the id ID@NUMBER. A copy
-- is an ordinary task, except that only its own worker can take it. When a copy ends, it is
-- erased, and becomes a run in the history of the broadcast. When its last copy has ended,
-- the broadcast ends too, or is queued for its next run.
--
-- Keys:
--   :broadcast    the QUEUED broadcasts
--   :casting      the RUNNING broadcasts
--   :cast:WORKER  the QUEUED copies for one worker
--   :fired        the last broadcast, for workers that come back (features/links/absences.lua)
--
-- A copy has the id of its broadcast in the field copy_of. The record of a RUNNING broadcast
-- counts how many `copies` were made, how many have not ended (open_copies), and how many have
-- run, failed or been lost (copies_run, copies_failed, copies_lost).
--
-- The rule that must not break: open_copies equals the number of copies that exist, or the
-- broadcast never ends. So every end of a copy has to go through gather().
local bounds = require 'base.bounds'
local keys = require 'base.keys'
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local reads = require 'base.reads'
local records = require 'base.records'
local writer = require 'base.writer'
local list = require('base.writer').list
local put = require('base.writer').put
local moves = require 'task.moves'
local recent = require 'task.recent'
local series = require 'task.series'
local absences = require 'features.links.absences'
local archive_rounds = require 'features.retention.archive_rounds'
local events = require 'features.observing.events'
local functions = require 'features.fleet.functions'
local measures = require 'features.observing.measures'

local match = string.match

local COPIES_STEP = 150     -- how many copies a call makes, unless one broadcast needs more
local COPIES_BYTES = 524288 -- how many bytes the payloads of a broadcast's copies may have
local ZONE_PAUSE = 60000    -- ms until the next try, if no worker had the task's time zone

local broadcasts = {}

-- Ends a copy with `status`, erases it, and counts it for copies_ended(). Besides the end
-- states, the status may be SKIPPED if the worker cannot run the task, or LOST if the worker
-- has died. A copy that is STOPPED while QUEUED counts as lost too, because its worker has
-- stopped taking tasks.
function broadcasts.gather(w, id, r, status, now, outcome, next_match)
    local ended = w.ended_copies[r.copy_of] or {n = 0, ran = 0, failed = 0}
    w.ended_copies[r.copy_of] = ended
    ended.n = ended.n + 1
    ended.next_match = next_match or ended.next_match
    if status ~= 'SKIPPED' then
        if r.status == 'QUEUED' then
            -- The copy was waiting, so no run has begun. Its record may still show the fence and
            -- the start of an earlier try, which is in the history already.
            r.fence, r.start = '0', 0
        end
        ended.ran = ended.ran + 1
        moves.add_to_history(w, id, r, status, now, outcome)
    end
    if status == 'LOST' or status == 'STOPPED' and r.status == 'QUEUED' then
        ended.lost = (ended.lost or 0) + 1
        ended.has_missed = ended.has_missed or status == 'LOST'
        ended.has_begun = ended.has_begun or r.status == 'RUNNING'
        ended.blame = ended.blame or r.blame
    elseif status ~= 'COMPLETED' and status ~= 'SKIPPED' then
        ended.failed = ended.failed + 1
    end
    moves.erase(w, id, r)
    events.tell(w, id, {status = status == 'SKIPPED' and 'GONE' or status,
                        worker = r.worker, fence = r.fence})
    w.gone[id] = true
    w.must_settle = true
end

-- Returns the status and the outcome of a broadcast whose copies have all ended. A worker that
-- has stopped taking tasks needs no run. But one that was lost may only be cut off, and then lives on
-- without its run, so the broadcast fails. If every copy that counts as a run was lost, the status
-- is LOST. A worker that was absent when the broadcast fired has no copy, but counts as lost.
local function sum_up(r)
    local ran, lost = tonumber(r.copies_run), tonumber(r.copies_lost or 0)
    local absent = ran > 0 and tonumber(r.workers_absent or 0) or 0
    ran, lost = ran + absent, lost + absent
    local missed = tonumber(r.copies_failed) + lost
    local outcome = '{"result":{"runs":' .. num(ran) .. ',"completed":'
        .. num(ran - missed)
    if lost > 0 then
        outcome = outcome .. ',"lost":' .. num(lost)
    end
    outcome = outcome .. '}'
    if r.stopping then
        return 'STOPPED', outcome .. '}'
    elseif ran == 0 then
        return 'FAILED', outcome .. ',"error":"no worker of the group knows '
            .. 'its function"}'
    elseif missed > lost then
        return 'FAILED', outcome .. ',"error":"' .. num(missed) .. ' of '
            .. num(ran) .. ' runs did not complete"}'
    elseif (r.copy_was_missed or absent > 0) and lost < ran then
        -- A schedule must not end because one worker has died.
        if r.continue_after_failure or not recent.is_schedule(r) then
            return 'FAILED', outcome .. ',"error":"' .. num(lost) .. ' of ' .. num(ran)
                .. ' workers were lost, and may not have run it"}'
        end
    end
    return lost == ran and 'LOST' or 'COMPLETED', outcome .. '}'
end

-- Decides what follows when the last copy has ended. Returns the end state of the broadcast,
-- or nil and the time when it is due again. The third result is the outcome, if there is
-- one.
local function judge_broadcast(r, now)
    if r.zone_was_missing and r.copies_run == '0' and not r.stopping then
        -- No worker had the task's time zone. Try again later, without using up an attempt.
        r.dropped_due = r.dropped_due and num(now + ZONE_PAUSE)
        return nil, now + ZONE_PAUSE
    elseif r.dropped_due and r.next_match and not r.stopping then
        -- The workers have skipped a run that was stopped (features/ending/stopping.lua).
        return series.judge(r, 'STOPPED', now, tonumber(r.next_match), '!missed')
    end
    local status, outcome = sum_up(r)
    if status == 'LOST' and r.lost_copy_began and r.max_crashes == '1' then
        status = 'FAILED'
        outcome = '{"error":"its workers were lost, and the run is not repeated (max_crashes)"}'
    end
    -- series.judge decides about the next run or a retry. Each failed copy has had its own
    -- retries, so a broadcast is normally not retried. There are two exceptions, in which it is
    -- judged like any failed task: no copy has run, because no worker knew the function, or the
    -- task was changed during the run.
    if status == 'COMPLETED' or status == 'FAILED' and (r.copies_run == '0' or r.renew_at) then
        local ended, due = series.judge(r, status, now, r.next_match and tonumber(r.next_match))
        return ended, due, outcome
    elseif status == 'FAILED' and r.continue_after_failure then
        -- The series goes on without a retry.
        local ended, due = series.judge(r, status, now, r.next_match and tonumber(r.next_match),
                                        '!never')
        return ended, due, outcome
    elseif status ~= 'LOST' then
        if recent.is_schedule(r) then
            recent.note(r, status, now)
            recent.end_round(r, status)
        end
        return status, nil, outcome
    elseif r.blame and series.lose_run(r, 'maybe', now) then
        local n = series.times_lost(r)
        return 'FAILED', nil, '{"error":"its workers were lost ' .. n
            .. ' (max_crashes)"}'
    end
    return nil, math.min(r.next, now)
end

-- Adds the copies that have ended in this call, as gather() has counted them in `ended`, to
-- the record of their broadcast. After its last copy, the broadcast ends or is queued again.
function broadcasts.copies_ended(w, id, ended, now)
    local r, task = reads.look_up(w.base, id)
    if not r or r.status ~= 'RUNNING' or not r.broadcast then
        return
    end
    r.open_copies = num(tonumber(r.open_copies or 0) - ended.n)
    r.copies_run = num(tonumber(r.copies_run or 0) + ended.ran)
    r.copies_failed = num(tonumber(r.copies_failed or 0) + ended.failed)
    if ended.lost then
        r.copies_lost = num(tonumber(r.copies_lost or 0) + ended.lost)
        r.blame = r.blame or ended.blame and '1'
        r.copy_was_missed = r.copy_was_missed or ended.has_missed and '1' or nil
        r.lost_copy_began = r.lost_copy_began or ended.has_begun and '1' or nil
    end
    -- Workers report the next time that matches the cronline. The last copy may be skipped and
    -- report none, so remember the time from any copy.
    r.next_match = ended.next_match and num(ended.next_match) or r.next_match
    r.zone_was_missing = ended.zoned or r.zone_was_missing
    if tonumber(r.open_copies) > 0 then
        moves.save(w, id, r)
        return
    end
    local status, due, outcome = judge_broadcast(r, now)
    archive_rounds.add(w, id, r, now, outcome)
    put(w, 'ZREM', w.base .. keys.CASTING, id)
    r.copies_run, r.copies_failed, r.copies_lost, r.open_copies, r.copies = nil, nil, nil, nil, nil
    local is_tried, next_match = outcome or not r.zone_was_missing, tonumber(r.next_match or nil)
    r.next_match, r.stopping, r.blame, r.zone_was_missing = nil, nil, nil, nil
    r.copy_was_missed, r.lost_copy_began, r.workers_absent = nil, nil, nil
    if status then
        moves.finish(w, id, r, status, now, outcome, next_match)
    else
        if is_tried and r.settled_as ~= 'STOPPED' then
            events.tell_failed(w, id, r, 'FAILED')
        end
        local is_retried = is_tried and r.times_failed ~= r.earlier_failures
        measures.tally_requeued(w, r, payloads.function_of(task), is_retried and 'FAILED')
        r.stop = now
        moves.requeue(w, id, r, due)
    end
end

-- Returns the workers of the group that are alive and take new tasks. If the list is longer
-- than bounds.COPIES_MAX, there are too many, and the list is incomplete.
local function live_workers(base, now)
    local function live(key)
        return redis.call('ZRANGEBYSCORE', base .. key, num(now), '+inf', 'LIMIT',
                          '0', num(5 * bounds.COPIES_MAX))
    end
    local workers, resting = {}, {}
    for _, worker in ipairs(live(keys.RESTING)) do
        resting[worker] = true
    end
    for _, worker in ipairs(live(keys.WORKERS)) do
        if not resting[worker] and #workers <= bounds.COPIES_MAX then
            workers[#workers + 1] = worker
        end
    end
    return workers
end

-- Queues one copy for each worker, and wakes the workers. The records of the copies differ
-- only in the worker, so this encodes one record and inserts each worker's name.
local function make_copies(w, id, r, task, workers, now)
    local base, fn = w.base, payloads.function_of(task)
    local copy = {status = 'QUEUED', fence = '0', token = '-', worker = '-',
                  next = r.dropped_due and r.next or now, start = 0, stop = 0, copy_of = id,
                  dropped_due = r.dropped_due,
                  retry_failed = r.retry_failed, retry_delay = r.retry_delay,
                  retry_backoff = r.retry_backoff, retry_max_delay = r.retry_max_delay,
                  period = r.period, has_cronline = r.has_cronline,
                  discard_results = r.discard_results,
                  max_crashes = r.max_crashes == '1' and '1' or nil,
                  planned = recent.is_schedule(r) and (r.planned or num(r.next)),
                  parents = r.parents, seal = r.seal}
    if r.has_cronline and tonumber(r.start_time or 0) > now then
        -- The worker that runs a copy works out the next match of the cronline. It needs the
        -- start_time, so that it reports no match before that time.
        copy.start_time = r.start_time
    end
    local head, tail = match(records.encode(copy), '^(%u+ %d+ %S+ )%S+(.*)$')
    -- A long payload is not copied. assign then reads it from the broadcast.
    if #task * #workers > COPIES_BYTES then
        task = fn .. ' {}'
    end
    local states, tasks = list(w, 'HSET', base .. keys.STATE),
                          list(w, 'HSET', base .. keys.TASK)
    for i, worker in ipairs(workers) do
        local name = id .. '@' .. num(i)
        states[#states + 1] = name
        states[#states + 1] = head .. worker .. tail
        tasks[#tasks + 1] = name
        tasks[#tasks + 1] = task
        put(w, 'ZADD', base .. keys.CAST_OF .. worker, num(copy.next), name)
        writer.signal(w, worker)
        local event = w.events ~= false and events.id_list(w, 'QUEUED', worker, '0', fn)
        if event then
            event[#event + 1] = name
        end
    end
end

-- Fires at most `limit` due broadcasts, and returns how many. It stops before the call would make
-- more than COPIES_STEP copies. The first broadcast always fires, however many copies it needs.
-- Nothing fires while the group is paused or has no worker.
function broadcasts.fire_due(w, now, now_us, limit)
    local base = w.base
    local due = redis.call('ZRANGEBYSCORE', base .. keys.BROADCAST, '-inf',
                           '(' .. num(now + 1), 'LIMIT', '0', num(limit))
    if #due == 0 or reads.paused_since(base) then
        return 0
    end
    local workers = live_workers(base, now)
    if #workers == 0 then
        return 0
    end
    local absent = absences.count(base, now)
    local n, verb, last = 0, events.tell_as(w, 'fire'), nil
    for _, id in ipairs(due) do
        local r, task = reads.look_up(base, id)
        if n > 0 and (n + 1) * #workers > COPIES_STEP then
            break
        elseif r and r.status == 'QUEUED'
            and (records.deadline(r) or now) >= now then
            moves.leave(w, id, r, task)
            n = n + 1
            if #workers > bounds.COPIES_MAX then
                moves.finish(w, id, r, 'FAILED', now, '{"error":"the group has over '
                             .. num(bounds.COPIES_MAX) .. ' workers: no broadcast reaches all"}')
            else
                functions.follow(w, r, payloads.function_of(task))
                r.fence, r.worker = records.next_fence(r, now_us), '*'
                r.status, r.start, r.stop, r.token = 'RUNNING', now, 0, 'cast'
                r.copies, r.open_copies = num(#workers), num(#workers)
                r.workers_absent = absent > 0 and num(absent) or nil
                r.dropped_due = r.dropped_due == num(r.next) and r.dropped_due or nil
                moves.save(w, id, r)
                events.tell(w, id, r, payloads.function_of(task))
                put(w, 'ZADD', base .. keys.CASTING, r.fence, id)
                make_copies(w, id, r, task, workers, now)
                last = not r.dropped_due and id or last
            end
        end
    end
    if last then
        put(w, 'SET', base .. keys.FIRED, num(now) .. ':' .. last)
    end
    events.tell_as(w, verb)
    return n
end

-- Returns the ids of at most n copies that are due and belong to this worker.
--
-- The function also looks at the copies that are not due yet, in case Redis's clock was set back.
-- A copy is due from the moment when it is made, and only the delay of a retry is a good reason
-- for a later time. So a copy that has never run is returned as due, whatever its score says. If
-- a copy's last try seems to have ended in the future, the delay of its retry starts again from
-- now.
function broadcasts.due_copies(w, worker, now, n)
    local key = w.base .. keys.CAST_OF .. worker
    local ids = redis.call('ZRANGEBYSCORE', key, '-inf', '(' .. num(now + 1),
                           'LIMIT', '0', num(n))
    local later = #ids < n and redis.call('ZRANGE', key, num(#ids), num(n - 1))
        or {}
    local states = reads.fetch(w.base .. keys.STATE, later)
    for i, id in ipairs(later) do
        local r = states[i] and records.decode(states[i])
        if not r or r.fence == '0' then
            ids[#ids + 1] = id
        elseif r.stop > now then
            r.start, r.stop, r.next = now, now, now + r.next - r.stop
            put(w, 'ZADD', key, num(r.next), id)
            moves.save(w, id, r)
        end
    end
    return ids
end

return broadcasts
