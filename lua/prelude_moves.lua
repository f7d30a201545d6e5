-- Moves of one task, of which the verbs are made. leave() takes it out of its set, then
-- requeue() or finish() puts it into the next one. Features hook in at these two.

local function save(w, id, r)
    if r.watch then
        watch.note(w, id, r)
    end
    put(w, 'HSET', w.base .. ':state', id, encode(r))
end

-- Take a task out of where its record says it is.
local function leave(w, id, r, task)
    local key, kind = place(w.base, r, task)
    put(w, kind .. 'REM', key, id)
    if r.expire and (r.status == 'QUEUED' or r.status == 'ASSIGNED') then
        put(w, 'ZREM', w.base .. ':expiry', id)
    end
end

-- Behind :wake: where the name of a function may stand. A task that may have killed
-- its worker is handed out apart: one to a worker at a time, and the marker for it
-- wakes those that have none.
local SUSPECTS = '!lost'

-- Wakes a worker when the QUEUED task is due, unless it waits for more than its time.
local function wake_for(w, r, task)
    if not r.disabled and not r.wait and not r.of
        and (not r.limits or r.slot or r.parked) then
        wake(w, r.next, r.parked and asked_as(r, task)
             or r.lost and not r.cast and SUSPECTS)
    end
end

-- Deletes a task, and what features keep for it. r: its record, or a false value.
local function erase(w, id, r)
    local base = w.base
    put(w, 'HDEL', base .. ':task', id)
    put(w, 'HDEL', base .. ':state', id)
    put(w, 'HDEL', base .. ':run', id)
    if not r then
        return
    end
    steps.drop(w, id, r)
    if r.watch then
        watch.note(w, id, r, true)
    end
    if r.unique then
        unique.drop_key(w, id, r)
    end
end

-- Output of a run that did not come to its report.
local function forget_output(w, id, r)
    if r.live then
        put(w, 'HDEL', w.base .. ':run', id)
        r.live = nil
    end
end

