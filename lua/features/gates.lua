-- Moves tasks into the queue when their limits have room. Until then, tasks that name the same
-- limits wait together in a *line*. Read features/limits.lua first. Begin here with
-- open_gates(), at the end of the file.
--
-- Nothing polls the lines. The set :gates lists what has to be looked at, and when (see
-- limits.touch). A call that frees a slot adds the limit to it, and a task that is due later
-- adds its line, with the time when the task is due.
--
-- If the first task of a line cannot pass, the line waits at the one limit that stops it. The
-- three rules below ensure that no line waits for ever. tests/model/limits.pml checks them.
--
-- 1. A line that has to wait gets an *arrival*: a number that is higher than that of every line
--    that already waits at its limits. A limit serves the line with the lowest arrival first. The
--    line keeps its arrival until its first task passes, even if it moves on to another limit.
-- 2. A line with two busy limits might never find both free at once. It would wait at the first,
--    then at the second, and then at the first again. So when a line has to go back to an earlier
--    limit, it makes a *claim* on all of its limits. A limit with a claim keeps one slot free,
--    which no line with a later arrival may take.
-- 3. A limit with running=1 serves tasks by their due times, and not by arrival. A line that
--    waits there has neither an arrival nor a claim. Otherwise one line could be first by
--    arrival and another first by due time, and each would wait for the other. Two limits with
--    running=1 cannot block each other: both order tasks by score and then by id, so the
--    earliest task is first at both.
--
-- Keys, all of them sorted sets:
--   :turns:LIMIT   (keys.ARRIVALS_OF) the lines that wait at the limit, by arrival. With
--                  running=1, the score is that of the line's first task, or 0 if that task keeps
--                  its place
--   :claims:LIMIT  the lines that have a claim on the limit, by arrival
--   :unset         the limits that nobody has set, by the last time when a task passed them
--
-- This module writes to Redis at once, not through the writer, because each *look* (one test of
-- a line or an entry of :gates) has to see what the previous look has done. A variable called
-- `head` describes a line and its first task, as obstacles.head_of returns it.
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
local obstacles = require 'features.obstacles'

local match, sub = string.match, string.sub

local GATES_STEP = 20    -- how many looks a call takes; each costs about 20 us
local LINES_STEP = 50    -- how many lines one look at an entry *LINE adds to :gates
local STARTS_STEP = 1000 -- how many outdated entries of :starts:LIMIT one look deletes
local HOLDERS_STEP = 5   -- how many tasks of each limit free_old_slots reads
local UNSET_MAX = 100    -- how many limits :unset lists

-- A *follower* is a task that passes in the same look as the first task of its line. A look takes
-- at most FOLLOWERS_MAX of them, and a call at most FOLLOWERS_STEP.
local FOLLOWERS_MAX, FOLLOWERS_STEP = 7, 40

local NONE = {}

local gates = {}

-- Adds an entry to :gates for the time `at`, unless it is there with an earlier time.
local function look_again(w, entry, at)
    redis.call('ZADD', w.base .. keys.GATES, 'LT', num(at), entry)
end

-- Returns the record of a task, or false if it has none.
local function stored_record(w, id)
    local text = redis.call('HGET', w.base .. keys.STATE, id)
    return text and records.decode(text)
end

-- ---- Where a line waits -----------------------------------------------------------

-- Ends the line's wait: removes its arrival and its claims from all of its limits. A limit that
-- loses a claim may have a slot for other lines, so it is looked at again.
local function stop_waiting(w, head, now)
    for _, name in ipairs(head.names) do
        if head.waits_at then
            redis.call('ZREM', w.base .. keys.ARRIVALS_OF .. name, head.line)
        end
        if #head.names > 1
            and redis.call('ZREM', w.base .. keys.CLAIMS_OF .. name, head.line) == 1 then
            look_again(w, '+' .. name, now)
        end
    end
end

-- Returns a new arrival, which is higher than that of every line that waits at these limits or
-- has a claim on them.
local function next_arrival(w, names)
    local last = 0
    for _, name in ipairs(names) do
        if limits.of(w, name).running ~= 1 then
            for _, set in ipairs({keys.ARRIVALS_OF, keys.CLAIMS_OF}) do
                last = math.max(last, redis.call('ZRANGE', w.base .. set .. name,
                                                 '-1', '-1', 'WITHSCORES')[2] or 0)
            end
        end
    end
    return math.floor(last) + 1
