-- assign: QUEUED -> RUNNING for free slots, -> ASSIGNED for prefetched ones.
-- Due only; highest level first, then earliest next_run_time; never past
-- stop_time. A due task of a function the worker does not know is parked with
-- its like, out of the way of the others. Parts of broadcasts for this worker
-- are RUNNING beyond its slots, as many as it has room for.
-- FLAGS: allow-oom
-- ARGV[3] worker  ARGV[4] token  ARGV[5] how many to run; behind a blank an s:
-- it holds a suspect already; an r: it rests, and takes no parts of broadcasts
-- either; an o: it collects, and tasks of other functions than ARGV[7] stay as they
-- are; behind another blank, for how many parts it has room (absent: for all)
-- ARGV[6] to prefetch
-- ARGV[7...] functions the worker knows; and FUNCTION@KEY for each with each of
-- its keys; !zone: it takes no task that a worker has released for its time zone
-- Returns now_us, when the next is due (ms, 0: none), 1 if more is due now,
-- then three a task: id, state record, task
-- Refuses: LEASE
-- A reply in one string would cost 30 % more instructions: Lua would copy and hash
-- each payload again.
local EXPIRE_STEP = 50 -- in passing: the tasks it hands out cost as much
local BYTES_MAX = 524288 -- of tasks in a reply: Redis takes 5 ms a MiB
local PICK_PAST = 500 -- tasks of other functions that one who collects looks past
local base, worker, token = KEYS[1], ARGV[3], ARGV[4]
local now, now_us = enter(ARGV)
local n_run, has_suspect, rests, only, n_parts = string.match(ARGV[5],
    '^(%d+) ?(s?)(r?)(o?) ?(%d*)$')
n_run = tonumber(n_run)
n_parts = rests == '' and (tonumber(n_parts) or CAST_MAX) or 0
local want = n_run + tonumber(ARGV[6])
local lease = redis.call('ZSCORE', base .. ':workers', worker)
if not lease or tonumber(lease) < now then
    return redis.error_reply('LEASE the worker has no lease on this group')
end
local known = {} -- from when it is met, where its runs are counted
for i = 7, #ARGV do
    known[ARGV[i]] = true
end

local w = writer(base, 'assign')
local suspects, cast = base .. ':suspects', base .. ':cast:' .. worker
-- Mostly there is one sorted set to look at, and one question finds that out.
local n_others = redis.call('EXISTS', suspects, cast, base .. ':levels',
                            base .. ':expiry', base .. ':broadcast', base .. ':breakers',
                            base .. ':large', base .. ':settings',
                            base .. ':gates')
local has_large = n_others > 0
    and redis.call('EXISTS', base .. ':large') == 1
local has_settings = n_others > 0
    and redis.call('EXISTS', base .. ':settings') == 1
if has_settings and paused_since(base) then
    -- No marker is left either: resume_group puts them back.
    return {num(now_us), '0', '0'}
end
if not has_settings then
    w.told = false -- no events are kept, and told() need not ask
end
local is_plain = n_others == (has_large and 1 or 0) + (has_settings and 1 or 0)
local gone, n_gone, has_gates = {}, 0, false
if not is_plain then
    has_gates = redis.call('EXISTS', base .. ':gates') == 1
    if has_gates then
        limits.open_gates(w, now) -- it writes: what follows finds what has passed
    end
    gone, n_gone = expire_due(w, now, EXPIRE_STEP)
end

-- Where to look, in order.
local sources, levels = {}, {}
local passed_on = {} -- marker -> score, of tasks that it leaves to others for their zone
if not is_plain then
    if has_suspect == '' and n_run > 0 then
        sources[1] = suspects
    end
    levels = levels_of(base, ARGV, 7)
    for i = known['!zone'] and #levels - 1 or 0, 1, -2 do
        local fn = match(levels[i], '^[^:]*z:(.+)$')
        if fn then
            passed_on[base .. ':wake:' .. fn] = known[fn]
                and first_score(base .. ':queued:' .. levels[i]) or nil
            table.remove(levels, i)
            table.remove(levels, i)
        end
    end
