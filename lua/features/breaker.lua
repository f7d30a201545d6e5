-- Circuit breakers. A function that fails too often with the
-- same error gets a record in :breakers. assign then parks its tasks (parked=2) as if
-- nobody knew the function, and lets only some of them go:
--   open     one from time to time. Failures cost no attempt; a success ends this
--   closing  more and more. The record goes when no task is held any more
-- A task that is let go has trial=SINCE in its record, so other successes cost report no
-- command. Nothing waits for the end of a trial: a lost one blocks nothing.
--
-- An error that its function calls final says nothing about a service, and does not count.
local keys = require 'base.keys'
local num = require('base.numbers').num
local ranges = require 'base.ranges'
local records = require 'base.records'
local ENDED = require('base.records').ENDED
local turns = require 'base.turns'
local writer = require 'base.writer'
local put = require('base.writer').put
local moves = require 'task.moves'
local events = require 'features.events'
local limits = require 'features.limits'
local measures = require 'features.measures'

local find, match, sub = string.find, string.match, string.sub

local breaker = {}

local BREAKERS_MAX = 100    -- records of a group
local FAILURES_KEPT = 10000 -- members of :failures
local PAUSE_MIN, PAUSE_MAX = 1000, 60000 -- ms between trials
-- Closing: one task each TICK at first, twice as many each DOUBLING, all after RAMP (ms).
local TICK, DOUBLING, RAMP = 100, 2000, 20000
-- A task that fails in each trial may itself be what is broken, so only so many of its
-- failures cost no attempt (it counts them as `spared`): a day's worth of trials. One that
-- holds up others at a limit with running=1 gets all their trials, and half an hour's
-- worth; only a few if it was failing before the breaker opened.
local SPARED_MAX, SPARED_AHEAD, SPARED_FAILING = 1440, 30, 3
local NEWEST_STEP = 40 -- held tasks among which a trial looks for the newest

breaker.HELD = '2' -- the field `parked` of a task that it holds

-- A record is "STATE SINCE AT ROOM DIGEST ID[ LAST[ +]]". At AT tasks were last let go, and ROOM
-- more may follow them; LAST is the latest trial. The failure of task ID opened the breaker.
-- With +, the next trial is of the newest task. Returns nil for other text.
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
    if b.at > now or b.is_over then -- the clock may have gone back
        b.next = now
    end
    return b
end

-- The names of the functions that have a record, and under each name the record; then the
-- names whose record cannot be read. Each record gets its `sets` of parked tasks (key -> the
-- name by which workers ask): of `levels`, as levels_of has them; true: of the first 1000.
-- It stands outside the table, so that deploy/acl lets its callers write nothing.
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
        levels = all[1] and redis.call('ZRANGE', base .. keys.LEVELS, '0', '999', 'WITHSCORES')
    end
    for i = 1, all[1] and levels and #levels or 0, 2 do
        local name, fn = match(levels[i], ':(([^@]+).*)$')
        if fn and all[fn] then
            all[fn].sets[base .. keys.QUEUED_OF .. levels[i]] = name
        end
    end
    return all, broken
end

local function save_breaker(w, fn, b)
    local text = table.concat({b.is_open and 'open' or 'closing', num(b.since), num(b.at),
                               num(b.room), b.digest, b.id, b.last}, ' ')
        .. (b.last and b.wants_newest and ' +' or '')
    put(w, 'HSET', w.base .. keys.BREAKERS, fn, text)
    return text
end

local function breakers_of(w, now)
    w.breakers = w.breakers or breaker.read_breakers(w.base, now, true)
    return w.breakers
end

local function tell_switch(w, fn, b, is_open)
    events.tell(w, b.id, {status = is_open and 'BREAKER_OPEN' or 'BREAKER_CLOSED',
                   worker = '-', fence = '0'}, fn)
end

local function switch_breaker(w, fn, b, is_open, now)
    b.is_open, b.since, b.at, b.room, b.last = is_open, now, now, 0, nil
    save_breaker(w, fn, b)
    tell_switch(w, fn, b, is_open)