end

-- Makes the line wait at the limit head.names[i], by the three rules at the top.
-- `task_score` is the score of the line's first task, as text.
local function wait_at(w, head, i, task_score, now)
    local base, line, name = w.base, head.line, head.names[i]
    local score
    if limits.of(w, name).running == 1 then
        stop_waiting(w, head, now)
        score = head.keeps_place and '0' or task_score
    elseif not head.arrival then
        stop_waiting(w, head, now)
        score = num(next_arrival(w, head.names))
    elseif i == head.waits_at then
        return
    else
        score = num(head.arrival)
        redis.call('ZREM', base .. keys.ARRIVALS_OF .. head.names[head.waits_at], line)
        if i < head.waits_at then
            -- The limits are tested in the order of head.names. So the line is going back to a
            -- limit that had room for it before, and it makes its claims (rule 2).
            for k = 1, #head.names do
                redis.call('ZADD', base .. keys.CLAIMS_OF .. head.names[k], score, line)
            end
        end
    end
    redis.call('ZADD', base .. keys.ARRIVALS_OF .. name, score, line)
end

-- Called when the limit `name` has running=1, and the first task of head.line has to wait because
-- the task `id` comes first. That task may be in another line. A limit tests its lines only until
-- one has to wait, so the other line might never be tested. This function therefore adds the
-- other line to :gates.
--
-- The function also mends data of older versions. There, the score of `id` in :naming may lack
-- its turn (base/turns.lua), so that the task only seems to come first. The function then copies
-- the right score from the task's line, and has head.line tested again.
local function wake_line_ahead(w, head, name, id, now)
    local base, r = w.base, stored_record(w, id)
    local line = r and not r.keeps_place and limits.line_of(r)
    local score = line and redis.call('ZSCORE', base .. keys.LINE_OF .. line, id)
    if not score then
        return
    elseif line ~= name and redis.call('ZSCORE', base .. keys.NAMING_OF .. name, id) ~= score then
        redis.call('ZADD', base .. keys.NAMING_OF .. name, score, id)
        look_again(w, '=' .. head.line, now)
    elseif line ~= head.line and redis.call('ZSCORE', base .. keys.ARRIVALS_OF .. name, line) then
        look_again(w, '=' .. line, now)
    end
end

-- ---- Giving and taking slots ------------------------------------------------------

-- Takes the task's slots away, and gives it `score` in the order of each of its limits.
local function trade_slots_for_place(w, id, r, score, now)
    for _, name in ipairs(limits.names(r.limits)) do
        redis.call('ZADD', w.base .. keys.NAMING_OF .. name, score, id)
        redis.call('ZREM', w.base .. keys.SLOTS_OF .. name, id)
        look_again(w, '+' .. name, now)
    end
end

-- In data of older versions, a task that keeps its place may still have slots. Two such tasks
-- could each wait for a slot that the other has. So whenever a task that keeps its place has to
-- wait, this function looks at the holders of the slots of its limits. It takes the slots away
-- from each holder that only keeps its place.
local function free_old_slots(w, head, now)
    for _, name in ipairs(head.names) do
        for _, id in ipairs(redis.call('ZRANGE', w.base .. keys.SLOTS_OF .. name, '0',
                                       num(HOLDERS_STEP - 1))) do
            local r = stored_record(w, id)
            if r and r.keeps_place and not r.slot then
                trade_slots_for_place(w, id, r, '0', now)
            end
        end
    end
end

-- Adds the limit to :unset if the group has no values for it. Users see that list, because
-- such a limit restricts nothing, and is probably misspelt or set in another group.
local function note_if_unset(w, name, now)
    if limits.of(w, name).is_set then
        return
    end
    local key = w.base .. keys.UNSET
    w.unset_limits = w.unset_limits or {}
    if not w.unset_limits[name] then
        w.unset_limits[name] = true
        if redis.call('ZADD', key, num(now), match(name, '^[^/]+')) == 1 then
            redis.call('ZREMRANGEBYRANK', key, '0', num(-UNSET_MAX - 1))
        end
    end
