-- The gate of limits: which tasks of the lines (features/limits.lua) pass, and when.
--
-- If the first task of a line must wait, the line draws a ticket and joins :turns of the
-- full limit. :gates says which limits and lines are to be looked at, and when: whatever
-- frees a slot adds its limit, and so does time.
--
-- No line starves (tests/model/limits.pml):
-- - A limit serves its lines by their tickets. A line keeps its ticket when it moves
--   to another limit, until its first task passes.
-- - A line that finds a limit full again, after it has waited for another one, joins
--   :claims of its limits. Each then keeps ONE slot free from later tickets.
-- - A limit with running=1 goes by its order instead. A line that waits there has
--   neither ticket nor claim, or the two orders could wait for each other. All limits
--   order their tasks alike, by score and id, so the first of all tasks can always pass.
local bounds = require 'base.bounds'
local keys = require 'base.keys'
local numbers = require 'base.numbers'
local num = require('base.numbers').num
local ranges = require 'base.ranges'
local records = require 'base.records'
local turns = require 'base.turns'
local writer = require 'base.writer'
local placement = require 'task.placement'
local limits = require 'features.limits'

local match, sub = string.match, string.sub

local gates = {}

local GATES_STEP = 20  -- looks at lines in a call: each takes about 20 us
local LINES_STEP = 50  -- lines that one look at a changed limit puts into :gates
local STARTS_STEP = 1000 -- that are forgotten at once
local HOLDERS_STEP = 5 -- tasks with a slot whose records one look reads
local UNSET_MAX = 100  -- members of :unset

-- Is there no room for one more start: at most n in ms? Tasks that have a slot and
-- have not begun count as if they began now. Returns false, or when there will be
-- room; 0: that depends on these.
local function rate_lack(w, name, id, now, n, ms)
    local slots, starts = w.base .. keys.SLOTS_OF .. name, w.base .. keys.STARTS_OF .. name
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

-- A task that comes before the head in the order of the limit, or nil. Those that keep
-- their place come first, and have no order among themselves.
local function task_ahead(w, name, head)
    for _, key in ipairs(head.keeps and {} or {keys.NAMING_OF, keys.LINE_OF}) do
        local first = redis.call('ZRANGE', w.base .. key .. name, '0', '0',
                                 'WITHSCORES')
        local id, score = first[1], tonumber(first[2] or nil)
        if id and id ~= head.id
            and (score < head.score or score == head.score and turns.IN_BYTES and id < head.id) then
            return id
        end
    end
end

-- Has a line in that set an earlier ticket? nil is the latest.
local function has_earlier(key, ticket)
    local first = ranges.first_score(key)
    return first and (not ticket or tonumber(first) < ticket)
end

-- What the limit lacks for that task if `spare` slots must stay free: nil, running or
-- rate; and when there will be room, if time alone makes it.
local function room_lack(w, name, id, now, spare)
    local l = limits.of(w, name)
    local slots = w.base .. keys.SLOTS_OF .. name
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

-- As room_lack, or order: there is room, but another task comes first. With running=1
-- that task is the third result.
local function lack(w, name, head, now)
    local l, base = limits.of(w, name), w.base
    local what, at = room_lack(w, name, head.id, now, 0)
    if what or not (l.running or l.rate) then
        return what, at
    elseif l.running == 1 then
        local ahead = task_ahead(w, name, head)
        return ahead and 'order', nil, ahead
    elseif has_earlier(base .. keys.TURNS_OF .. name, head.ticket) then
        what = true
    elseif has_earlier(base .. keys.CLAIMS_OF .. name, head.ticket) then
        what, at = room_lack(w, name, head.id, now, 1)
    end
    return what and 'order', at
end

-- The first task of a line, and where the line waits: `at` is an index of `names`.
function gates.head_of(w, line, id, its_score)
    local head = {line = line, names = limits.names(line), id = id,
                  score = tonumber(its_score or nil), keeps = sub(line, -1) == '!'}
    for i, name in ipairs(head.names) do
        local score = redis.call('ZSCORE', w.base .. keys.TURNS_OF .. name, line)
        if score then
            head.at = i
            head.ticket = limits.of(w, name).running ~= 1 and math.floor(score) or nil
        end
    end
    return head
end

-- The index of a limit that holds the task back, and what lack() says; or nil. The
-- limit for which it waits is asked first.
function gates.obstacle(w, head, now)
    for k = head.at and 0 or 1, #head.names do
        local i = k == 0 and head.at or k
        if k ~= head.at then
            local what, at, ahead = lack(w, head.names[i], head, now)
            if what then
                return i, what, at, ahead
            end
        end
    end
end

-- A task that has a slot of the limit: one that has not begun, or has run longest.
function gates.holder(w, name)
    return redis.call('ZRANGE', w.base .. keys.SLOTS_OF .. name, '0', '0')[1]
end

local function look_again(w, entry, at)
    redis.call('ZADD', w.base .. keys.GATES, 'LT', num(at), entry)
end