-- Into QUEUED, due at `due`. turn: among those of the same ms, or nil.
local function requeue(w, id, r, due, task, turn)
    forget_output(w, id, r)
    if r.stopping then
        put(w, 'ZREM', w.base .. ':stops:' .. r.worker, id)
        r.stopping = nil
    end
    local is_back = r.of or r.status == 'ASSIGNED' or r.status == 'RUNNING'
    local l = w.told ~= false and told(w, 'QUEUED', is_back and r.worker or '-',
                                       r.fence, task and function_of(task))
    if l then
        l[#l + 1] = id
    end
    if r.missed and r.status == 'RUNNING' and r.planned == nil then -- false: a next run
        r.planned = not r.renew and num(r.next)
    end
    if r.moved then -- not even a retry comes before a new start_time
        if r.limits and due < tonumber(r.begin) then -- nobody waits for it until then
            limits.free_slots(w, id, r)
        end
        due, r.moved = due < tonumber(r.begin) and tonumber(r.moved) or due, nil
    end
    if r.outdated then -- its state is of other arguments
        steps.restart(w, id, r)
    end
    if r.renew then -- what a worker had was replaced
        due, r.renew, r.start, r.stop = tonumber(r.renew), nil, 0, 0
        steps.restart(w, id, r)
        if r.slot then -- the new task lines up at its own time
            limits.free_slots(w, id, r)
        end
    end
    if r.limits then
        limits.line_up(w, id, r, score_of(due, turn))
    end
    r.status, r.next, r.redo, r.prior, r.outdated = 'QUEUED', due, nil, nil, nil
    if not r.of then
        r.worker = '-'
    end
    local key, level = shelf(w.base, r, task)
    put(w, 'ZADD', key, score_of(home_score(r), turn), id)
    if level then
        put(w, 'ZADD', w.base .. ':levels', r.level or '0', level)
    end
    if deadline(r) then
        put(w, 'ZADD', w.base .. ':expiry', r.expire, id)
    end
    save(w, id, r)
    wake_for(w, r, task)
end

-- A run that is not the task's last: its line goes to the task's history. That
-- of a part is the broadcast's.
local function history(w, id, r, status, now, payload)
    r.is_in_history = true
    if not r.discard then
        w.runs[#w.runs + 1] = {w.base .. ':run:' .. (r.of or id),
            status .. ' ' .. r.fence .. ' ' .. r.worker .. ' ' .. num(r.start)
            .. ' ' .. num(now) .. ' ' .. (payload or ''),
            r.of and CAST_MAX or RUNS_KEPT}
    end
end

-- The part of a broadcast has ended: it is a run of the broadcast now. SKIPPED:
-- its worker does not know the function. LOST, or STOPPED before it began: its
-- worker has died, or takes nothing new.
local function gather(w, id, r, status, now, payload, cron)
    local part = w.parts[r.of] or {n = 0, ran = 0, bad = 0}
    w.parts[r.of] = part
    part.n = part.n + 1
    part.cron = cron or part.cron
    if status ~= 'SKIPPED' then
        if r.status == 'QUEUED' then -- an earlier try is in the history
            r.fence, r.start = '0', 0
        end
        part.ran = part.ran + 1
        history(w, id, r, status, now, payload)
    end
    if status == 'LOST' or status == 'STOPPED' and r.status == 'QUEUED' then
        part.lost = (part.lost or 0) + 1
        part.blame = part.blame or r.blame
    elseif status ~= 'COMPLETED' and status ~= 'SKIPPED' then
        part.bad = part.bad + 1
    end
    erase(w, id, r)
    tell(w, id, {status = status == 'SKIPPED' and 'GONE' or status,
                 worker = r.worker, fence = r.fence})
    w.gone[id] = true
    w.family = true
end

-- Into an end state. cron: the next match, told by whoever reports.
local function finish(w, id, r, status, now, payload, cron)
    if r.stopping then
        put(w, 'ZREM', w.base .. ':stops:' .. r.worker, id)
        r.stopping = nil
    end
    if r.of then
        gather(w, id, r, status, now, payload, cron)
        return
    elseif r.redo then
        declared.begin_anew(w, id, r, status, now, payload)
        return
    end
    if r.wait then
        put(w, 'UNLINK', w.base .. ':parents:' .. id)
        batches.drop_held(w, id, r)
    end
    if r.limits then
        limits.free_slots(w, id, r)
    end
    if r.batch then
        batches.end_member(w, r, status)
    end
    if status == 'EXPIRED' and r.apart and r.failed == r.past then
        payload = '{"error":"its call of many tasks failed, perhaps because of another task, '
            .. 'and its stop_time passed before it could be tried alone"}'
    end
    local keep = payload and payload ~= '' and not r.discard
    if not keep then
        forget_output(w, id, r)
    end
    r.status, r.stop = status, now
    r.parked, r.wait, r.live, r.parts, r.open = nil, nil, nil, nil, nil
    if r.renew or r.outdated then -- the state is of what was replaced
        steps.restart(w, id, r)
    end
    r.prior, r.outdated = nil, nil
    r.born, r.renew, r.moved, r.zoned, r.lenient = nil, nil, nil, nil, nil
    r.doomed = r.is_swept and r.doomed
    if r.unique and not r.hold then
        unique.drop_key(w, id, r)
    end
    save(w, id, r)
    tell(w, id, r)
    put(w, 'ZADD', w.base .. ':finished', num(now + (r.ttl or DAY)), id)
    w.counts[status] = (w.counts[status] or 0) + 1
    if keep then
        put(w, 'HSET', w.base .. ':run', id, payload)
    end
    w.gone[id] = true
    if r.kids then
        w.ended[#w.ended + 1] = {id, status}
        w.family = true
    end
end

-- Back to the queue, unless it was to be stopped.
local function give_back(w, id, r, now, task, turn)
    r.token = '-'
    if r.stopping then
        finish(w, id, r, 'STOPPED', now, '{"error":"stopped"}')
    else
        requeue(w, id, r, math.min(r.next, now), task, turn) -- it was due
    end
end

-- QUEUED or ASSIGNED past their stop_time -> EXPIRED. Returns a set of ids.
local function expire_due(w, now, limit)
    local ids = redis.call('ZRANGEBYSCORE', w.base .. ':expiry', '-inf',
                           '(' .. num(now), 'LIMIT', '0', num(limit))
    local gone = {}
    if #ids == 0 then
        return gone, 0
    end
    local verb = tell_as(w, 'expire')
    local states = fetch(w.base .. ':state', ids)
    local tasks, bytes, n = fetch_heads(w.base, ids), 0, #ids
    for i, id in ipairs(ids) do
        local r = states[i] and decode(states[i])
        if w.is_spent then
            n = i - 1
            break
        elseif r and r.limits then
            limits.charge(w, r)
        end
        if r and r.parked and tasks[i] == HEAD then -- its set is the function's
            tasks[i] = redis.call('HGET', w.base .. ':task', id)
            bytes = bytes + #tasks[i]
            if bytes > PAYLOAD_MAX then
                break -- the others next time
            end
        end
        if r and tasks[i]
            and (r.status == 'QUEUED' or r.status == 'ASSIGNED') then
            leave(w, id, r, tasks[i])
            r.token, r.worker = '-', '-'
            finish(w, id, r, 'EXPIRED', now)
            gone[id] = true
        else
            put(w, 'ZREM', w.base .. ':expiry', id)
        end
    end
    tell_as(w, verb)
    return gone, n
end
