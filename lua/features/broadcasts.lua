-- Broadcasts. Each live worker of the group gets a part
-- of its own, which is a task like others and a run of the broadcast.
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
local series = require 'task.series'
local events = require 'features.events'

local match = string.match

local broadcasts = {}

-- The part of a broadcast has ended: it is a run of the broadcast now. SKIPPED:
-- its worker does not know the function. LOST, or STOPPED before it began: its
-- worker has died, or takes nothing new.
function broadcasts.gather(w, id, r, status, now, payload, cron)
    local part = w.parts[r.copy_of] or {n = 0, ran = 0, bad = 0}
    w.parts[r.copy_of] = part
    part.n = part.n + 1
    part.cron = cron or part.cron
    if status ~= 'SKIPPED' then
        if r.status == 'QUEUED' then -- an earlier try is in the history
            r.fence, r.start = '0', 0
        end
        part.ran = part.ran + 1
        moves.add_to_history(w, id, r, status, now, payload)
    end
    if status == 'LOST' or status == 'STOPPED' and r.status == 'QUEUED' then
        part.lost = (part.lost or 0) + 1
        part.blame = part.blame or r.blame
    elseif status ~= 'COMPLETED' and status ~= 'SKIPPED' then
        part.bad = part.bad + 1
    end
    moves.erase(w, id, r)
    events.tell(w, id, {status = status == 'SKIPPED' and 'GONE' or status,
                 worker = r.worker, fence = r.fence})
    w.gone[id] = true
    w.family = true
end

local CAST_PARTS = 150      -- parts that are made at once
local CAST_BYTES = 524288   -- of these, for what was queued

-- What came of all parts of a broadcast: status, payload. LOST: whoever ran it was
-- lost, and it has not been run. A part that was lost is no failure: its worker
-- is none of those that the broadcast was for any more.
local function sum_up(r)
    local ran, lost = tonumber(r.copies_run), tonumber(r.copies_lost or 0)
    local missed = tonumber(r.copies_failed) + lost
    local payload = '{"result":{"runs":' .. r.copies_run .. ',"completed":'
        .. num(ran - missed)
    if lost > 0 then
        payload = payload .. ',"lost":' .. num(lost)
    end
    payload = payload .. '}'
    if r.stopping then
        return 'STOPPED', payload .. '}'
    elseif ran == 0 then
        return 'FAILED', payload .. ',"error":"no worker of the group knows '
            .. 'its function"}'
    elseif missed > lost then
        return 'FAILED', payload .. ',"error":"' .. num(missed) .. ' of '
            .. r.copies_run .. ' runs did not complete"}'
    end
    return lost == ran and 'LOST' or 'COMPLETED', payload .. '}'
end

-- The last part has ended: what becomes of the broadcast, and when it is due again.
local function judge_cast(r, now)
    if r.zone_was_missing and r.copies_run == '0' and not r.stopping then
        return nil, now + 60000 -- no worker has its time zone, which costs no attempt
    end
    local status, payload = sum_up(r)
    -- Parts that failed were tried again. That nobody knew the function is a failure
    -- of the whole, and is tried again like those of others. renew: it was declared anew.
    if status == 'COMPLETED' or status == 'FAILED' and (r.copies_run == '0' or r.renew_at) then
        local ended, due = series.judge(r, status, now, r.next_match and tonumber(r.next_match))
        return ended, due, payload
    elseif status == 'FAILED' and r.continue_after_failure then -- without a retry of the whole
        local ended, due = series.judge(r, status, now, r.next_match and tonumber(r.next_match),
                                 '!never')
        return ended, due, payload
    elseif status ~= 'LOST' then
        return status, nil, payload
    elseif r.blame and series.lose_run(r, 'maybe') then
        local n = series.times_lost(r)
        return 'FAILED', nil, '{"error":"its workers were lost ' .. n
            .. ' (max_crashes)"}'
    end
    return nil, math.min(r.next, now)
end