-- The line gives up its turn and its claims.
local function step_out(w, head, now)
    for _, name in ipairs(head.names) do
        if head.at then
            redis.call('ZREM', w.base .. keys.TURNS_OF .. name, head.line)
        end
        if #head.names > 1
            and redis.call('ZREM', w.base .. keys.CLAIMS_OF .. name, head.line) == 1 then
            look_again(w, '+' .. name, now)
        end
    end
end

-- A ticket behind those of all lines that wait for these limits.
local function draw_ticket(w, names)
    local last = 0
    for _, name in ipairs(names) do
        if limits.of(w, name).running ~= 1 then
            for _, set in ipairs({keys.TURNS_OF, keys.CLAIMS_OF}) do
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
        score = head.keeps and '0' or score
    elseif not head.ticket then
        step_out(w, head, now)
        score = num(draw_ticket(w, head.names))
    elseif i == head.at then
        return
    else
        score = num(head.ticket)
        redis.call('ZREM', base .. keys.TURNS_OF .. head.names[head.at], line)
        -- Limits are asked in order, so a step back says that it was passed.
        for k = 1, i < head.at and #head.names or 0 do
            redis.call('ZADD', base .. keys.CLAIMS_OF .. head.names[k], score, line)
        end
    end
    redis.call('ZADD', base .. keys.TURNS_OF .. name, score, line)
end

local function record_in(w, id)
    local text = redis.call('HGET', w.base .. keys.STATE, id)
    return text and records.decode(text)
end

-- The task gives back its slots, and keeps its place.
local function stand_aside(w, id, r, now)
    for _, name in ipairs(limits.names(r.limits)) do
        redis.call('ZADD', w.base .. keys.NAMING_OF .. name, '0', id)
        redis.call('ZREM', w.base .. keys.SLOTS_OF .. name, id)
        look_again(w, '+' .. name, now)
    end
end

-- No worker came for a parked task that has slots.
local function look_at_sought(w, id, now)
    local r = record_in(w, id)
    if r and r.status == 'QUEUED' and r.parked and r.slot then
        stand_aside(w, id, r, now)
        r.slot, r.sought_by, r.passed_under, r.turn_in_line, r.holds_slot = nil, nil, nil, nil, '1'
        redis.call('HSET', w.base .. keys.STATE, id, records.encode(r))
    end
end

-- In data of older versions, a task that keeps its place has slots instead. Two of them
-- could wait for each other, so they give them back when one has to wait.
local function free_kept_slots(w, head, now)
    for _, name in ipairs(head.names) do
        for _, id in ipairs(redis.call('ZRANGE', w.base .. keys.SLOTS_OF .. name, '0',
                                       num(HOLDERS_STEP - 1))) do
            local r = record_in(w, id)
            if r and r.holds_slot and not r.slot then
                stand_aside(w, id, r, now)
            end
        end
    end
end

-- The head waits for the task `id`, whose line must not wait behind it in :turns. Older
-- versions left the turn out of a score in :naming: the score in the line is the true one.
local function call_ahead(w, head, name, id, now)
    local base, r = w.base, record_in(w, id)
    local line = r and not r.holds_slot and limits.line_of(r)
    local score = line and redis.call('ZSCORE', base .. keys.LINE_OF .. line, id)
    if not score then
        return
    elseif line ~= name and redis.call('ZSCORE', base .. keys.NAMING_OF .. name, id) ~= score then
        redis.call('ZADD', base .. keys.NAMING_OF .. name, score, id)
        look_again(w, '=' .. head.line, now)
    elseif line ~= head.line and redis.call('ZSCORE', base .. keys.TURNS_OF .. name, line) then
        look_again(w, '=' .. line, now)
    end
end

-- Notes in :unset when a task last passed a limit for which its group has no settings.
local function note_unset(w, name, now)
    local l, key = limits.of(w, name), w.base .. keys.UNSET
    if not l.is_set and not l.is_noted then
        l.is_noted = true
        if redis.call('ZADD', key, num(now), match(name, '^[^/]+')) == 1 then
            redis.call('ZREMRANGEBYRANK', key, '0', num(-UNSET_MAX - 1))
        end
    end
end

-- The first of a line goes into the queue. A doomed task (postpone_task.lua) stays, and
-- holds up those behind it: then this returns until when.
local function pass(w, head, now)
    local base, line, names, id = w.base, head.line, head.names, head.id
    local key, r = base .. keys.LINE_OF .. line, record_in(w, id)
    if r and r.status == 'QUEUED' and placement.set_of(base, r) == key then
        if r.doomed_until and tonumber(r.doomed_until) > now then
            return tonumber(r.doomed_until)
        end
        local turn = turns.turn_of(head.score)
        r.passed_under = limits.settings_of(w, r.limits)
        r.turn_in_line = r.holds_slot and 'first' or turn > 0 and num(turn) or nil
        r.slot, r.holds_slot = num(now), nil
        for _, name in ipairs(names) do
            redis.call('ZADD', base .. keys.SLOTS_OF .. name, '0', id)
            note_unset(w, name, now)
        end
        local to, level = placement.queued_set(base, r)
        redis.call('ZADD', to, turns.score_of(now, turns.next_turn(to, r.slot, id)), id)
        if level then
            redis.call('ZADD', base .. keys.LEVELS, r.level or '0', level)
        end
        redis.call('HSET', base .. keys.STATE, id, records.encode(r))
        writer.wake(w, now, r.suspect_losses and placement.SUSPECTS)
    end
    redis.call('ZREM', key, id)
    for i = 1, line ~= names[1] and #names or 0 do
        redis.call('ZREM', base .. keys.NAMING_OF .. names[i], id)
    end
