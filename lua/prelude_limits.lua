-- Limits, a gate in front of the queue. A task that
-- names limits stands in a line until each of them has room. Then it gets a slot
-- in all of them at once, and a place in the queue behind those that are there.
--
-- A line (:line:LIMITS) holds the tasks that name the same limits, so that a
-- million tasks of a customer are one line. If the first task of a line must wait, the
-- line draws a ticket and joins :turns of the full limit. :gates says which limits and
-- lines are to be looked at, and when: whatever frees a slot adds its limit, and so
-- does time.
--
-- No line starves (tests/model/limits.pml):
-- - A limit serves its lines by their tickets. A line keeps its ticket when it moves
--   to another limit, until its first task passes.
-- - A line that finds a limit full again, after it has waited for another one, joins
--   :claims of its limits. Each then keeps ONE slot free from later tickets.
-- - A limit with running=1 goes by start times instead. A line that waits there has
--   neither ticket nor claim, or the two orders could wait for each other.

do -- Lua has room for 200 names: others end with this file

local GATES_STEP = 20  -- looks at lines in a call: each takes about 20 us
local LINES_STEP = 50  -- lines that one look at a changed limit puts into :gates
local NAMES_STEP = 40  -- limits that the tasks of a call name: each takes up to 80 us
local STARTS_STEP = 1000 -- that are forgotten at once
local LISTED = 1       -- in w.touched: this call puts the line into :lines

-- The names in 'api/acme+gpu'; a line of retries has an ! behind them.
function limits.names(line)
    local names = {}
    for name in string.gmatch(line, '[^+!]+') do
        names[#names + 1] = name
    end
    return names
end

-- For verbs that choose their tasks: sets w.is_spent when the call has had enough.
function limits.charge(w, r)
    w.n_limits = (w.n_limits or 0) + #limits.names(r.limits)
    w.is_spent = w.n_limits >= NAMES_STEP
end

-- NAME or NAME/KEY
function limits.is_name(name)
    return #name <= 128 and (find(name, '^[%w_.-]+$')
                             or find(name, '^[%w_.-]+/[%w_.:@-]+$'))
end

-- What :limits has of a limit.
function limits.read_values(text)
    local values = {}
    for key, value in string.gmatch(text or '', '(%l+)=(%d+)') do
        values[key] = tonumber(value)
    end
    return values
end

