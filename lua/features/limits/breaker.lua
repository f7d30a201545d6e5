-- Circuit breakers keep the tasks of a failing function from using up their retries while a
-- service is down. When a function fails too often with the same error, its breaker opens. The
-- breaker then *holds* the function's due tasks: assign parks them (task/priorities.lua), and
-- lets only some of them run. A breaker has two states:
--   open     One task runs from time to time, as a *trial*. Failures cost no attempt. When a
--            trial succeeds, the breaker begins to close
--   closing  More and more tasks run. The breaker is deleted when it holds no task any more
--
-- A function can declare an error to be final, so that its task is not retried. Such an error
-- says nothing about a service, so it does not count towards opening a breaker.
--
-- Keys:
--   :settings  has the fields `breaker` and `window`: so many failures in so many ms open a breaker
--   :breakers  function -> its breaker: see decode_breaker()
--   :failures  the times of recent failures: see count_failure()
--
-- Fields of a record:
--   parked         HELD while a breaker holds the task
--   trial          set to the breaker's `since` when the breaker lets the task run. After a
--                  success, report reads the breakers only if the task has this field
--   free_failures  how often the task has failed while the breaker was open
--
-- The rule that must not break: nothing waits for the end of a trial. A trial may be lost
-- with its worker, and the next one still starts on time.
local keys = require 'base.keys'
local num = require('base.numbers').num
local ranges = require 'base.ranges'
local records = require 'base.records'
local ENDED = require('base.records').ENDED
local turns = require 'base.turns'
local writer = require 'base.writer'
local put = require('base.writer').put
local moves = require 'task.moves'
local recent = require 'task.recent'
local events = require 'features.observing.events'
local limit_order = require 'features.limits.limit_order'
local measures = require 'features.observing.measures'
local slot_return = require 'features.limits.slot_return'

local find, match, sub = string.find, string.match, string.sub

local breaker = {}

local BREAKERS_MAX = 100    -- how many breakers a group can have at once
local FAILURES_KEPT = 10000 -- how many members :failures keeps
local FAILURES_STEP = 1000  -- how many members of :failures a call deletes
local LEVELS_MAX = 1000     -- how many queues in :levels are searched for held tasks
local NEWEST_STEP = 40      -- how many held tasks newest_untried reads

-- The pause between two trials is as long as the breaker has been open, within these bounds.
local PAUSE_MIN, PAUSE_MAX = 1000, 60000 -- ms

-- A closing breaker at first lets one task run every TICK ms. That number of tasks doubles every
-- DOUBLING ms. After RAMP ms, the breaker lets all tasks run.
local TICK, DOUBLING, RAMP = 100, 2000, 20000 -- ms

-- While a breaker is open, a failure is *spared*: it costs the task no attempt. But a task that
-- fails in every trial may itself be broken, so only a limited number of its failures are spared:
--   SPARED_MAX      the usual number, which is a day of trials
--   SPARED_AHEAD    for a task that holds up others at a limit with running=1. The others cannot
--                   run, so this task is chosen for every trial and would keep the breaker open
--   SPARED_FAILING  for such a task, if it has already used up an attempt
local SPARED_MAX, SPARED_AHEAD, SPARED_FAILING = 1440, 30, 3

breaker.HELD = '2' -- the value of r.parked for a held task

-- Decodes an entry of :breakers, "STATE SINCE AT ROOM DIGEST ID[ LAST[ +]]". Returns nil for
-- any other text. A decoded breaker, always called `b`, has these fields:
--   is_open       true if STATE is open, and false if it is closing
--   since         when the breaker entered that state
--   at, room      when the breaker last let tasks run, and how many more may run until `next`
--   digest, id    the error and the task whose failure opened it
--   last          the id of the latest trial, or nil
--   wants_newest  true with "+": the next trial is the newest task, and not the oldest
--   is_over       true if it has finished closing
--   next          when it lets tasks run again
local function decode_breaker(text, now)
    local state, since, at, room, digest, id, last, plus = match(
        text, '^(%l+) (%d+) (%d+) (%d+) (%x+) (%S+) ?(%S*) ?(%+?)$')
    if state ~= 'open' and state ~= 'closing' then
        return nil
    end
    local b = {is_open = state == 'open', since = tonumber(since), at = tonumber(at),
               room = tonumber(room), digest = digest, id = id,
               last = last ~= '' and last or nil, wants_newest = plus ~= ''}
    b.is_over = not b.is_open and (now >= b.since + RAMP or now < b.since)
    b.next = b.at + (b.is_open
        and math.min(math.max(b.at - b.since, PAUSE_MIN), PAUSE_MAX) or TICK)
    if b.at > now or b.is_over then -- If b.at lies ahead, the clock was set back.
        b.next = now
    end
    return b