end
local breakers = has_settings and not is_plain and breaker.begin(w, now, levels, known)
local plain = base .. ':queued'
for i = #levels - 1, 1, -2 do
    if plain and tonumber(levels[i + 1]) < 0 then
        sources[#sources + 1] = plain
        plain = nil
    end
    local fn = string.match(levels[i], ':(.+)$')
    if not fn or known[fn] then
        sources[#sources + 1] = base .. ':queued:' .. levels[i]
        sources[base .. ':queued:' .. levels[i]] = levels[i]
    end
end
sources[#sources + 1] = plain

local now_text, fence_text = num(now), num(now_us)
local head = ' ' .. fence_text .. ' ' .. token .. ' ' .. worker .. ' '
local tail = ' ' .. now_text .. ' 0'
local reply = {fence_text, '0', '0'}
local taken, more = 0, n_gone == EXPIRE_STEP
local state = list(w, 'HSET', base .. ':state')
local running = list(w, 'SADD', base .. ':running:' .. worker)
local assigned = list(w, 'SADD', base .. ':assigned:' .. worker)

-- r: its record; nil: it has none, and `text` is its score. t: where runs
-- of its function are counted. Returns the new record, and the ids of its event.
local function take(id, r, text, t, part)
    local status = (part or taken < n_run) and 'RUNNING' or 'ASSIGNED'
    local fence = fence_text
    if r then
        if tonumber(r.fence) >= now_us then
            fence = num(tonumber(r.fence) + 1)
        end
        if r.expire and status == 'RUNNING' then
            put(w, 'ZREM', base .. ':expiry', id)
        end
        r.status, r.fence, r.token, r.worker = status, fence, token, worker
        r.parked, r.awaits, r.zoned = nil, nil, nil
        if r.sought then
            limits.end_seeking(w, id, r)
        end
        if status == 'RUNNING' then
            tally(t, r.next, now)
            r.start, r.stop = now, 0
            if r.limits then
                limits.note_start(w, id, r, now)
            end
        end
        if r.watch then
            watch.note(w, id, r)
        end
        text = encode(r)
    elseif status == 'RUNNING' then
        local due = whole(text)
        tally(t, due, now)
        text = 'RUNNING' .. head .. due .. tail
    else
        text = 'ASSIGNED' .. head .. whole(text) .. ' 0 0'
    end
    local ids = w.told ~= false and told(w, status, worker, fence, t.fn)
    if ids then
        ids[#ids + 1] = id
    end
    state[#state + 1] = id
    state[#state + 1] = text
    local held = status == 'RUNNING' and running or assigned
    held[#held + 1] = id
    taken = taken + (part and 0 or 1)
    return text, ids
end

local last_known, last_mark -- most tasks are of the function of the one before

-- Where its runs are counted, or nil: the worker does not know it, or lacks its key
-- or time zone.
local function is_known(task, r)
    if r and (r.seal and not known[asked_as(r, task)] or r.zoned and known['!zone']) then
        return nil
    elseif not last_mark or find(task, last_mark, 1, true) ~= 1 then
        local fn = function_of(task)
        last_known, last_mark = known[fn], fn .. ' '
        if last_known == true then
            last_known = new_tally(w, 'q', fn)
            known[fn] = last_known
        end
    end
    return last_known
end

local bytes = 0 -- of the tasks in the reply
for _, id in ipairs(is_plain and {} or due_parts(
        w, worker, now, math.min(n_parts, CAST_STEP))) do
    local r, task = look_up(base, id)
    task = r and r.of and redis.call('HGET', base .. ':task', r.of) or task
    bytes = bytes + #(task or '')
    if bytes > BYTES_MAX and #reply > 3 then
        break
    end
    put(w, 'ZREM', cast, id)
    if r and r.status == 'QUEUED' then
        local t = is_known(task, r)
        if t then
            reply[#reply + 1] = id
            reply[#reply + 1] = take(id, r, nil, t, true)
            reply[#reply + 1] = task
            n_parts = n_parts - 1
        else
            finish(w, id, r, 'SKIPPED', now)
        end
    end
end
if rests == '' and not is_plain and fire_due(w, now, now_us, 5) > 0 then
    more = true
end

-- The record of a task that needs none but for its turn.
local UNTOUCHED = '^QUEUED 0 %- %- %d+ 0 0$'

-- A due task: taken, parked, or too late. If it is taken and simple, returns where
-- it is counted, and what take returns.
local function hand_out(id, score, text, task)
    local r = text and not find(text, UNTOUCHED) and decode(text)
    if not text and task and byte(task, -2) == 34 and batch_of(task) then -- 34 is "
        r = fresh(score, task)
    end
    if r and r.limits then
        limits.charge(w, r)
    end
    if not task or task == LOST or r and r.status == 'BROKEN' then
        if not r or not ENDED[r.status] then -- be loud
            lose(w, id, r or fresh(score), now, now_us, task,
                 task and r and r.status == 'BROKEN'
                 and 'its state record cannot be read'
                 or 'what was queued is gone')
        end
    elseif r and (r.status ~= 'QUEUED'
                  or r.limits and not r.slot and not r.parked) then
        -- This index is wrong; the record is the authority.
    elseif r and (deadline(r) or now) < now then
        leave(w, id, r, task)
        r.token, r.worker = '-', '-'
        local verb = tell_as(w, 'expire')
        finish(w, id, r, 'EXPIRED', now)
        tell_as(w, verb)
        more = true
    elseif r and r.limits and limits.is_tightened(w, r) then
        r.parked = nil
        requeue(w, id, r, r.next, task, limits.step_back(w, id, r))
        more = true
    else
        local t = is_known(task, r)
        local b = breakers and t and breakers[t.fn]
        r = r or b and fresh(score)
        if b and not breaker.admit(w, b, id, r, task, turn_of(score)) then
            more = true
        elseif t and r and (r.limits and not r.slot or r.lost and r.parked == breaker.HELD) then
            -- It waits for its limits first, or among the suspects.
            r.parked, r.sought = nil, r.limits and worker
            requeue(w, id, r, r.next, task, turn_of(score))
            more = true
        elseif t then
            local n, record, event = #reply, take(id, r, score, t)
            reply[n + 1], reply[n + 2], reply[n + 3] = id, record, task
            return not b and (not r or r.was_simple) and t, record, event
        else
            r = r or fresh(score)
            r.parked = '1'
            limits.park(w, id, r, now)
            requeue(w, id, r, r.next, task, turn_of(score))
            more = true
        end
    end
end

-- Tasks that were queued together are alike. Takes those behind the task `from`, which
-- hand_out has just taken, with the same record. Returns the last index.
local function take_alike(due, from, t, record, event)
    local ids, scores, states, tasks = due.ids, due.scores, due.states, due.tasks
    local is_run = taken <= n_run
    local held, score, text = is_run and running or assigned, scores[from], states[from]
    local last, n_held, n_state, n_reply = from, #held, #state, #reply
    for i = from + 1, is_run and math.min(#ids, from + n_run - taken) or #ids do
        local id, task = ids[i], tasks[i]
        if states[i] ~= text or not text and scores[i] ~= score
            or gone[id] or not task or find(task, last_mark, 1, true) ~= 1
            or byte(task, -2) == 34 and batch_of(task) then
            break
        end
        held[n_held + 1] = id
        state[n_state + 1], state[n_state + 2] = id, record
        reply[n_reply + 1], reply[n_reply + 2], reply[n_reply + 3] = id, record, task
        last, n_held, n_state, n_reply = i, n_held + 1, n_state + 2, n_reply + 3
        if event then
            event[#event + 1] = id
        end
    end
    taken = taken + last - from
    t.n = t.n + (is_run and last - from or 0)
    return last
end

-- due: the lists ids, scores, states and tasks. Returns how many it has dealt with.
local function hand_out_all(due)
    local ids, scores, states, i = due.ids, due.scores, due.states, 1
    while ids[i] and not w.is_spent do
        if not gone[ids[i]] then
            local t, record, event = hand_out(ids[i], scores[i], states[i], due.tasks[i])
            if t and states[i + 1] == states[i]
                and (states[i] or scores[i + 1] == scores[i]) then
                i = take_alike(due, i, t, record, event)
            end
        end
        i = i + 1
    end
    return i - 1
end

-- Where there are large tasks: only those whose bytes fit, and always one.
local function fit(ids)
    for i = 1, has_large and #ids or 0 do
        bytes = bytes + redis.call('HSTRLEN', base .. ':task', ids[i])
        if bytes > BYTES_MAX and (i > 1 or taken > 0) then
            for j = #ids, i, -1 do
                ids[j] = nil
            end
            break
        end
    end
end

local later = '(' .. num(now + 1) -- not due yet

-- How many more tasks may be taken from a set.
local function room_in(key)
    local b = breakers and breakers[key]
    return b and math.min(want - taken, breaker.room(b, key)) or want - taken
end

-- For one who collects: hands out the due tasks of its function. Others count in
-- `bytes`, too, as a task must be read to learn its function.
if only ~= '' then
    local mark, n_read = ARGV[7] .. ' ', 0
    local past = breakers and breakers[ARGV[7]] and 100 or PICK_PAST -- parking costs more
    local function may_go_on(key)
        return room_in(key) > 0 and n_read - taken < past and bytes <= BYTES_MAX
            and not w.is_spent
    end
    for _, key in ipairs(sources) do
        local at = 0
        while may_go_on(key) do
            local found = redis.call('ZRANGEBYSCORE', key, '-inf', later,
                                     'WITHSCORES', 'LIMIT', num(at), '100')
            local ids, own, places = {}, {}, {}
            local room = room_in(key)
            for i = 1, #found, 2 do
                ids[(i + 1) / 2] = found[i]
            end
            fit(ids)
            local tasks = fetch(base .. ':task', ids)
            for i, id in ipairs(ids) do
                local task = tasks[i] or ''
                bytes = bytes + (has_large and 0 or #task)
                if #own < room and sub(task, 1, #mark) == mark
                    and not gone[id] then
                    own[#own + 1], places[#own + 1] = id, i
                end
            end
            local due = {ids = own, scores = {}, tasks = {},
                         states = fetch(base .. ':state', own)}
            for k, i in ipairs(places) do
                due.scores[k], due.tasks[k] = found[2 * i], tasks[i]
            end
            for k = 1, hand_out_all(due) do
                put(w, 'ZREM', key, own[k])
            end
            at, n_read = at + #ids, n_read + #ids
            if #ids < 100 then
                break
            end
        end
    end
end

-- Up to which score tasks are taken from the ith source. Parked tasks do not pass
-- earlier ones of their priority, which wait in the sources behind theirs.
local function bound_of(i)
    local level = match(sources[sources[i]] or '', '^(%-?%d+)z?:')
    local least = now
    for k = i + 1, level and #sources or 0 do
        local other = sources[k]
        local score = match(sources[other] or '0', '^%-?%d+') == level and first_score(other)
        least = math.min(least, tonumber(score or least))
    end
    return '(' .. num(least + 1)
end

for at, key in ipairs(sources) do
    local limit = want - taken
    if only ~= '' or limit <= 0 or bytes > BYTES_MAX or w.is_spent then
        break
    end
    if key == suspects then
        limit = 1
    elseif breakers then
        limit = room_in(key)
    end
    local newest = limit > 0 and breakers and breakers[key] and breakers[key].newest
    local ids, scores
    if newest then
        ids, scores = {newest.id}, {newest.score}
    else
        ids, scores = first_of(key, sources[key] and bound_of(at) or later, limit)
    end
    fit(ids)
    if ids[1] then
        local n = hand_out_all({ids = ids, scores = scores, states = fetch(state.key, ids),
                                tasks = fetch(base .. ':task', ids)})
        state.is_ours = true -- it was read as a hash
        if n_gone > 0 or newest then
            for i = 1, n do
                put(w, 'ZREM', key, ids[i])
            end
        else
            w.heads[#w.heads + 1] = {key, n}
        end
    end
end
if breakers then
    breaker.note(w, breakers, now)
end
w.demands[base .. ':wake'] = 'zset' -- written to behind the flush
if not is_plain then
    w.demands[base .. ':wake:' .. SUSPECTS] = 'zset'
    for key in pairs(passed_on) do
        w.demands[key] = 'zset'
    end
    for _, key in ipairs(sources) do
        local fn = sources[key] and match(sources[key], ':(.+)$')
        if fn then
            w.demands[base .. ':wake:' .. fn] = 'zset'
        end
    end
end
flush(w, now)

-- Pass the wake-up on while work remains, and keep the time of the next.
for key, score in pairs(passed_on) do
    redis.call('ZADD', key, 'LT', score, 'w')
end
local due
local left = not is_plain and first_score(suspects)
if left then
    redis.call('ZADD', base .. ':wake:' .. SUSPECTS, 'LT', left, 'w')
end
for _, key in ipairs(sources) do
    local score = key ~= suspects and first_score(key)
    if score and breakers and breakers[key] then
        score = breaker.due(breakers[key], score)
    end
    if score then
        local at = tonumber(score)
        more = more or want > 0 and at <= now
        local fn = sources[key] and string.match(sources[key], ':(.+)$')
        if fn then
            redis.call('ZADD', base .. ':wake:' .. fn, 'LT', score, 'w')
        else
            redis.call('ZADD', base .. ':wake', 'LT', score, 'w')
            if not due or at < due then
                due = at
            end
        end
    end
end
for _, key in ipairs(is_plain and not w.is_gated and {}
        or {base .. ':expiry', base .. ':broadcast',
            (has_gates or w.is_gated) and base .. ':gates' or nil}) do
    local score = tonumber(first_score(key) or nil)
    if score and key == base .. ':expiry' then
        score = score + 1 -- it is the last moment that is not too late
    end
    -- Due, and not fired by us: somebody else is to be woken.
    if score and (score > now or rests ~= '') then
        redis.call('ZADD', base .. ':wake', 'LT', num(score), 'w')
    end
    if score and (not due or score < due) then
        due = score
    end
end
-- Parts that are due and left: who has no room for more knows it.
local part_due = not is_plain and tonumber(first_score(cast) or nil)
if part_due and part_due > now then
    due = math.min(due or part_due, part_due)
elseif part_due and n_parts > 0 then
    redis.call('ZADD', base .. ':signal:' .. worker, '0', 's')
end
if due then
    reply[2] = num(due)
end
if more then
    reply[3] = '1'
end
return reply