function limits.write_values(values)
    local set = {}
    for _, key in ipairs({'running', 'rate', 'per', 'burst', 'waiting'}) do
        set[#set + 1] = values[key] and key .. '=' .. num(values[key])
    end
    return table.concat(set, ' ')
end

-- Values of a limit; those of NAME/KEY come before those of NAME. 0: no limit.
function limits.of(w, name)
    w.limits = w.limits or {}
    local l = w.limits[name]
    if not l then
        l = {}
        for _, text in ipairs(redis.call('HMGET', w.base .. ':limits',
                                         match(name, '^[^/]+'), name)) do
            for key, value in pairs(limits.read_values(text)) do
                l[key] = value > 0 and value or nil
            end
        end
        w.limits[name] = l
    end
    return l
end

-- Somebody is to look: at "=LINE", "+LIMIT", or "*LINE", all lines behind that one.
function limits.touch(w, entry)
    w.touched = w.touched or {}
    w.touched[entry] = true
end

-- What is to be looked at is noted before anything changes: if an error cuts the
-- script off, the next one goes on.
function limits.mark_gates(w, now)
    local base = w.base
    demand(base .. ':gates', 'zset')
    demand(base .. ':lines', 'zset')
    demand(base .. ':wake', 'zset')
    local entries, at = {}, num(now)
    for entry in pairs(w.touched) do
        entries[#entries + 1], entries[#entries + 2] = at, entry
    end
    for i = 1, #entries, 1000 do
        redis.call('ZADD', base .. ':gates', 'LT',
                   unpack(entries, i, math.min(i + 999, #entries)))
    end
    w.touched, w.is_gated = nil, true
end

local function line_of(r)
    return r.keeps and r.limits .. '!' or r.limits
end

-- The task leaves its slots, or its line.
function limits.free_slots(w, id, r)
    local names = limits.names(r.limits)
    if not r.slot then
        limits.touch(w, '=' .. line_of(r))
    end
    for _, name in ipairs(names) do
        put(w, 'ZREM', w.base .. ':slots:' .. name, id)
        if #names > 1 then
            put(w, 'ZREM', w.base .. ':naming:' .. name, id)
        end
        limits.touch(w, '+' .. name)
    end
    r.slot, r.keeps = nil, nil
end

-- The task is about to be QUEUED, due at `due`. Each run passes the gate anew. With
-- running=1 it keeps its slot meanwhile, so that no other one comes before it. A task
-- of a function that nobody knows stands aside, and lines up when somebody does.
-- So does one that a breaker holds, but it keeps its slots as a retry does.
function limits.line_up(w, id, r, due)
    if r.disabled or r.wait or r.parked == '1' then
        limits.free_slots(w, id, r)
        return
    elseif r.slot and r.status ~= 'RUNNING' and not r.parked then
        return -- it has not begun
    end
    local names = limits.names(r.limits)
    if r.slot then
        r.slot = nil
        for _, name in ipairs(names) do
            if limits.of(w, name).running == 1 then
                r.keeps = '1'
            else
                put(w, 'ZREM', w.base .. ':slots:' .. name, id)
                limits.touch(w, '+' .. name)
            end
        end
    end
    if r.parked then
        return
    end
    for i = 1, #names > 1 and not r.keeps and #names or 0 do
        put(w, 'ZADD', w.base .. ':naming:' .. names[i], num(due), id)
        limits.touch(w, '+' .. names[i])
    end
    local entry = '=' .. line_of(r)
    if not (w.touched and w.touched[entry] == LISTED) then -- many wait in the same line
        put(w, 'ZADD', w.base .. ':lines', '0', line_of(r))
        limits.touch(w, entry)
        w.touched[entry] = LISTED
    end
end

-- A run begins.
function limits.note_start(w, id, r, now)
    for _, name in ipairs(limits.names(r.limits)) do
        put(w, 'ZADD', w.base .. ':slots:' .. name, num(now), id)
        if limits.of(w, name).rate then
            put(w, 'ZADD', w.base .. ':starts:' .. name, num(now),
                r.fence .. ' ' .. id)
            limits.touch(w, '+' .. name)
        end
    end
end

-- Is there no room for one more start: at most n in ms? Tasks that have a slot and
-- have not begun count as if they began now. Returns false, or when there will be
-- room; 0: that depends on these.
local function rate_lack(w, name, id, now, n, ms)
    local slots, starts = w.base .. ':slots:' .. name, w.base .. ':starts:' .. name
    local from = '(' .. num(now - ms)
    local began = redis.call('ZCOUNT', starts, from, num(now))
    local over = began + redis.call('ZCOUNT', slots, '0', '0') + 1 - n
    if redis.call('ZSCORE', slots, id) == '0' then
        over = over - 1
    end
    if over <= 0 then
        return false
    elseif over > began then
        return 0
    end
    return tonumber(redis.call('ZRANGEBYSCORE', starts, from, '+inf', 'WITHSCORES',
                               'LIMIT', num(over - 1), '1')[2]) + ms
end

-- Does an earlier task that names the limit wait, in another line?
local function is_behind(w, name, id, due)
    for _, key in ipairs({':line:', ':naming:'}) do
        local first = redis.call('ZRANGE', w.base .. key .. name, '0', '0',
                                 'WITHSCORES')
        if first[1] and first[1] ~= id and tonumber(whole(first[2])) < due then
            return true
        end
    end
end

-- Has a line in that set an earlier ticket? nil is the latest.
local function has_earlier(key, ticket)
    local first = first_score(key)
    return first and (not ticket or tonumber(first) < ticket)
end

-- What the limit lacks for that task if `spare` slots must stay free: nil, running or
-- rate; and when there will be room, if time alone makes it.
local function room_lack(w, name, id, now, spare)
    local l = limits.of(w, name)
    local slots = w.base .. ':slots:' .. name
    if l.running and not redis.call('ZSCORE', slots, id) then
        if redis.call('ZCARD', slots) + spare >= l.running then
            return 'running'
        end
    end
    local at = l.rate and rate_lack(w, name, id, now, l.rate - spare, l.per)
    local burst_at = l.burst and l.rate and rate_lack(
        w, name, id, now, l.burst - spare, math.ceil(l.per * l.burst / l.rate))
    if at or burst_at then
        at = (at == 0 or burst_at == 0) and 0 or math.max(at or 0, burst_at or 0)
        return 'rate', at > 0 and at or nil
    end
end

-- As room_lack, or order: there is room, but another task comes first.
local function lack(w, name, head, now)
    local l, base = limits.of(w, name), w.base
    local what, at = room_lack(w, name, head.id, now, 0)
    if what or not (l.running or l.rate) then
        return what, at
    elseif l.running == 1 then
        what = is_behind(w, name, head.id, head.due)
            and not redis.call('ZSCORE', base .. ':slots:' .. name, head.id)
    elseif has_earlier(base .. ':turns:' .. name, head.ticket) then
        what = true
    elseif has_earlier(base .. ':claims:' .. name, head.ticket) then
        what, at = room_lack(w, name, head.id, now, 1)
    end
    return what and 'order', at
end

-- The first task of a line, and where the line waits: `at` is an index of `names`.
function limits.head_of(w, line, id, due)
    local head = {line = line, names = limits.names(line), id = id, due = due}
    for i, name in ipairs(head.names) do
        local score = redis.call('ZSCORE', w.base .. ':turns:' .. name, line)
        if score then
            head.at = i
            head.ticket = limits.of(w, name).running ~= 1 and math.floor(score) or nil
        end
    end
    return head
end

-- The index of a limit that holds the task back, and what lack() says; or nil. The
-- limit for which it waits is asked first.
function limits.obstacle(w, head, now)
    for k = head.at and 0 or 1, #head.names do
        local i = k == 0 and head.at or k
        if k ~= head.at then
            local what, at = lack(w, head.names[i], head, now)
            if what then
                return i, what, at
            end
        end
    end
end

local function look_again(w, entry, at)
    redis.call('ZADD', w.base .. ':gates', 'LT', num(at), entry)
end

-- The line gives up its turn and its claims.
local function step_out(w, head, now)
    for _, name in ipairs(head.names) do
        if head.at then
            redis.call('ZREM', w.base .. ':turns:' .. name, head.line)
        end
        if #head.names > 1
            and redis.call('ZREM', w.base .. ':claims:' .. name, head.line) == 1 then
            look_again(w, '+' .. name, now)
        end
    end
end

-- A ticket behind those of all lines that wait for these limits.
local function draw_ticket(w, names)
    local last = 0
    for _, name in ipairs(names) do
        if limits.of(w, name).running ~= 1 then
            for _, set in ipairs({':turns:', ':claims:'}) do
                last = math.max(last, redis.call('ZRANGE', w.base .. set .. name,
                                                 '-1', '-1', 'WITHSCORES')[2] or 0)
            end
        end
    end
    return math.floor(last) + 1
end

-- The line waits for its limit number i. score: of its first task.
local function stand(w, head, i, score, now)
    local base, line, name = w.base, head.line, head.names[i]
    if limits.of(w, name).running == 1 then
        step_out(w, head, now)
        if redis.call('ZSCORE', base .. ':slots:' .. name, head.id) then
            score = '0' -- a retry: all others wait for its slot
        end
    elseif not head.ticket then
        step_out(w, head, now)
        score = num(draw_ticket(w, head.names))
    elseif i == head.at then
        return
    else
        score = num(head.ticket)
        redis.call('ZREM', base .. ':turns:' .. head.names[head.at], line)
        -- Limits are asked in order, so a step back says that it was passed.
        for k = 1, i < head.at and #head.names or 0 do
            redis.call('ZADD', base .. ':claims:' .. head.names[k], score, line)
        end
    end
    redis.call('ZADD', base .. ':turns:' .. name, score, line)
end

-- A retry that must wait gives back the slots of limits that no longer say running=1:
-- a line with an earlier ticket may need them.
local function drop_kept(w, head, now)
    for _, name in ipairs(head.names) do
        if limits.of(w, name).running ~= 1
            and redis.call('ZREM', w.base .. ':slots:' .. name, head.id) == 1 then
            look_again(w, '+' .. name, now)
        end
    end
end

-- The first of a line goes into the queue.
local function pass(w, line, names, id, now)
    local base = w.base
    local key, text = base .. ':line:' .. line, redis.call('HGET', base .. ':state', id)
    local r = text and decode(text)
    if r and r.status == 'QUEUED' and place(base, r) == key then
        r.slot, r.keeps = num(now), nil
        for _, name in ipairs(names) do
            redis.call('ZADD', base .. ':slots:' .. name, '0', id)
        end
        local to, level = shelf(base, r)
        redis.call('ZADD', to, score_of(now, next_turn(to, r.slot, id)), id)
        if level then
            redis.call('ZADD', base .. ':levels', r.level or '0', level)
        end
        redis.call('HSET', base .. ':state', id, encode(r))
        wake(w, now, r.lost and SUSPECTS)
    end
    redis.call('ZREM', key, id)
    for i = 1, #names > 1 and #names or 0 do
        redis.call('ZREM', base .. ':naming:' .. names[i], id)
    end
end

-- Lets the first task of a line pass, or puts the line where it waits. Returns the
-- limit that has no room, or nil.
local function look_at_line(w, line, now)
    local first = redis.call('ZRANGE', w.base .. ':line:' .. line, '0', '1',
                             'WITHSCORES')
    local due = tonumber(whole(first[2]) or nil)
    local head = limits.head_of(w, line, first[1], due)
    if due and due <= now then
        local i, _, at = limits.obstacle(w, head, now)
        if i then
            stand(w, head, i, first[2], now)
            if sub(line, -1) == '!' then
                drop_kept(w, head, now)
            end
            if at then
                look_again(w, '+' .. head.names[i], at)
            end
            return head.names[i]
        end
        pass(w, line, head.names, head.id, now)
        due = first[3] and now
    end
    if due then
        redis.call('ZADD', w.base .. ':gates', num(due), '=' .. line)
    else
        redis.call('ZREM', w.base .. ':lines', line)
    end
    step_out(w, head, now)
end

-- Starts that count no more go, the last of them when its time is over.
local function forget_starts(w, name, now)
    local key, ms = w.base .. ':starts:' .. name, limits.of(w, name).per or 0
    local old = redis.call('ZCOUNT', key, '-inf', num(now - ms))
    if old > 0 then
        redis.call('ZREMRANGEBYRANK', key, '0', num(math.min(old, STARTS_STEP) - 1))
    end
    local last = redis.call('ZRANGE', key, '-1', '-1', 'WITHSCORES')[2]
    if last then -- of a clock that went back: they count for nothing
        local at = math.min(tonumber(last), now) + ms
        redis.call('ZADD', w.base .. ':gates', 'NX', num(math.max(at, now + 1)),
                   '+' .. name)
    end
end

-- Lines that wait for the limit take turns until it has no room. Returns how many
-- were looked at.
local function look_at_limit(w, name, now, room)
    local key = w.base .. ':turns:' .. name
    for n = 1, room do
        local line = redis.call('ZRANGE', key, '0', '0')[1]
        if not line or look_at_line(w, line, now) == name then
            forget_starts(w, name, now)
            return line and n or math.max(n - 1, 1)
        end
    end
    redis.call('ZADD', w.base .. ':gates', num(now), '+' .. name)
    return room
end

-- A limit has changed: all lines are looked at, some at a time.
local function look_at_lines(w, after, now)
    local key = w.base .. ':lines'
    local rank, is_there = rank_of(key, '0', after)
    rank = rank + (is_there and 1 or 0)
    local lines = redis.call('ZRANGE', key, num(rank), num(rank + LINES_STEP - 1))
    for _, line in ipairs(lines) do
        look_again(w, '=' .. line, now)
    end
    if #lines == LINES_STEP then
        redis.call('ZADD', w.base .. ':gates', num(now), '*' .. lines[#lines])
    end
end

-- Looks at what is due in :gates; a worker is woken for the rest. If very much is due,
-- half of the looks go to the latest entries: a million new keys hold up no other limit.
function limits.open_gates(w, now)
    local gates, room = w.base .. ':gates', GATES_STEP
    if w.touched then
        limits.mark_gates(w, now)
    end
    while room > 0 do
        local entry = redis.call('ZRANGE', gates, '0', '0', 'WITHSCORES')
        if not entry[1] then
            return
        elseif tonumber(entry[2]) > now then
            break
        elseif room <= GATES_STEP / 2 and redis.call('ZCOUNT', gates, '-inf', num(now)) > STEP then
            entry = redis.call('ZRANGE', gates, num(now), '-inf', 'BYSCORE', 'REV',
                               'LIMIT', '0', '1')
        end
        local kind, name = sub(entry[1], 1, 1), sub(entry[1], 2)
        redis.call('ZREM', gates, entry[1])
        if kind == '+' then
            room = room - look_at_limit(w, name, now, room)
        elseif kind == '*' then
            look_at_lines(w, name, now)
            room = room - 1
        else
            look_at_line(w, name, now)
            room = room - 1
        end
    end
    wake(w, math.max(now, tonumber(first_score(gates) or now)))
end

end
