-- Stops the tasks that a workflow has called (features/workflows/callers.lua), a bounded number in
-- each call. A stopped task may be a workflow itself, whose called tasks are then stopped in turn.
--
-- A workflow with the field `clears` also waits for their ends, as it does at a call
-- (features/links/dependencies.lua). Its open_parents counts only the tasks that it has come to, and
-- so may be 0 while it has an entry in :endings.
local bounds = require 'base.bounds'
local keys = require 'base.keys'
local num = require('base.numbers').num
local reads = require 'base.reads'
local records = require 'base.records'
local writer = require 'base.writer'
local put = require('base.writer').put
local moves = require 'task.moves'
local callers = require 'features.workflows.callers'
local dependencies = require 'features.links.dependencies'
local limits = require 'features.limits.limits'
local open_calls = require 'features.workflows.open_calls'
local stopping = require 'features.ending.stopping'
local undo = require 'features.workflows.undo'

local format, match = string.format, string.match

-- The work of one call. Stopping a plain task counts 1, and takes 25 us.
local BUDGET = 60
local LIMIT_COST, WORKFLOW_COST, BYTES_PER_UNIT = 2, 1, 8192

local call_stops = {}

-- Stops the task `id` for that life of the workflow `from`, unless it has ended, has another caller,
-- or was requeued after its announcement at the time `at`. A workflow that waits for the end passes
-- its waiting_since as `since`. If that workflow `is_ending`, a task that has failed undoes its work.
--
-- Returns the work that this has taken. Unless the task will tell the workflow of its end, this also
-- returns the word with which it would have done so.
function call_stops.stop(w, id, from, life, at, now, since, is_ending)
    local r = records.decode(redis.call('HGET', w.base .. keys.STATE, id) or '')
    if not callers.is_called_by(r, from, life) or r.detached or w.gone[id]
        or tonumber(at) < tonumber(r.called_at or 0) then
        return 1, 'GONE'
    elseif records.ENDED[r.status] and not (is_ending and undo.follow_caller(w, id, r, now)) then
        return 1, dependencies.end_word(r)
    end
    local task = r.parked and redis.call('HGET', w.base .. keys.TASK, id)
        or reads.small_task(w.base, id) or reads.HEAD
    local cost = 1 + LIMIT_COST * #limits.names(r.limits or '') + (r.copies or 0)
        + math.floor(#task / BYTES_PER_UNIT) + (r.life and WORKFLOW_COST or 0)
    if not stopping.stop(w, id, r, task, now) then
        return cost, 'STOPPED'
    elseif since then
        r.has_children = '1'
        moves.save(w, id, r)
        put(w, 'ZADD', w.base .. keys.CHILDREN_OF .. id, dependencies.untold(since), from)
    end
    return cost
end

-- Stops the task that a member of the set of called tasks names. `s` has the workflow's id, ref and
-- life, and its record as `waiter` if it waits for the task. Returns the work that this has taken.
local function stop_member(w, s, member, now)
    local ref, part, task, at = match(member, '^(([^/ ]+)/([^/ ]+)) (%d+)$')
    local id, waiter = s.id, s.waiter
    local parents = w.base .. keys.PARENTS_OF .. id
    -- A requeued task is in the set twice, and its record may not have been written yet.
    if not ref or w.stopped[ref] == s.ref
        or waiter and redis.call('SISMEMBER', parents, ref) == 1 then
        return 1
    end
    local cost, word, since = 1, nil, waiter and waiter.waiting_since
    local is_ending = waiter and waiter.ending
    at = waiter and num(math.max(at + 0, waiter.stop)) or at
    if part == dependencies.own_group(w.base) then
        cost, word = call_stops.stop(w, task, s.ref, s.life, at, now, since, is_ending)
    else
        dependencies.post(w, now, 'stop', ref, s.ref,
                          format(is_ending and '%s@%s@%s@ending' or since and '%s@%s@%s' or '%s@%s',
                                 s.life, at, since))
    end
    if word ~= 'GONE' and (waiter or part == dependencies.own_group(w.base)) then
        w.stopped[ref] = s.ref
    end
    if waiter and word then
        dependencies.note_unclean(waiter, ref, word)
    elseif waiter then
        put(w, 'SADD', parents, ref)
        waiter.open_parents = num(waiter.open_parents + 1)
    end
    return cost
end

-- Stops tasks whose scores lie from `low` to `high`, and gives them their next score. The newest
-- calls go first, because the tasks of older ones have probably ended. Returns what is left of
-- `budget`.
local function stop_some(w, s, low, high, now, budget)
    local key = callers.key(w.base, s.id, s.life)
    local found = redis.call('ZRANGE', key, high, low, 'BYSCORE', 'REV', 'LIMIT', '0', num(budget))
    for _, member in ipairs(found) do
        put(w, 'ZADD', key, s.waiter and callers.AWAITED or callers.SETTLED, member)
        budget = budget - stop_member(w, s, member, now)
        if budget <= 0 then
            break
        end
    end
    return budget
end

-- Does the same for the calls with the indexes `low` to `high` that were opened before the cut with
-- the number `last` + 1.
local function stop_calls(w, s, low, high, last, now, budget)
    for cuts = last, 0, -1 do
        if budget > 0 then
            budget = stop_some(w, s, num(callers.call_number(cuts, low)),
                               num(callers.call_number(cuts, high)), now, budget)
        end
    end
    return budget
end

-- Stops all tasks of a workflow that waits for them. It waits for at most AWAITED_MAX at a time, and
-- dependencies.parent_ended has it go on when those have ended.
local function clear(w, s, r, now, budget)
    s.waiter = r
    local is_full = r.open_parents + BUDGET > dependencies.AWAITED_MAX
    budget = is_full and budget or stop_some(w, s, callers.SETTLED, '+inf', now, budget)
    if budget > 0 and r.open_parents == '0' then
        undo.after_children(w, s.id, r, now)
    else
        moves.save(w, s.id, r)
    end
    s.waiter = nil
    if is_full then -- The others are stopped now, and awaited later.
        budget = stop_some(w, s, '0', '+inf', now, budget)
    end
    return budget
end

-- Stops the tasks of one life that the workflow does not want. Returns what is left of `budget`.
local function stop_unwanted(w, s, r, now, budget)
    if r and r.clears == s.life and r.open_parents then
        return clear(w, s, r, now, budget)
    end
    r = r and r.life == s.life and r
    if callers.is_over(r) then
        budget = stop_some(w, s, callers.first_unwanted(r), '+inf', now, budget)
    elseif r.cuts then
        budget = stop_calls(w, s, r.cut_index, bounds.STEPS_MAX - 1, r.cuts - 1, now, budget)
    end
    for _, index in ipairs(r and open_calls.stopped(w.base, s.id, r) or {}) do
        budget = stop_calls(w, s, index, index, tonumber(r.cuts or 0), now, budget)
    end
    return budget
end

-- Goes through w.abandoned, a list of {id, life} that grows meanwhile. Each of them has an entry in
-- :endings until its called tasks are stopped. If the workflow has been requeued, the rest go on,
-- except for those of the calls that it has forgotten.
function call_stops.settle(w, now)
    local budget, i = BUDGET, 1
    w.stopped = w.stopped or {}
    while w.abandoned[i] and budget > 0 do
        local id, life = unpack(w.abandoned[i])
        local text = redis.call('HGET', w.base .. keys.STATE, id)
        local r = text and records.decode(text)
        local ref = format('%s/%s', dependencies.own_group(w.base), id)
        budget = stop_unwanted(w, {id = id, ref = ref, life = life}, r, now, budget)
        if budget > 0 then
            put(w, 'ZREM', w.base .. keys.ENDINGS, callers.entry(id, life))
        else
            put(w, 'ZADD', w.base .. keys.ENDINGS, num(now), callers.entry(id, life))
        end
        writer.write(w) -- The next workflow may be one of the tasks that were just stopped.
        if budget > 0 and not (r and (r.life == life or r.clears == life))
            and not redis.call('ZSCORE', w.base .. keys.ENDINGS, callers.deletion_entry(id, life)) then
            redis.call('UNLINK', callers.key(w.base, id, life))
        end
        budget, i = budget - 1, i + 1
    end
end

-- Called when all tasks have ended for which a workflow with r.clears waits so far.
function call_stops.go_on(w, id, r, now)
    local key = callers.key(w.base, id, r.clears)
    if redis.call('ZCOUNT', key, callers.SETTLED, '+inf') > 0 then
        r.open_parents = '0'
        moves.save(w, id, r)
        callers.stop_all(w, id, r.clears)
        return
    elseif r.clears ~= r.life then
        put(w, 'UNLINK', key)
    end
    undo.after_children(w, id, r, now)
end

return call_stops