end

-- Reads the breakers of a group. Returns a table that lists their functions, sorted, and
-- also maps each function to its breaker. The second result lists the functions whose
-- entries cannot be decoded.
--
-- Each breaker also gets the field `sets`, which describes the sorted sets that hold the
-- function's parked tasks. It maps the key of each set to the name by which workers ask for those
-- tasks, FUNCTION or FUNCTION@KEY. The argument `levels` says where to look for the sets: pass
-- the list from priorities.levels_of, or true to have the levels read here, or nil if you need no
-- sets.
function breaker.read_breakers(base, now, levels)
    local all, broken = {}, {}
    local found = redis.call('HGETALL', base .. keys.BREAKERS)
    for i = 1, #found, 2 do
        local b = decode_breaker(found[i + 1], now)
        if b then
            all[#all + 1], all[found[i]], b.sets = found[i], b, {}
        else
            broken[#broken + 1] = found[i]
        end
    end
    table.sort(all)
    if levels == true then
        levels = all[1]
            and redis.call('ZRANGE', base .. keys.LEVELS, '0', num(LEVELS_MAX - 1), 'WITHSCORES')
    end
    for i = 1, all[1] and levels and #levels or 0, 2 do
        local name, fn = match(levels[i], ':(([^@]+).*)$')
        if fn and all[fn] then
            all[fn].sets[base .. keys.QUEUED_OF .. levels[i]] = name
        end
    end
    return all, broken
end

-- Writes a breaker, and returns its text.
local function save_breaker(w, fn, b)
    local text = table.concat({b.is_open and 'open' or 'closing', num(b.since), num(b.at),
                               num(b.room), b.digest, b.id, b.last}, ' ')
        .. (b.last and b.wants_newest and ' +' or '')
    put(w, 'HSET', w.base .. keys.BREAKERS, fn, text)
    return text
end

-- Returns the breakers as read_breakers does, with the field `sets`. They are read only once in
-- a call.
local function breakers_of(w, now)
    w.breakers = w.breakers or breaker.read_breakers(w.base, now, true)
    return w.breakers
end

-- Adds an event that says that a breaker has opened or closed.
local function tell_switch(w, fn, b, is_open)
    events.tell(w, b.id, {status = is_open and 'BREAKER_OPEN' or 'BREAKER_CLOSED',
                          worker = '-', fence = '0'}, fn)
end

-- Opens a breaker, or begins to close it.
local function switch_breaker(w, fn, b, is_open, now)
    b.is_open, b.since, b.at, b.room, b.last = is_open, now, now, 0, nil
    save_breaker(w, fn, b)
    tell_switch(w, fn, b, is_open)
end

-- Wakes workers that can run the tasks that the breaker holds.
local function wake_for_held(w, b, now)
    for _, name in pairs(b.sets) do
        writer.wake(w, now, name)
    end
end

-- Begins to close the breaker of the function `only`, or every breaker if `only` is nil.
-- Returns how many open breakers have begun to close.
function breaker.close(w, only, now)
    local all, n = breakers_of(w, now), 0
    for _, fn in ipairs(all) do
        if all[fn].is_open and fn == (only or fn) then
            switch_breaker(w, fn, all[fn], false, now)
            wake_for_held(w, all[fn], now)
            n = n + 1
        end
    end
    return n
end

-- Closes all breakers and forgets all failures, because a user has switched breakers off.
function breaker.switch_off(w, now)
    breaker.close(w, nil, now)
    put(w, 'UNLINK', w.base .. keys.FAILURES)
end

-- ---- For report -------------------------------------------------------------------

-- Returns true if the group has breakers switched on. Leaves the settings in w.failures_max
-- and w.window.
function breaker.is_set(w)
    if not w.failures_max then
        local set = redis.pcall('HMGET', w.base .. keys.SETTINGS, 'breaker', 'window')
        w.failures_max, w.window = tonumber(set[1] or 0) or 0, tonumber(set[2] or 0) or 0
    end
    return w.failures_max > 0
end

-- Deletes some of the failures that are older than the window, or exceed FAILURES_KEPT.
local function forget_failures(w, key, now)
    local n = math.max(redis.call('ZCOUNT', key, '-inf', '(' .. num(now - w.window)),
                       redis.call('ZCARD', key) - FAILURES_KEPT)
    if n > 0 then
        w.heads[#w.heads + 1] = {key, math.min(n, FAILURES_STEP)}
    end
end

-- Returns what the call knows of one ring buffer: see count_failure. `times` has the times that the
-- call has set, by position, and list[at] is the score that it will write for the member "KIND".
local function ring_of(w, fn, digest, now)
    local name = string.format('%s %s', fn, digest)
    if not w.rings then
        w.rings = {}
        forget_failures(w, w.base .. keys.FAILURES, now)
    end
    if not w.rings[name] then
        local l = writer.list(w, 'ZADD', w.base .. keys.FAILURES)
        local kind = name .. ' ' .. num(w.failures_max)
        w.rings[name] = {prefix = kind .. ' ', position = turns.turn_in(l.key, kind), times = {},
                         list = l, at = #l + 1, now_text = num(now)}
        l[#l + 1], l[#l + 2] = '0', kind
    end
    return w.rings[name]
end

-- Notes a failure. Returns true if it is the Nth of its kind within the window, where N is
-- the number that opens a breaker.
--
-- Failures are of the same *kind* if they have the same function and the same digest of their
-- error. For each kind, :failures keeps the times of the last N failures in a ring buffer. The
-- times are the scores of the members "KIND 0" to "KIND N-1". One more member, "KIND", remembers
-- which of them was written last: its score is the time of the last failure, and the fraction of
-- that score is the position in the buffer.
local function count_failure(w, fn, digest, now)
    local ring, most = ring_of(w, fn, digest, now), w.failures_max
    local l, times, position = ring.list, ring.times, (ring.position + 1) % most
    ring.position, times[position], l[ring.at] = position, now, turns.score_of(now, position)
    l[#l + 1], l[#l + 2] = ring.now_text, ring.prefix .. num(position)
    position = (position + 1) % most
    local oldest = times[position]
        or tonumber(redis.call('ZSCORE', l.key, ring.prefix .. num(position)) or 0)
    if oldest <= now - w.window or oldest > now then
        return false
    end
    for i = 0, most - 1 do
        -- Clear the buffer, so that these same failures cannot open the breaker a second time.
        times[i], l[#l + 1], l[#l + 2] = 0, '0', ring.prefix .. num(i)
    end
    return true
end

-- Returns true if a failure while the breaker is open costs the task no attempt.
local function is_spared(w, r, now)
    local n = tonumber(r.free_failures or 0)
    return n < (r.times_failed ~= r.earlier_failures and SPARED_FAILING or SPARED_AHEAD)
        or n < SPARED_MAX and not limit_order.holds_up(w, r, now)
end

-- Returns true if a failure of the RUNNING task would cost no attempt now.
function breaker.would_spare(w, id, r, now)
    local task = breaker.is_set(w) and redis.call('HGET', w.base .. keys.TASK, id)
    local b = task and breakers_of(w, now)[match(task, '^%S*')]
    return b and b.is_open and not r.renew_at and is_spared(w, r, now)
end

-- Counts a spared failure of a schedule as a failed run. The schedule uses up no retry, so it
-- would otherwise fail unseen for as long as the breaker is open.
local function note_failed_trial(w, id, r, result, now)
    r.owed_since = r.owed_since or num(math.min(r.next, r.start))
    recent.note_error(r, result.digest, now)
    recent.note(r, result.status, now)
    r.failed_trials, r.was_failing = num((r.failed_trials or 0) + 1), '1'
    r.settled_as = result.status
    events.tell(w, id, {status = result.status, worker = r.worker, fence = r.fence}, result.fn)
end

-- Tells the breaker how a run has ended. report calls this for each trial, and for each
-- failure in a group with breakers. `result` is the worker's result, as report has parsed
-- it.
--
-- If the failure costs no attempt, this queues the task again and returns true.
function breaker.note_run(w, id, r, result, now, outcome)
    local all, trial = breakers_of(w, now), r.trial
    local b = all[result.fn]
    r.trial = nil
    if not result.has_failed then
        if b and result.status ~= 'STOPPED' and trial == num(b.since) then
            breaker.close(w, result.fn, now)
        end
    elseif r.copy_of or not breaker.is_set(w) then
        return false -- Breakers are off, or this is a broadcast, which is never held.
    elseif result.advice == '!never' then
        if b and b.is_open and trial == num(b.since) then
            -- The trial has ended with a final error, which says nothing about the service. So
            -- let another trial run at once.
            b.room = 1
            save_breaker(w, result.fn, b)
            wake_for_held(w, b, now)
        end
    elseif not (b and b.is_open) then
        if result.digest and (b or #all < BREAKERS_MAX)
            and count_failure(w, result.fn, result.digest, now) then
            all[#all + 1] = not b and result.fn or nil
            all[result.fn] = {digest = result.digest, id = id, sets = {}}
            switch_breaker(w, result.fn, all[result.fn], true, now)
        end
    elseif not r.stopping and not r.renew_at then
        local costs_attempt = not is_spared(w, r, now)
        r.free_failures = num((r.free_failures or 0) + 1)
        if costs_attempt then
            return false
        end
        if recent.is_schedule(r) then
            note_failed_trial(w, id, r, result, now)
        end
        measures.tally(result, r.start, now)
        measures.tally_requeued(w, r, result.fn, result.status)
        moves.add_to_history(w, id, r, result.status, now, outcome)
        r.stop = now
        -- The task is queued after the other held tasks, so that the next trial is another
        -- task.
        moves.requeue(w, id, r, now + (tonumber(sub(result.advice, 2)) or 0))
        return true
    end
    return false
end

-- ---- For wake and the counts ------------------------------------------------------

-- Returns the task's record if it is going to run again unless somebody prevents it.
local function live_record(base, id)
    local text = redis.call('HGET', base .. keys.STATE, id)
    local r = text and records.decode(text)
    return r and not ENDED[r.status] and not r.disabled and r
end

-- Returns how long a breaker has been open if its last trial is under way or has failed, or else 0.
-- A failed trial makes its task due anew, so the times of the held tasks do not show this wait.
function breaker.wait_in_trials(base, b, now)
    local r = b.is_open and b.last and live_record(base, b.last)
    return r and (r.free_failures or r.trial) and math.max(now - b.since, 0) or 0
end

-- Deletes the breakers that hold no task and are not needed any more, and flushes the writer. A
-- closing breaker is deleted when it has finished closing. An open one is deleted when it has
-- let no task run for a whole window, and the task that it tried last will not run again.
function breaker.tidy(w, now)
    local base = w.base
    if redis.call('EXISTS', base .. keys.BREAKERS) == 0
        -- b.sets could miss held tasks.
        or redis.call('ZCARD', base .. keys.LEVELS) > LEVELS_MAX then
        return
    end
    local all, window = breakers_of(w, now), breaker.is_set(w) and w.window or 0
    for _, fn in ipairs(all) do
        local b = all[fn]
        local is_idle = b.is_open and (now >= b.at + window or now < b.at)
        if not next(b.sets)
            and (b.is_over or is_idle and not live_record(base, b.last or b.id)) then
            put(w, 'HDEL', base .. keys.BREAKERS, fn)
            if b.is_open then
                tell_switch(w, fn, b, false)
            end
        end
    end
    writer.flush(w, now)
end

-- ---- For assign -------------------------------------------------------------------

-- Returns the key of the set whose first task has waited longest, among the sets whose tasks
-- the worker can run. Priorities do not count here. Otherwise one urgent task that always fails
-- would get every trial, and keep the breaker open.
local function oldest_set(sets, known)
    local oldest, since
    for key, name in pairs(sets) do
        local score = known[name] and tonumber(ranges.first_score(key) or nil)
        if score and (not since or score < since or score == since and key < oldest) then
            oldest, since = key, score
        end
    end
    return oldest
end

-- Finds the newest held task that the worker can run and that has not failed in a trial.
-- Returns a table with its key, id and score, or nil. Every second trial is such a task.
-- Otherwise each broken task ahead of a good one would delay it by a whole pause.
local function newest_untried(w, sets, known, now)
    local n_sets, newest = 0, nil
    for _ in pairs(sets) do
        n_sets = n_sets + 1
    end
    for key, name in pairs(sets) do
        local found = known[name] and redis.call(
            'ZRANGE', key, '(' .. num(now + 1), '-inf', 'BYSCORE', 'REV',
            'LIMIT', '0', num(math.ceil(NEWEST_STEP / n_sets)), 'WITHSCORES') or {}
        for i = 1, #found, 2 do
            local at = tonumber(found[i + 1])
            if newest and (at < newest.at or at == newest.at and key > newest.key) then
                break
            elseif not find(redis.call('HGET', w.base .. keys.STATE, found[i]) or '',
                            ' spared=', 1, true) then -- r.free_failures is stored as spared=
                newest = {key = key, id = found[i], score = found[i + 1], at = at}
                break
            end
        end
    end
    return newest
end

-- Reads the breakers for a call of assign. `known` has the names of the functions that the worker
-- can run. This function also sets three fields of a breaker:
--   room    how many tasks may run now. It is renewed if the breaker's pause is over
--   source  in an open breaker with room: the key of the set from which the trial has to come
--   newest  in such a breaker: the task for the trial, if that is to be the newest held task
--
-- Returns the table of read_breakers. In addition, that table maps the key of each set of held
-- tasks to its breaker. Returns nil if the group has no breakers.
function breaker.read_for_assign(w, now, levels, known)
    local all = breaker.read_breakers(w.base, now, levels)
    for _, fn in ipairs(all) do
        local b = all[fn]
        if b.is_over then
            all[fn] = nil
            if not next(b.sets) then
                put(w, 'HDEL', w.base .. keys.BREAKERS, fn)
            end
        elseif b.next <= now then
            b.at = now
            b.room = b.is_open and 1 or math.floor(2 ^ ((now - b.since) / DOUBLING))
        end
        if b.is_open and b.room > 0 then
            b.newest = b.wants_newest and newest_untried(w, b.sets, known, now)
            b.source = b.newest and b.newest.key or oldest_set(b.sets, known)
        end
        for key in pairs(b.sets) do
            all[key] = all[fn]
        end
    end
    return all[1] and all
end

-- Returns how many tasks a worker may take from `key`, which is one of the breaker's sets.
function breaker.room(b, key)
    return b.is_open and key ~= b.source and 0 or b.room
end

-- Takes `score`, the time when a held task is due, and returns the time when the breaker lets
-- that task run. Both times are text.
function breaker.due(b, score)
    return b.room > 0 and score or num(math.max(tonumber(score), b.next))
end

-- Decides whether a due task may run. If it may, this takes one from b.room and returns true.
-- Otherwise this parks the task and returns false. A task with limits comes here twice: when it
-- leaves parking, and again after it has passed its limits. Such a task counts against b.room
-- only once.
function breaker.admit(w, b, id, r, task, turn)
    if r.trial == num(b.since) and not r.parked then
        return true
    elseif b.room > 0 and (r.parked or not b.is_open) then
        b.room, b.is_changed, r.trial = b.room - 1, true, num(b.since)
        b.last, b.wants_newest = b.is_open and id or nil, not b.wants_newest
        return true
    end
    r.parked, r.trial = breaker.HELD, nil
    slot_return.end_seeking(w, id, r)
    moves.requeue(w, id, r, r.next, task, turn)
    return false
end

-- Writes each breaker that has let a task run in this call. admit() has set is_changed in those
-- breakers.
function breaker.save_changes(w, all, now)
    for _, fn in ipairs(all) do
        local b = all[fn]
        if b and b.is_changed then
            b.next = decode_breaker(save_breaker(w, fn, b), now).next
        end
    end
end

return breaker