end

-- A line is *alone* if it has one limit, with running above 1 and no rate, and no other line wants
-- that limit. Most lines are. Returns how many slots are free for such a line. Returns a false
-- value if the line is not alone, or if no slot is free.
local function free_if_alone(w, head)
    local base, name = w.base, head.line
    local limit = head.names[1] == name and limits.of(w, name)
    if limit and not limit.rate and (limit.running or 0) > 1 then
        head.n_slots = redis.call('ZCARD', base .. keys.SLOTS_OF .. name)
        local n_free = limit.running - head.n_slots
        return n_free > 0 and redis.call('EXISTS', base .. keys.NAMING_OF .. name,
                                         base .. keys.CLAIMS_OF .. name) == 0 and n_free
    end
end

-- Call this when nothing stops the first task of a line. Returns the tasks that pass in this
-- look, as a flat list of id and score, and the score of the task after them, if there is one.
-- `first_two` is such a list of the line's first two tasks, and `n_free` comes from
-- free_if_alone().
--
-- Usually only the first task passes, so that lines take turns at their limits. But if the line
-- is alone, the following due tasks pass too, as long as slots are free. Each of them would
-- otherwise need a look of its own.
local function tasks_to_pass(w, head, first_two, n_free, now)
    local most = math.min(n_free or 1, FOLLOWERS_MAX + 1, w.followers_left + 1)
    local found = most > 1 and first_two[3] and redis.call(
        'ZRANGE', w.base .. keys.LINE_OF .. head.line, '0', num(most), 'WITHSCORES') or first_two
    local n = 1
    while n < most and found[2 * n + 2] and found[2 * n + 2] + 0 < now + 1 do
        n = n + 1
    end
    w.followers_left = w.followers_left - (n - 1)
    return {unpack(found, 1, 2 * n)}, found[2 * n + 2]
end

-- Returns the score that puts a task at the end of the queue `key`, behind the tasks that have
-- entered that queue in this ms. w.queue_ends has, for each queue, the last task that
-- open_gates() has put there.
local function score_at_end(w, key, id, now)
    local last = w.queue_ends[key]
    local turn = last and turns.turn_after(last.turn, last.id, id)
        or turns.next_turn(key, num(now), id)
    if not last or last.turn ~= turn then
        last = {turn = turn, id = id, score = turns.score_of(now, turn)}
        w.queue_ends[key] = last
    end
    last.id = id
    return last.score
end

-- Gives tasks their slots in their records, and puts each task at the end of its queue. `states`
-- is a flat list of id and record. This function replaces each record there by its new text.
local function enter_queues(w, states, now)
    local settings, at, entries = limits.settings_of(w, states[2].limits), num(now), {}
    local last_queue
    for k = 2, #states, 2 do
        local id, r = states[k - 1], states[k]
        r.passed_under, r.slot = settings, at
        if r.keeps_place then
            r.keeps_place = nil
        end
        local queue, level = placement.queued_set(w.base, r)
        if queue ~= last_queue then
            if last_queue then
                redis.call('ZADD', last_queue, unpack(entries))
                entries = {}
            end
            last_queue = queue
            if level then
                redis.call('ZADD', w.base .. keys.LEVELS, r.priority or '0', level)
            end
            writer.wake(w, now, r.suspect_losses and placement.SUSPECTS)
        end
        local n = #entries
        entries[n + 1], entries[n + 2] = score_at_end(w, queue, id, now), id
        states[k] = records.encode(r)
    end
    redis.call('ZADD', last_queue, unpack(entries))
end

