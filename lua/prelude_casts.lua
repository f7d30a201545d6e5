-- Broadcasts. Each live worker of the group gets a part
-- of its own, which is a task like others and a run of the broadcast.

local parts_ended, fire_due, due_parts
do -- Lua has room for 200 names: others end with this file

local CAST_PARTS = 150      -- parts that are made at once
local CAST_BYTES = 524288   -- of these, for what was queued

-- What came of all parts of a broadcast: status, payload. LOST: whoever ran it was
-- lost, and it has not been run. A part that was lost is no failure: its worker
-- is none of those that the broadcast was for any more.
local function sum_up(r)
    local ran, lost = tonumber(r.ran), tonumber(r.gone or 0)
    local missed = tonumber(r.bad) + lost
    local payload = '{"result":{"runs":' .. r.ran .. ',"completed":'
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
            .. r.ran .. ' runs did not complete"}'
    end
    return lost == ran and 'LOST' or 'COMPLETED', payload .. '}'
end

-- The last part has ended: what becomes of the broadcast, and when it is due again.
local function judge_cast(r, now)
    if r.zoned and r.ran == '0' and not r.stopping then
        return nil, now + 60000 -- no worker has its time zone, which costs no attempt
    end
    local status, payload = sum_up(r)
    -- Parts that failed were tried again. That nobody knew the function is a failure
    -- of the whole, and is tried again like those of others. renew: it was declared anew.
    if status == 'COMPLETED' or status == 'FAILED' and (r.ran == '0' or r.renew) then
        local ended, due = judge(r, status, now, r.match and tonumber(r.match))
        return ended, due, payload
    elseif status == 'FAILED' and r.onward then -- without a retry of the whole
        local ended, due = judge(r, status, now, r.match and tonumber(r.match),
                                 '!never')
        return ended, due, payload
    elseif status ~= 'LOST' then
        return status, nil, payload
    elseif r.blame and lose_run(r, 'maybe') then
        local n = times_lost(r)
        return 'FAILED', nil, '{"error":"its workers were lost ' .. n
            .. ' (max_crashes)"}'
    end
    return nil, math.min(r.next, now)
end

-- Some parts of a broadcast have ended. Ends it with the last one.
parts_ended = function(w, id, part, now)
    local r = look_up(w.base, id)
    if not r or r.status ~= 'RUNNING' or not r.cast then
        return
    end
    r.open = num(tonumber(r.open or 0) - part.n)
    r.ran = num(tonumber(r.ran or 0) + part.ran)
    r.bad = num(tonumber(r.bad or 0) + part.bad)
    if part.lost then
        r.gone = num(tonumber(r.gone or 0) + part.lost)
        r.blame = r.blame or part.blame and '1'
    end
    -- The last part may be one that was skipped, and knows no match.
    r.match = part.cron and num(part.cron) or r.match
    r.zoned = part.zoned or r.zoned
    if tonumber(r.open) > 0 then
        save(w, id, r)
        return
    end
    local status, due, payload = judge_cast(r, now)
    put(w, 'ZREM', w.base .. ':casting', id)
    r.ran, r.bad, r.gone, r.open, r.parts = nil, nil, nil, nil, nil
    local is_tried = payload or not r.zoned
    r.match, r.stopping, r.blame, r.zoned = nil, nil, nil, nil
    if status then
        finish(w, id, r, status, now, payload)
    else
        if is_tried then
            tell_failed(w, id, r, 'FAILED')
        end
        r.stop = now
        requeue(w, id, r, due)
    end
end

