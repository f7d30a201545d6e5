-- Moves tasks into the queue when their limits have room. Until then, tasks that name the same
-- limits wait together in a *line*. Read features/limits.lua first. Begin here with
-- open_gates(), at the end of the file.
--
-- Nothing polls the lines. The set :gates lists what has to be looked at, and when (see
-- limits.touch). For example, a task that is due later adds its line, with the time when the task
-- is due. A call that frees a slot looks at the limit itself, as far as its budget goes.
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
local num = require('base.numbers').num
local ranges = require 'base.ranges'
local reads = require 'base.reads'
local records = require 'base.records'
local turns = require 'base.turns'
local writer = require 'base.writer'
local placement = require 'task.placement'
local simple = require 'task.simple'
local limits = require 'features.limits'
local obstacles = require 'features.obstacles'

local byte, find, match, sub = string.byte, string.find, string.match, string.sub

local GATES_STEP = 40    -- the budget of a call for its looks; each unit costs about 15 us
local LOOK_COST = 2      -- of a look; one at a line that is alone costs 1
local LINES_STEP = 50    -- how many lines one look at an entry *LINE adds to :gates
local STARTS_STEP = 1000 -- how many outdated entries of :starts:LIMIT one look deletes
local HOLDERS_STEP = 5   -- how many tasks of each limit free_old_slots reads
local UNSET_MAX = 100    -- how many limits :unset lists

-- A *follower* is a task that passes in the same look as the first task of its line. A look takes
-- at most FOLLOWERS_MAX of them, and a call at most FOLLOWERS_STEP.
local FOLLOWERS_MAX, FOLLOWERS_STEP = 7, 40

local LIMIT, ALL_LINES, PARKED = byte('+*-', 1, 3) -- the first bytes of entries in :gates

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
    elseif limits.of(w, name).paused then
        -- A pause may last for days, so the line must keep no slot of another limit free.
        stop_waiting(w, head, now)
        score = num(head.arrival)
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