-- Lets the first tasks of a line pass: gives them their slots, and moves them to the end of their
-- queue. `found` comes from tasks_to_pass(). If a task's record says that the task does not belong
-- in this line, it is only removed from the line.
--
-- A client that is about to stop many tasks first sets r.doomed_until on them
-- (verbs/change/postpone_task.lua). Such a task does not pass, and blocks its line.
--
-- Returns how many tasks have passed, and r.doomed_until if a task blocks the line.
local function let_pass(w, head, found, now)
    local base, names = w.base, head.names
    local key, ids, slots, states = base .. keys.LINE_OF .. head.line, {}, {}, {}
    for i = 1, #found / 2 do
        ids[i] = found[2 * i - 1]
    end
    local n_gone, n, blocked_until = 0, 0, nil
    for i, text in ipairs(redis.call('HMGET', base .. keys.STATE, unpack(ids))) do
        local r = text and records.decode(text)
        if r and r.status == 'QUEUED' and placement.set_of(base, r) == key then
            if r.doomed_until and tonumber(r.doomed_until) > now then
                blocked_until = tonumber(r.doomed_until)
                break
            end
            local turn = turns.turn_of(found[2 * i])
            r.turn_in_line = r.keeps_place and 'first' or turn > 0 and num(turn) or nil
            slots[n + 1], slots[n + 2] = '0', ids[i]
            states[n + 1], states[n + 2] = ids[i], r
            n = n + 2
        end
        n_gone = i
    end
    if n > 0 then
        for _, name in ipairs(names) do
            redis.call('ZADD', base .. keys.SLOTS_OF .. name, unpack(slots))
            note_if_unset(w, name, now)
        end
        enter_queues(w, states, now)
        redis.call('HSET', base .. keys.STATE, unpack(states))
    end
    if n_gone > 0 then
        redis.call('ZREM', key, unpack(ids, 1, n_gone))
        -- A task is in :naming of each limit, unless it names only one limit and does not keep
        -- its place. In that case its line has the name of that limit.
        for _, name in ipairs(head.line ~= names[1] and names or NONE) do
            redis.call('ZREM', base .. keys.NAMING_OF .. name, unpack(ids, 1, n_gone))
        end
    end
    return n / 2, blocked_until
end

-- Deletes the recorded starts of runs that are too old to count for the limit's rate. If some
-- starts remain, this adds the limit to :gates for the time when the newest of them is too old.
-- So the key :starts:LIMIT is deleted in the end, even if no further task comes.
local function forget_starts(w, name, now)
    local key = w.base .. keys.STARTS_OF .. name
    if redis.call('EXISTS', key) == 0 then
        return
    end
    local ms = limits.of(w, name).per or 0
    local n_old = redis.call('ZCOUNT', key, '-inf', num(now - ms))
    if n_old > 0 then
        redis.call('ZREMRANGEBYRANK', key, '0', num(math.min(n_old, STARTS_STEP) - 1))
    end
    local last = redis.call('ZRANGE', key, '-1', '-1', 'WITHSCORES')[2]
    if last then
        local at = math.min(tonumber(last), now) + ms -- The clock may have been set back.
        redis.call('ZADD', w.base .. keys.GATES, 'NX', num(math.max(at, now + 1)), '+' .. name)
    end
end

-- ---- The four kinds of entries in :gates ------------------------------------------

-- Handles the entry =LINE: lets the line's first task pass if it is due and nothing stops it. If
-- a limit stops the task, the line waits at that limit. Returns the name of that limit, and the
-- name of the limit at which the line waited before. Either may be nil.
local function look_at_line(w, line, now)
    local first_two = redis.call('ZRANGE', w.base .. keys.LINE_OF .. line, '0', '1', 'WITHSCORES')
    local id, score = first_two[1], first_two[2]
    local next_look = tonumber(numbers.whole(score) or nil) -- when the first task is due
    local head = obstacles.head_of(w, line, id, score)
    local waited_at = head.names[head.waits_at or 0]
    if next_look and next_look <= now then
        local n_free, i, _, room_at, ahead = free_if_alone(w, head)
        if not n_free then
            i, _, room_at, ahead = obstacles.find(w, head, now)
        end
        if i then
            wait_at(w, head, i, score, now)
            if head.keeps_place then
                free_old_slots(w, head, now)
            elseif ahead then
                wake_line_ahead(w, head, head.names[i], ahead, now)
            end
            if room_at then
                look_again(w, '+' .. head.names[i], room_at)
            end
            return head.names[i], waited_at
        end
        local found, next_score = tasks_to_pass(w, head, first_two, n_free, now)
        local n_passed, blocked_until = let_pass(w, head, found, now)
        next_look = blocked_until or next_score and math.max(now, math.floor(next_score))
        if n_passed == n_free and next_look == now then
            -- The line has filled its limit, so its next task has to wait. No other line wants
            -- that limit, so this one may keep its arrival.
            wait_at(w, head, 1, next_score, now)
            return line, waited_at
        end
    end
    if next_look then
        redis.call('ZADD', w.base .. keys.GATES, num(next_look), '=' .. line)
    else -- The line is empty.
        redis.call('ZREM', w.base .. keys.LINES, line)
    end
    stop_waiting(w, head, now)
    return nil, waited_at