-- Some parts of a broadcast have ended. Ends it with the last one.
function broadcasts.parts_ended(w, id, part, now)
    local r = reads.look_up(w.base, id)
    if not r or r.status ~= 'RUNNING' or not r.broadcast then
        return
    end
    r.open_copies = num(tonumber(r.open_copies or 0) - part.n)
    r.copies_run = num(tonumber(r.copies_run or 0) + part.ran)
    r.copies_failed = num(tonumber(r.copies_failed or 0) + part.bad)
    if part.lost then
        r.copies_lost = num(tonumber(r.copies_lost or 0) + part.lost)
        r.blame = r.blame or part.blame and '1'
    end
    -- The last part may be one that was skipped, and knows no match.
    r.next_match = part.cron and num(part.cron) or r.next_match
    r.zone_was_missing = part.zoned or r.zone_was_missing
    if tonumber(r.open_copies) > 0 then
        moves.save(w, id, r)
        return
    end
    local status, due, payload = judge_cast(r, now)
    put(w, 'ZREM', w.base .. keys.CASTING, id)
    r.copies_run, r.copies_failed, r.copies_lost, r.open_copies, r.copies = nil, nil, nil, nil, nil
    local is_tried = payload or not r.zone_was_missing
    r.next_match, r.stopping, r.blame, r.zone_was_missing = nil, nil, nil, nil
    if status then
        moves.finish(w, id, r, status, now, payload)
    else
        if is_tried then
            events.tell_failed(w, id, r, 'FAILED')
        end
        r.stop = now
        moves.requeue(w, id, r, due)
    end
end

-- The live workers of the group that take tasks. One more than CAST_MAX: there are
-- too many.
local function cast_workers(base, now)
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

-- One part for each worker. They have nothing of their own but who runs them, so the
-- records differ in that only.
local function make_parts(w, id, r, task, workers, now)
    local base, fn = w.base, payloads.function_of(task)
    local part = {status = 'QUEUED', fence = '0', token = '-', worker = '-',
                  next = now, start = 0, stop = 0, copy_of = id,
                  retry_failed = r.retry_failed, retry_delay = r.retry_delay,
                  retry_backoff = r.retry_backoff, retry_max_delay = r.retry_max_delay,
                  period = r.period, has_cronline = r.has_cronline,
                  discard_results = r.discard_results,
                  parents = r.parents, seal = r.seal}
    if r.has_cronline and tonumber(r.start_time or 0) > now then
        part.start_time = r.start_time -- no match before it
    end
    local head, tail = match(records.encode(part), '^(%u+ %d+ %S+ )%S+(.*)$')
    -- What is too much to be copied so often, assign reads from the broadcast.
    if #task * #workers > CAST_BYTES then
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
        put(w, 'ZADD', base .. keys.CAST_OF .. worker, num(now), name)
        writer.signal(w, worker)
        local l = w.told ~= false and events.told(w, 'QUEUED', worker, '0', fn)
        if l then
            l[#l + 1] = name
        end
    end
end

-- Due broadcasts -> RUNNING: at most `limit` of them, and as many as make CAST_PARTS
-- parts, but always one.
function broadcasts.fire_due(w, now, now_us, limit)
    local base = w.base
    local due = redis.call('ZRANGEBYSCORE', base .. keys.BROADCAST, '-inf',
                           '(' .. num(now + 1), 'LIMIT', '0', num(limit))
    if #due == 0 or reads.paused_since(base) then
        return 0
    end
    local workers = cast_workers(base, now)
    if #workers == 0 then
        return 0
    end
    local n, verb = 0, events.tell_as(w, 'fire')
    for _, id in ipairs(due) do
        local r, task = reads.look_up(base, id)
        if n > 0 and (n + 1) * #workers > CAST_PARTS then
            break
        elseif r and r.status == 'QUEUED'
            and (records.deadline(r) or now) >= now then
            moves.leave(w, id, r, task)
            n = n + 1
            if #workers > bounds.COPIES_MAX then
                moves.finish(w, id, r, 'FAILED', now, '{"error":"the group has over '
                       .. num(bounds.COPIES_MAX) .. ' workers: no broadcast reaches all"}')
            else
                r.fence, r.worker = records.next_fence(r, now_us), '*'
                r.status, r.start, r.stop, r.token = 'RUNNING', now, 0, 'cast'
                r.copies, r.open_copies = num(#workers), num(#workers)
                moves.save(w, id, r)
                events.tell(w, id, r, payloads.function_of(task))
                put(w, 'ZADD', base .. keys.CASTING, r.fence, id)
                make_parts(w, id, r, task, workers, now)
            end
        end
    end
    events.tell_as(w, verb)
    return n
end

-- Parts that wait for a worker and are due, at most n. They wait for a retry only:
-- one that has not begun, or whose last try ended later than now, was given its time
-- before Redis's clock went back.
function broadcasts.due_parts(w, worker, now, n)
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