end

-- Lets the first task of a line pass, or puts the line where it waits. Returns the
-- limit that has no room, or nil; and the limit for which the line waited before.
local function look_at_line(w, line, now)
    local first = redis.call('ZRANGE', w.base .. keys.LINE_OF .. line, '0', '1',
                             'WITHSCORES')
    local due = tonumber(numbers.whole(first[2]) or nil)
    local head = gates.head_of(w, line, first[1], first[2])
    local before = head.names[head.at or 0]
    if due and due <= now then
        local i, _, at, ahead = gates.obstacle(w, head, now)
        if i then
            stand(w, head, i, first[2], now)
            if head.keeps then
                free_kept_slots(w, head, now)
            elseif ahead then
                call_ahead(w, head, head.names[i], ahead, now)
            end
            if at then
                look_again(w, '+' .. head.names[i], at)
            end
            return head.names[i], before
        end
        due = pass(w, head, now) or first[3] and now
    end
    if due then
        redis.call('ZADD', w.base .. keys.GATES, num(due), '=' .. line)
    else
        redis.call('ZREM', w.base .. keys.LINES, line)
    end
    step_out(w, head, now)
    return nil, before
end

-- Starts that count no more go, the last of them when its time is over.
local function forget_starts(w, name, now)
    local key, ms = w.base .. keys.STARTS_OF .. name, limits.of(w, name).per or 0
    local old = redis.call('ZCOUNT', key, '-inf', num(now - ms))
    if old > 0 then
        redis.call('ZREMRANGEBYRANK', key, '0', num(math.min(old, STARTS_STEP) - 1))
    end
    local last = redis.call('ZRANGE', key, '-1', '-1', 'WITHSCORES')[2]
    if last then -- of a clock that went back: they count for nothing
        local at = math.min(tonumber(last), now) + ms
        redis.call('ZADD', w.base .. keys.GATES, 'NX', num(math.max(at, now + 1)),
                   '+' .. name)
    end
end

-- Lines that wait for the limit take turns until it has no room. Returns how many
-- were looked at.
local function look_at_limit(w, name, now, room)
    local key = w.base .. keys.TURNS_OF .. name
    for n = 1, room do
        local line = redis.call('ZRANGE', key, '0', '0')[1]
        if not line or look_at_line(w, line, now) == name then
            forget_starts(w, name, now)
            return line and n or math.max(n - 1, 1)
        end
    end
    redis.call('ZADD', w.base .. keys.GATES, num(now), '+' .. name)
    return room
end

-- A limit has changed: all lines are looked at, some at a time.
local function look_at_lines(w, after, now)
    local key = w.base .. keys.LINES
    local rank, is_there = ranges.rank_of(key, '0', after)
    rank = rank + (is_there and 1 or 0)
    local lines = redis.call('ZRANGE', key, num(rank), num(rank + LINES_STEP - 1))
    for _, line in ipairs(lines) do
        look_again(w, '=' .. line, now)
    end
    if #lines == LINES_STEP then
        redis.call('ZADD', w.base .. keys.GATES, num(now), '*' .. lines[#lines])
    end
end

-- Looks at what is due in :gates; a worker is woken for the rest. If very much is due,
-- half of the looks go to the latest entries: a million new keys hold up no other limit.
function gates.open_gates(w, now)
    local gates_key, room = w.base .. keys.GATES, GATES_STEP
    if w.touched then
        limits.mark_gates(w, now)
    end
    while room > 0 do
        local entry = redis.call('ZRANGE', gates_key, '0', '0', 'WITHSCORES')
        if not entry[1] then
            return
        elseif tonumber(entry[2]) > now then
            break
        elseif room <= GATES_STEP / 2 and redis.call('ZCOUNT', gates_key, '-inf', num(now)) > bounds.STEP then
            entry = redis.call('ZRANGE', gates_key, num(now), '-inf', 'BYSCORE', 'REV',
                               'LIMIT', '0', '1')
        end
        local kind, name = sub(entry[1], 1, 1), sub(entry[1], 2)
        redis.call('ZREM', gates_key, entry[1])
        if kind == '+' then
            room = room - look_at_limit(w, name, now, room)
        elseif kind == '*' then
            look_at_lines(w, name, now)
            room = room - 1
        elseif kind == '-' then
            look_at_sought(w, name, now)
            room = room - 1
        else
            local full, before = look_at_line(w, name, now)
            if before and before ~= full then -- other lines may have waited behind it
                look_again(w, '+' .. before, now)
            end
            room = room - 1
        end
    end
    writer.wake(w, math.max(now, tonumber(ranges.first_score(gates_key) or now)))
end

return gates