-- The live workers of the group that take tasks. One more than CAST_MAX: there are
-- too many.
local function cast_workers(base, now)
    local function live(key)
        return redis.call('ZRANGEBYSCORE', base .. key, num(now), '+inf', 'LIMIT',
                          '0', num(5 * CAST_MAX))
    end
    local workers, resting = {}, {}
    for _, worker in ipairs(live(':resting')) do
        resting[worker] = true
    end
    for _, worker in ipairs(live(':workers')) do
        if not resting[worker] and #workers <= CAST_MAX then
            workers[#workers + 1] = worker
        end
    end
    return workers
end

-- One part for each worker. They have nothing of their own but who runs them, so the
-- records differ in that only.
local function make_parts(w, id, r, task, workers, now)
    local base, fn = w.base, function_of(task)
    local part = {status = 'QUEUED', fence = '0', token = '-', worker = '-',
                  next = now, start = 0, stop = 0, of = id, retry = r.retry,
                  delay = r.delay, backoff = r.backoff, cap = r.cap,
                  period = r.period, cron = r.cron, discard = r.discard,
                  parents = r.parents, seal = r.seal}
    if r.cron and tonumber(r.begin or 0) > now then
        part.begin = r.begin -- no match before it
    end
    local head, tail = match(encode(part), '^(%u+ %d+ %S+ )%S+(.*)$')
    -- What is too much to be copied so often, assign reads from the broadcast.
    if #task * #workers > CAST_BYTES then
        task = fn .. ' {}'
    end
    local states, tasks = list(w, 'HSET', base .. ':state'),
                          list(w, 'HSET', base .. ':task')
    for i, worker in ipairs(workers) do
        local name = id .. '@' .. num(i)
        states[#states + 1] = name
        states[#states + 1] = head .. worker .. tail
        tasks[#tasks + 1] = name
        tasks[#tasks + 1] = task
        put(w, 'ZADD', base .. ':cast:' .. worker, num(now), name)
        signal(w, worker)
        local l = w.told ~= false and told(w, 'QUEUED', worker, '0', fn)
        if l then
            l[#l + 1] = name
        end
    end
end

-- Due broadcasts -> RUNNING: at most `limit` of them, and as many as make CAST_PARTS
-- parts, but always one.
fire_due = function(w, now, now_us, limit)
    local base = w.base
    local due = redis.call('ZRANGEBYSCORE', base .. ':broadcast', '-inf',
                           '(' .. num(now + 1), 'LIMIT', '0', num(limit))
    if #due == 0 or paused_since(base) then
        return 0
    end
    local workers = cast_workers(base, now)
    if #workers == 0 then
        return 0
    end
    local n, verb = 0, tell_as(w, 'fire')
    for _, id in ipairs(due) do
        local r, task = look_up(base, id)
        if n > 0 and (n + 1) * #workers > CAST_PARTS then
            break
        elseif r and r.status == 'QUEUED'
            and (deadline(r) or now) >= now then
            leave(w, id, r, task)
            n = n + 1
            if #workers > CAST_MAX then
                finish(w, id, r, 'FAILED', now, '{"error":"the group has over '
                       .. num(CAST_MAX) .. ' workers: no broadcast reaches all"}')
            else
                r.fence, r.worker = next_fence(r, now_us), '*'
                r.status, r.start, r.stop, r.token = 'RUNNING', now, 0, 'cast'
                r.parts, r.open = num(#workers), num(#workers)
                save(w, id, r)
                tell(w, id, r, function_of(task))
                put(w, 'ZADD', base .. ':casting', r.fence, id)
                make_parts(w, id, r, task, workers, now)
            end
        end
    end
    tell_as(w, verb)
    return n
end

-- Parts that wait for a worker and are due, at most n. They wait for a retry only:
-- one that has not begun, or whose last try ended later than now, was given its time
-- before Redis's clock went back.
due_parts = function(w, worker, now, n)
    local key = w.base .. ':cast:' .. worker
    local ids = redis.call('ZRANGEBYSCORE', key, '-inf', '(' .. num(now + 1),
                           'LIMIT', '0', num(n))
    local later = #ids < n and redis.call('ZRANGE', key, num(#ids), num(n - 1))
        or {}
    local states = fetch(w.base .. ':state', later)
    for i, id in ipairs(later) do
        local r = states[i] and decode(states[i])
        if not r or r.fence == '0' then
            ids[#ids + 1] = id
        elseif r.stop > now then
            r.start, r.stop, r.next = now, now, now + r.next - r.stop
            put(w, 'ZADD', key, num(r.next), id)
            save(w, id, r)
        end
    end
    return ids
end

end