-- Takes the record of a task in `line`, as text, and the task's score there. Returns the text of
-- the record with which the task has its slots, and the decoded record, or only its rules if the
-- task is simple. The fourth result is its score in the queue, unless it joins the end. Returns nil
-- if the record says that the task does not belong in this line.
--
-- A client that is about to stop many tasks first sets r.doomed_until on them
-- (verbs/change/postpone_task.lua). Such a task does not pass, and blocks its line. The results
-- are then nil, nil and that time.
local function with_slots(w, line, text, score, now)
    local turn = find(score, '.', 1, true) and turns.turn_of(score) or 0
    local ending = limits.pair_of(line)
    local rules = text and sub(text, -#ending) == ending
        and simple.read_queued(sub(text, 1, -#ending - 1))
    local due = math.floor(score)
    if rules then
        local at = limits.score_in_queue(w, line, due, nil, now)
        return text .. limits.pairs_of_slots(w, line, turn, at), rules, nil,
            at < now and turns.score_of(at, turn)
    end
    local r = text and records.decode(text)
    if not r or limits.line_of(r) ~= line then
        return nil
    elseif r.doomed_until and tonumber(r.doomed_until) > now then
        return nil, nil, tonumber(r.doomed_until)
    end
    r.turn_in_line = r.keeps_place and 'first' or turn > 0 and num(turn) or nil
    local at = limits.score_in_queue(w, line, due, r.former_slot, now)
    r.passed_under, r.slot = limits.settings_of(w, r.limits), num(at)
    r.keeps_place, r.former_slot = nil, nil
    return records.encode(r), r, nil, at < now and turns.score_of(at, turn)
end

-- Returns the queue that the task with the record `r` enters, and makes it known to workers.
local function queue_for(w, r, now)
    if r == w.last_rules then
        return w.last_queue
    end
    local queue, level = placement.queued_set(w.base, r)
    w.last_rules, w.last_queue = r, queue
    if not w.queue_ends[queue] then
        if level then
            redis.call('ZADD', w.base .. keys.LEVELS, r.priority or '0', level)
        end
        writer.wake(w, now, r.suspect_losses and placement.SUSPECTS)
    end
    return queue
end

-- Lets the first tasks of a line pass: gives them their slots, and moves them into their
-- queue. `found` is a flat list of the ids and scores of the line's first tasks, and `ids` lists
-- those that are to pass. A task that does not belong in this line is only removed from it. Returns
-- how many tasks have passed, and r.doomed_until if a task blocks the line.
local function let_pass(w, line, found, ids, now)
    local base, names, states_key = w.base, limits.names(line), w.base .. keys.STATE
    local texts = redis.call('HMGET', states_key, unpack(ids))
    -- These lists begin with room for one task, so that they seldom have to grow.
    local slots, states, entries = {nil, nil}, {nil, nil}, {nil, nil}
    local n_gone, n, n_entered, queue, blocked_until = 0, 0, 0, nil, nil
    for i = 1, #ids do
        local id, text, r, score = ids[i]
        text, r, blocked_until, score = with_slots(w, line, texts[i], found[2 * i], now)
        if blocked_until then
            break
        elseif text then
            local its_queue = queue_for(w, r, now)
            if n > 0 and its_queue ~= queue then
                redis.call('ZADD', queue, unpack(entries, n_entered + 1, n))
                n_entered = n
            end
            queue = its_queue
            slots[n + 1], slots[n + 2], states[n + 1], states[n + 2] = '0', id, id, text
            entries[n + 1], entries[n + 2], n = score or score_at_end(w, queue, id, now), id, n + 2
        end
        n_gone = i
    end
    if n > 0 then
        for k = 1, #names do
            redis.call('ZADD', base .. keys.SLOTS_OF .. names[k], unpack(slots, 1, n))
            note_if_unset(w, names[k], now)
        end
        redis.call('ZADD', queue, unpack(entries, n_entered + 1, n))
        redis.call('HSET', states_key, unpack(states, 1, n))
    end
    if n_gone > 0 then
        redis.call('ZREM', base .. keys.LINE_OF .. line, unpack(ids, 1, n_gone))
        -- A task is in :naming of each limit, unless it names only one limit and does not keep
        -- its place. In that case its line has the name of that limit.
        for k = 1, line ~= names[1] and #names or 0 do
            redis.call('ZREM', base .. keys.NAMING_OF .. names[k], unpack(ids, 1, n_gone))
        end
    end
    return n / 2, blocked_until
end

-- Deletes the recorded starts of runs that are too old to count for the limit's rate. If some
-- starts remain, this adds the limit to :gates for the time when the newest of them is too old.
-- So the key :starts:LIMIT is deleted in the end, even if no further task comes.
function gates.forget_starts(w, name, now)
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

-- Plans the next look at a line that does not wait for a limit. `score` is that of its first task,
-- or nil if the line is empty.
local function plan_look(w, line, score, now)
    if score then
        redis.call('ZADD', w.base .. keys.GATES, num(math.max(now, math.floor(score))), '=' .. line)
    else
        redis.call('ZREM', w.base .. keys.LINES, line)
    end
end

-- A line is *alone* if it has one limit, which has `running` and no rate, and no other line wants
-- that limit. Most lines are. Returns how many slots are free for such a line, or nil if the line
-- is not alone.
local function free_if_alone(w, line)
    local base = w.base
    local limit = limits.names(line)[1] == line and limits.of(w, line)
    if limit and limit.running and not limit.rate and not limit.paused
        and redis.call('EXISTS', base .. keys.NAMING_OF .. line, base .. keys.CLAIMS_OF .. line,
                       base .. keys.STARTS_OF .. line) == 0 then
        return limit.running - redis.call('ZCARD', base .. keys.SLOTS_OF .. line), limit
    end
end

-- Looks at a line that is alone, and whose first task is due. The line takes turns with no other,
-- so its due tasks pass as long as slots are free. `found` has the ids and scores of its first two
-- tasks. If a due task is left without a slot, this returns its score.
local function fill_limit(w, line, found, n_free, now)
    local most, n = math.min(n_free, FOLLOWERS_MAX + 1, w.followers_left + 1), 1
    local ids = {found[1]}
    if most > 1 and found[3] then
        found = redis.call('ZRANGE', w.base .. keys.LINE_OF .. line, '0', num(most), 'WITHSCORES')
        while n < most and found[2 * n + 2] and found[2 * n + 2] + 0 < now + 1 do
            ids[n + 1], n = found[2 * n + 1], n + 1
        end
        w.followers_left = w.followers_left - (n - 1)
    end
    local n_passed, blocked_until = let_pass(w, line, found, ids, now)
    local score = found[2 * n + 2]
    if n_passed == n_free and score and score + 0 < now + 1 then
        return score
    end
    plan_look(w, line, blocked_until or score, now)
end

-- Handles the entry =LINE: lets the line's first task pass if it is due and nothing stops it. If
-- a limit stops the task, the line waits at that limit. Returns the name of that limit, and the
-- name of the limit at which the line waited before. Either may be a false value. The third result
-- is true if the line is alone. `found_at` is the limit at which the line waits, if that is known.
local function look_at_line(w, line, now, found_at)
    local found = redis.call('ZRANGE', w.base .. keys.LINE_OF .. line, '0', '1', 'WITHSCORES')
    local id, score = found[1], found[2]
    local is_due, n_free, limit = score and score + 0 < now + 1
    if is_due then
        n_free, limit = free_if_alone(w, line)
    end
    if n_free then
        local arrivals = w.base .. keys.ARRIVALS_OF .. line
        score = n_free <= 0 and score or fill_limit(w, line, found, n_free, now)
        if not score then
            return nil, redis.call('ZREM', arrivals, line) == 1 and line, true
        elseif limit.running == 1 then
            redis.call('ZADD', arrivals, score, line)
        elseif found_at ~= line then
            redis.call('ZADD', arrivals, 'NX', '1', line)
        end
        return line, nil, true
    end
    local head = obstacles.head_of(w, line, id, score)
    local waited_at = head.names[head.waits_at or 0]
    if is_due then
        local i, _, room_at, ahead = obstacles.find(w, head, now)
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
        local _, blocked_until = let_pass(w, line, found, {id}, now)
        score = blocked_until or found[4]
    end
    plan_look(w, line, score, now)
    stop_waiting(w, head, now)
    return nil, waited_at
end

-- Handles the entry +LIMIT: looks at the lines that wait at the limit, one after the other, until
-- the limit stops a line, no line is left, or the budget is used up. Returns what that has cost.
local function look_at_limit(w, name, now, budget)
    local key, cost = w.base .. keys.ARRIVALS_OF .. name, 0
    while cost < budget do
        local line = redis.call('ZRANGE', key, '0', '0')[1]
        if not line then
            gates.forget_starts(w, name, now)
            return math.max(cost, 1)
        end
        local waits_at, _, is_alone = look_at_line(w, line, now, name)
        cost = cost + (is_alone and 1 or LOOK_COST)
        if waits_at == name then
            if not is_alone then
                gates.forget_starts(w, name, now)
            end
            return cost
        end
    end
    look_again(w, '+' .. name, now)
    return cost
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
-- time for that is over. If the task is still parked and no worker can run it, it gives back its
-- slots. So does a task whose payload is too large to be read here.
local function look_at_parked(w, id, now)
    local r = stored_record(w, id)
    if not (r and r.status == 'QUEUED' and r.parked and r.slot) then
        return
    end
    local task = reads.small_task(w.base, id)
    if task and limits.worker_for(w, r, task, now) then
        look_again(w, '-' .. id, now + limits.SOUGHT_MS)
    else
        r.keeps_place = limits.keeps_place(w, r) and '1' or nil
        local score = r.keeps_place and '0' or turns.score_of(r.next, limits.turn_in_line(r))
        trade_slots_for_place(w, id, r, score, now)
        r.slot, r.sought_by, r.passed_under, r.turn_in_line = nil, nil, nil, nil
        redis.call('HSET', w.base .. keys.STATE, id, records.encode(r))
    end
end

-- Handles one entry of :gates within the budget. Returns what that has cost.
local function handle(w, entry, now, budget)
    local kind, name = byte(entry), sub(entry, 2)
    if kind == LIMIT then
        return look_at_limit(w, name, now, budget)
    elseif kind == ALL_LINES then
        look_at_lines(w, name, now)
    elseif kind == PARKED then
        look_at_parked(w, name, now)
    else
        local waits_at, waited_at = look_at_line(w, name, now)
        if waited_at and waited_at ~= waits_at then
            -- This line has stopped waiting at that limit, so the next line there may be able
            -- to pass.
            look_again(w, '+' .. waited_at, now)
        end
    end
    return LOOK_COST
end

-- Passes on the slots that the call has given back (save_freed in features/limits.lua). Returns
-- what is left of the budget.
local function pass_on(w, now, budget)
    local names = w.opened
    for i = 1, #names do
        budget = budget - look_at_limit(w, names[i], now, budget)
    end
    if w.has_reminder then
        redis.call('ZREM', w.base .. keys.GATES, '*')
    end
    w.opened, w.has_reminder = nil, nil
    return budget
end

-- Passes on the slots that the call has given back, and then handles the due entries of :gates,
-- oldest first, until GATES_STEP is used up. If entries remain, this wakes a worker when the first
-- of them is due, and that worker's call of assign continues the work.
--
-- If very many entries are due, half of the budget goes to the newest ones. Otherwise a million
-- new lines would delay the tasks of every other limit.
function gates.open_gates(w, now)
    local key, budget, at = w.base .. keys.GATES, GATES_STEP, num(now)
    w.followers_left, w.queue_ends, w.last_rules = FOLLOWERS_STEP, {}, nil
    if w.opened then
        budget = pass_on(w, now, budget)
    end
    local is_crowded -- whether very many entries are due; nil until half of the budget is used
    while budget > 0 do
        if is_crowded == nil and budget <= GATES_STEP / 2 then
            is_crowded = redis.call('ZCOUNT', key, '-inf', at) > bounds.STEP
        end
        local most = num(math.ceil((is_crowded == nil and budget - GATES_STEP / 2 or budget)
                                   / LOOK_COST))
        local entries = is_crowded
            and redis.call('ZRANGE', key, at, '-inf', 'BYSCORE', 'REV', 'LIMIT', '0', most)
            or redis.call('ZRANGEBYSCORE', key, '-inf', at, 'LIMIT', '0', most)
        if not entries[1] then
            break
        end
        for i = 1, #entries do
            if budget > 0 then
                redis.call('ZREM', key, entries[i])
                budget = budget - handle(w, entries[i], now, budget)
            end
        end
    end
    local first = ranges.first_score(key)
    if first or budget <= 0 then
        writer.wake(w, math.max(now, tonumber(first or now)))
    end
end

return gates