end

-- Handles the entry +LIMIT: looks at the lines that wait at the limit, one after the other, until
-- the limit stops a line or no line is left. Takes at most `budget` looks, and returns how many
-- it has taken.
local function look_at_limit(w, name, now, budget)
    local key = w.base .. keys.ARRIVALS_OF .. name
    for n = 1, budget do
        local line = redis.call('ZRANGE', key, '0', '0')[1]
        if not line or look_at_line(w, line, now) == name then
            forget_starts(w, name, now)
            return line and n or math.max(n - 1, 1)
        end
    end
    redis.call('ZADD', w.base .. keys.GATES, num(now), '+' .. name)
    return budget
end

-- Handles the entry *LINE: adds to :gates the next LINES_STEP lines whose names come after
-- `after`, and a new *LINE entry for the remaining lines. A change of a limit starts this walk
-- through all lines, because the change may concern any line.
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

-- Handles the entry -ID. A parked task has kept its slots for a worker (see limits.park), and the
-- time for that is over. If the task is still parked, it gives back its slots.
local function look_at_parked(w, id, now)
    local r = stored_record(w, id)
    if r and r.status == 'QUEUED' and r.parked and r.slot then
        r.keeps_place = limits.keeps_place(w, r) and '1' or nil
        local score = r.keeps_place and '0' or turns.score_of(r.next, limits.turn_in_line(r))
        trade_slots_for_place(w, id, r, score, now)
        r.slot, r.sought_by, r.passed_under, r.turn_in_line = nil, nil, nil, nil
        redis.call('HSET', w.base .. keys.STATE, id, records.encode(r))
    end
end

-- Handles the due entries of :gates, oldest first, with at most GATES_STEP looks. If entries
-- remain, this wakes a worker when the first of them is due, and that worker's call of assign
-- continues the work.
--
-- If very many entries are due, half of the looks go to the newest ones. Otherwise a million
-- new lines would delay the tasks of every other limit.
function gates.open_gates(w, now)
    local key, budget = w.base .. keys.GATES, GATES_STEP
    w.followers_left, w.queue_ends = FOLLOWERS_STEP, {}
    if w.gate_entries then
        limits.save_gate_entries(w, now)
    end
    local is_crowded -- whether very many entries are due; nil until half of the looks are used
    while budget > 0 do
        if is_crowded == nil and budget <= GATES_STEP / 2 then
            is_crowded = redis.call('ZCOUNT', key, '-inf', num(now)) > bounds.STEP
        end
        local entry = is_crowded
            and redis.call('ZRANGE', key, num(now), '-inf', 'BYSCORE', 'REV', 'LIMIT', '0', '1')
            or redis.call('ZRANGEBYSCORE', key, '-inf', num(now), 'LIMIT', '0', '1')
        if not entry[1] then
            break
        end
        local kind, name = sub(entry[1], 1, 1), sub(entry[1], 2)
        redis.call('ZREM', key, entry[1])
        if kind == '+' then
            budget = budget - look_at_limit(w, name, now, budget)
        elseif kind == '*' then
            look_at_lines(w, name, now)
            budget = budget - 1
        elseif kind == '-' then
            look_at_parked(w, name, now)
            budget = budget - 1
        else
            local waits_at, waited_at = look_at_line(w, name, now)
            if waited_at and waited_at ~= waits_at then
                -- This line has stopped waiting at that limit, so the next line there may be able
                -- to pass.
                look_again(w, '+' .. waited_at, now)
            end
            budget = budget - 1
        end
    end
    local first = ranges.first_score(key)
    if first or budget <= 0 then
        writer.wake(w, math.max(now, tonumber(first or now)))
    end
end

return gates