end

local function wake_for_held(w, b, now)
    for _, name in pairs(b.sets) do
        writer.wake(w, now, name)
    end
end

-- Closes the breaker of a function (nil: of all). Returns how many were open.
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

-- The group has no breaker any more.
function breaker.switch_off(w, now)
    breaker.close(w, nil, now)
    put(w, 'UNLINK', w.base .. keys.FAILURES)
end

-- ---- For report ----

-- Does the group have a breaker?
function breaker.is_set(w)
    if not w.failures_max then
        local set = redis.pcall('HMGET', w.base .. keys.SETTINGS, 'breaker', 'window')
        w.failures_max, w.window = tonumber(set[1] or 0) or 0, tonumber(set[2] or 0) or 0
    end
    return w.failures_max > 0
end

local function forget_failures(w, key, now)
    local n = math.max(redis.call('ZCOUNT', key, '-inf', '(' .. num(now - w.window)),
                       redis.call('ZCARD', key) - FAILURES_KEPT)
    if n > 0 then
        w.heads[#w.heads + 1] = {key, math.min(n, 1000)}
    end
end

-- Notes a failure. Returns true if it is the Nth of its kind within the window.
-- :failures has a ring of N times for each kind, "KIND 0" to "KIND N-1". The member "KIND"
-- has the time of the last, and its place in the ring as the fraction.
local function count_failure(w, fn, digest, now)
    local key, most = w.base .. keys.FAILURES, w.failures_max
    if not w.failures then
        w.failures = {} -- what this call is going to write
        forget_failures(w, key, now)
    end
    local function get(name)
        return tonumber(w.failures[name] or redis.call('ZSCORE', key, name) or 0)
    end
    local function set(name, score)
        w.failures[name] = score
        put(w, 'ZADD', key, score, name)
    end
    local kind = table.concat({fn, digest, num(most)}, ' ')
    local turn = (turns.turn_of(get(kind)) + 1) % most
    set(kind, turns.score_of(now, turn))
    set(kind .. ' ' .. num(turn), num(now))
    local oldest = get(kind .. ' ' .. num((turn + 1) % most))
    if oldest <= now - w.window or oldest > now then
        return false
    end
    for i = 0, most - 1 do -- these do not open it a second time
        set(kind .. ' ' .. num(i), '0')
    end
    return true
end

-- Does this failure cost no attempt, as the breaker is open?
local function is_spared(w, r, now)
    local n = tonumber(r.free_failures or 0)
    r.free_failures = num(n + 1)
    return n < (r.times_failed ~= r.earlier_failures and SPARED_FAILING or SPARED_AHEAD)
        or n < SPARED_MAX and not limits.holds_up(w, r, now)
end

-- A trial has ended, or a run has failed in a group with a breaker. t: what the worker
-- says. Returns true if the run does not count: its task is QUEUED again.
function breaker.hear(w, id, r, t, now, payload)
    local all, trial = breakers_of(w, now), r.trial
    local b = all[t.fn]
    r.trial = nil
    if not t.has_failed then
        if b and t.status ~= 'STOPPED' and trial == num(b.since) then
            breaker.close(w, t.fn, now)
        end
    elseif r.copy_of or not breaker.is_set(w) then
        return false -- broadcasts are never held
    elseif t.advice == '!never' then
        if b and b.is_open and trial == num(b.since) then -- another trial takes its place
            b.room = 1
            save_breaker(w, t.fn, b)
            wake_for_held(w, b, now)
        end
    elseif not (b and b.is_open) then
        if t.digest and (b or #all < BREAKERS_MAX)
            and count_failure(w, t.fn, t.digest, now) then
            all[#all + 1] = not b and t.fn or nil
            all[t.fn] = {digest = t.digest, id = id, sets = {}}
            switch_breaker(w, t.fn, all[t.fn], true, now)
        end
    elseif not r.stopping and not r.renew_at and is_spared(w, r, now) then
        measures.tally(t, r.start, now)
        moves.add_to_history(w, id, r, t.status, now, payload)
        r.stop = now
        -- Behind the others: the next trial is of another task.
        moves.requeue(w, id, r, now + (tonumber(sub(t.advice, 2)) or 0))
        return true
    end
    return false
end

-- ---- For wake ----

-- Will the task run again without anybody's help?
local function is_alive(base, id)
    local text = redis.call('HGET', base .. keys.STATE, id)
    local r = text and records.decode(text)
    return r and not ENDED[r.status] and not r.disabled
end

-- Removes the records that hold no task any more. An open breaker goes when its last trial
-- has ended, too, and no other task has come for a whole window.
function breaker.tidy(w, now)
    local base = w.base
    if redis.call('EXISTS', base .. keys.BREAKERS) == 0
        or redis.call('ZCARD', base .. keys.LEVELS) > 1000 then -- then `sets` lacks some
        return
    end
    local all, window = breakers_of(w, now), breaker.is_set(w) and w.window or 0
    for _, fn in ipairs(all) do
        local b = all[fn]
        local is_idle = b.is_open and (now >= b.at + window or now < b.at)
        if not next(b.sets) and (b.is_over or is_idle and not is_alive(base, b.last or b.id)) then
            put(w, 'HDEL', base .. keys.BREAKERS, fn)
            if b.is_open then
                tell_switch(w, fn, b, false)
            end
        end
    end
    writer.flush(w, now)
end

-- ---- For assign ----

-- The trial is of the task that has waited longest, whatever its priority. Otherwise one
-- urgent task that always fails would keep the breaker open.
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

-- Every second trial is of the newest task that has not failed in one. Otherwise a row of
-- broken tasks would hold up a good one for a pause each. Returns its set, id and score.
local function newest_untried(w, sets, known, now)
    local n, newest = 0, nil
    for _ in pairs(sets) do
        n = n + 1
    end
    for key, name in pairs(sets) do
        local found = known[name] and redis.call('ZRANGE', key, '(' .. num(now + 1), '-inf',
            'BYSCORE', 'REV', 'LIMIT', '0', num(math.ceil(NEWEST_STEP / n)), 'WITHSCORES') or {}
        for i = 1, #found, 2 do
            local at = tonumber(found[i + 1])
            if newest and (at < newest.at or at == newest.at and key > newest.key) then
                break
            elseif not find(redis.call('HGET', w.base .. keys.STATE, found[i]) or '',
                            ' spared=', 1, true) then
                newest = {key = key, id = found[i], score = found[i + 1], at = at}
                break
            end
        end
    end
    return newest
end

-- Returns the records, also under the key of each of their sets; nil: there are none.
function breaker.begin(w, now, levels, known)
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

-- How many tasks may be taken from one of its sets.
function breaker.room(b, key)
    return b.is_open and key ~= b.source and 0 or b.room
end

-- When the first task of one of its sets, due at `score`, may go.
function breaker.due(b, score)
    return b.room > 0 and score or num(math.max(tonumber(score), b.next))
end

-- May the due task go? If not, it is parked. One that was let go may come a second time,
-- when it has passed its limits.
function breaker.admit(w, b, id, r, task, turn)
    if r.trial == num(b.since) and not r.parked then
        return true
    elseif b.room > 0 and (r.parked or not b.is_open) then
        b.room, b.is_changed, r.trial = b.room - 1, true, num(b.since)
        b.last, b.wants_newest = b.is_open and id or nil, not b.wants_newest
        return true
    end
    r.parked, r.trial = breaker.HELD, nil
    limits.end_seeking(w, id, r)
    moves.requeue(w, id, r, r.next, task, turn)
    return false
end

-- Writes what admit has used up.
function breaker.note(w, all, now)
    for _, fn in ipairs(all) do
        local b = all[fn]
        if b and b.is_changed then
            b.next = decode_breaker(save_breaker(w, fn, b), now).next
        end
    end
end

return breaker
