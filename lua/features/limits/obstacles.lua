-- Says whether a task's limits let it start, and if not, what stops it. features/limits/limits.lua
-- explains slots and the order of a limit, and features/limits/lines.lua the lines that wait at a
-- limit.
--
-- No function here writes, so the verbs why, stats and fsck can ask the same questions.
--
-- A table called `head` describes the first task of a line:
--   line       the line, from limits.parse_line()
--   id, score  the task, and its score in the line
--   costs      its r.costs. If this is nil, the record is read when a rate needs it
--   has_slot   for a step: the limits whose slots its workflow has, as a set
--   at         the limit at which the line waits, if it does, and `rank`, its score there
local keys = require 'base.keys'
local num = require('base.numbers').num
local is_before = require('base.ranges').is_before
local records = require 'base.records'
local turns = require 'base.turns'
local costs = require 'features.limits.costs'
local limit_order = require 'features.limits.limit_order'
local limit_state = require 'features.limits.limit_state'
local limit_work = require 'features.limits.limit_work'
local limits = require 'features.limits.limits'
local rates = require 'features.limits.rates'
local rounds = require 'features.limits.rounds'
local sessions = require 'features.limits.sessions'
local slot_taking = require 'features.limits.slot_taking'

local huge, match, min = math.huge, string.match, math.min

local PROMISES_READ = 20 -- The costs of so many tasks stand for all that have slots and wait.
local PASSED_MAX = 30    -- how far first_in_order() looks

local obstacles = {}

-- Returns what the call has read about a limit.
local function state_of(w, name)
    local noted = w.limits or limit_state.new(w)
    local states = noted.states or {}
    local state = states[name]
    if not state then
        state = {name = name, limit = limits.of(w, name), n_slots = false, is_contested = nil}
        noted.states, states[name] = states, state
    end
    return state
end

-- Forgets all that the call has read, because it has written since.
function obstacles.forget(w)
    local noted = w.limits or limit_state.new(w)
    noted.states, noted.line_offsets = nil, nil
end

-- Returns false if no line waits at the limit or has a claim on it, and no limit is held. That is
-- the usual case, and one command finds it out.
local function is_contested(w, state)
    if state.is_contested == nil then
        local base, name = w.base, state.name
        state.is_contested = redis.call('EXISTS', base .. keys.TURNS_OF .. name,
                                        base .. keys.CLAIMS_OF .. name, base .. keys.HOLDS) > 0
    end
    return state.is_contested
end

-- Call it when a line begins to wait at the limit, or makes a claim on it.
function obstacles.contest(w, name)
    state_of(w, name).is_contested = true
end

local function count_free(w, state)
    if not state.limit.running then
        return huge
    end
    state.n_slots = state.n_slots or redis.call('ZCARD', w.base .. keys.SLOTS_OF .. state.name)
    return state.limit.running - state.n_slots - limit_work.count_new_slots(w, state.name)
end

function obstacles.count_holders(w, name)
    return redis.call('ZCOUNT', w.base .. keys.SLOTS_OF .. name, '-inf', '0')
end

-- Returns the sum of the costs of the tasks that have a slot and have not started.
local function count_promised(w, state)
    local noted = w.limits or limit_state.new(w)
    if not state.promised then
        local key, sum = w.base .. keys.SLOTS_OF .. state.name, 0
        local found = redis.call('ZRANGEBYSCORE', key, '-inf', '0', 'WITHSCORES',
                                 'LIMIT', '0', num(PROMISES_READ))
        for i = 2, #found, 2 do
            sum = sum + math.max(-found[i], 1)
        end
        state.promised = #found < 2 * PROMISES_READ and sum
            or sum * obstacles.count_holders(w, state.name) / PROMISES_READ
    end
    return state.promised + (noted.promised and noted.promised[state.name] or 0)
end

-- Returns when the hold of the limit ends, or nil if it is not held.
function obstacles.held_until(w, name, now)
    local noted = w.limits or limit_state.new(w)
    local key, state = w.base .. keys.HOLDS, state_of(w, name)
    if noted.has_holds == nil then
        noted.has_holds = redis.call('ZCARD', key) > 0
    end
    if noted.has_holds and not state.held_until then
        state.held_until = math.max(redis.call('ZSCORE', key, name) or 0,
                                    redis.call('ZSCORE', key, limits.plain_name(name)) or 0)
    end
    return noted.has_holds and state.held_until > now and state.held_until or nil
end

-- Returns how many more tasks the limit's `running` allows, and how much is left of its rate.
function obstacles.room(w, name, now)
    local state = state_of(w, name)
    local limit = state.limit
    if limit.closed_by or obstacles.held_until(w, name, now) then
        return 0, 0
    end
    return math.max(count_free(w, state), 0), limit.rate and math.max(
        rates.room(rates.of(w, name, limit, now)) - count_promised(w, state), 0) or huge
end

-- Returns a head for the first task that the call has left in a line, or nil if there is none.
function obstacles.head_of(w, line, at, rank)
    local noted = w.limits or limit_state.new(w)
    local offset = num(noted.line_offsets and noted.line_offsets[line.name] or 0)
    local first = redis.call('ZRANGE', w.base .. keys.LINE_OF .. line.name, offset, offset,
                             'WITHSCORES')
    return first[1] and {line = line, id = first[1], score = first[2] + 0, at = at, rank = rank}
end

-- Returns what the task costs at one of its limits. No rate counts a workflow that wakes.
function obstacles.cost_at(w, head, name)
    if head.line.is_waking then
        return 0
    elseif head.costs == nil then
        head.costs = match(redis.call('HGET', w.base .. keys.STATE, head.id) or '',
                           ' costs=(%S+)') or false
    end
    return costs.of(head.costs, limits.index_in(head.line, name))
end

-- Returns true if the limit is the key of a session, and its blocker waits for its children.
function obstacles.awaits_children(w, name)
    local state = state_of(w, name)
    if state.awaits_children == nil then
        local r = state.limit.session and ({sessions.blocker(w.base, name)})[2]
        state.awaits_children = r and r.status == 'QUEUED' and sessions.awaits_children(r) or false
    end
    return state.awaits_children
end

-- Returns true if a task in the order of the limit `name` lets later ones pass, because its line waits at
-- another limit that awaits_children(). Those children may need `name`.
local function lets_pass(w, name, id)
    local state = state_of(w, name)
    local noted = w.limits
    state.lines = state.lines or {}
    if not state.lines[id] then
        local text = redis.call('HGET', w.base .. keys.STATE, id)
        state.lines[id] = limits.parse_line(text and limit_order.line_of(records.decode(text)) or '')
        noted.n_order_reads = (noted.n_order_reads or 0) + 1
    end
    local line = state.lines[id]
    for i = 1, line.keeps_place and 0 or #line do
        if line[i] ~= name and obstacles.awaits_children(w, line[i])
            and rounds.score_of(rounds.of(w, w.base .. keys.TURNS_OF .. line[i]), line.name) then
            return true
        end
    end
    return false
end

-- Returns the id and the score of the first task in the order of a limit that lets nobody pass. Returns nil
-- if there is none, or if it stands behind PASSED_MAX that do. The task `asker` is not tested.
function obstacles.first_in_order(w, name, asker)
    local own = redis.call('ZRANGE', w.base .. keys.LINE_OF .. name, '0', '0', 'WITHSCORES')
    for rank = 0, PASSED_MAX - 1 do
        local at = rank == 0 and '0' or num(rank)
        local other = redis.call('ZRANGE', w.base .. keys.NAMING_OF .. name, at, at, 'WITHSCORES')
        if not other[1] or own[1] and (own[2] + 0 < other[2] + 0
                                       or own[2] == other[2] and is_before(own[1], other[1])) then
            return own[1], own[1] and own[2] + 0
        elseif other[1] == asker or not lets_pass(w, name, other[1]) then
            return other[1], other[2] + 0
        end
    end
end

-- Returns a task that comes before the task `id` in the order of the limit, or a false value.
local function task_ahead(w, name, id, score)
    local first, its_score = obstacles.first_in_order(w, name, id)
    return first and first ~= id
        and (its_score < score or its_score == score and is_before(first, id)) and first
end

-- Returns how many slots of the limit, and how much of its rate, the task has to leave to others:
-- to the oldest senior with a claim, and to the first line that waits there. A line of a lower
-- priority gets nothing.
local function kept_for_others(w, state, head)
    local name, line, n_slots, cost = state.name, head.line, 0, 0
    local own = head.rank and rounds.is_senior(head.rank) and head.rank
    local claimant, rank = rounds.first(rounds.of(w, w.base .. keys.CLAIMS_OF .. name))
    local rivals = {claimant and claimant ~= line.name
                    and rank <= (own or line.band + rounds.FIRST_TAG) and claimant or nil}
    if name ~= head.at and not own then
        local first = rounds.first(rounds.of(w, w.base .. keys.TURNS_OF .. name))
        rivals[#rivals + 1] = first ~= rivals[1] and first
            and limits.parse_line(first).band <= line.band and first or nil
    end
    for _, rival in ipairs(rivals) do
        local its_head = state.limit.rate and obstacles.head_of(w, limits.parse_line(rival))
        n_slots, cost = n_slots + 1, cost + (its_head and obstacles.cost_at(w, its_head, name) or 0)
    end
    return n_slots, cost
end

-- Returns the band from which on no line gets anything of the limit's rate, because the first line
-- that waits there or has a claim costs more than `room`. Returns infinity if there is no such line.
function obstacles.band_kept_from(w, name, room)
    local rate, band = limits.of(w, name).rate, huge
    for _, set in ipairs(rate and {keys.TURNS_OF, keys.CLAIMS_OF} or {}) do
        local first = rounds.first(rounds.of(w, w.base .. set .. name))
        local head = first and obstacles.head_of(w, limits.parse_line(first))
        if head and min(obstacles.cost_at(w, head, name), rate) > room then
            band = min(band, head.line.band)
        end
    end
    return band
end

-- Tests one limit. Returns nil, or the values 2 to 4 that are listed at obstacles.find.
local function obstacle_at(w, state, head, now)
    local name, limit = state.name, state.limit
    if limit.is_homeless then
        w.limits.homeless = w.limits.homeless or {}
        w.limits.homeless[name] = true
    end
    if limit.closed_by then
        return limit.closed_by
    end
    local is_wanted = is_contested(w, state)
    local held_until = is_wanted and obstacles.held_until(w, name, now)
    if held_until then
        return 'hold', held_until
    end
    local has_slot = head.has_slot and head.has_slot[name]
    local n_free, n_kept, kept = has_slot and huge or count_free(w, state), 0, 0
    if n_free < 1 then
        return 'running'
    elseif limit.running == 1 and not has_slot then
        local ahead = not head.line.keeps_place and task_ahead(w, name, head.id, head.score)
        if ahead then
            return 'order', nil, ahead
        end
    elseif is_wanted and (limit.running or limit.rate) then
        n_kept, kept = kept_for_others(w, state, head)
    end
    if n_free <= n_kept then
        return 'turn'
    end
    local cost = limit.rate and obstacles.cost_at(w, head, name) or 0
    if cost > 0 then
        local rate, promised = rates.of(w, name, limit, now), count_promised(w, state)
        local lacks, room_at = rates.lacks(rate, cost, promised + kept)
        if lacks then
            return rates.lacks(rate, cost, 0) and 'rate'
                or rates.lacks(rate, cost, promised) and 'running' or 'turn', room_at
        end
    end
end

-- Finds a limit that stops the first task of a line. It tests the limit at which the line waits,
-- and then the others. Returns nil if the task may take its slots. Otherwise returns:
--   1. the name of the limit
--   2. the reason: the limit's closed_by, or 'hold'; 'running' or 'rate' if that value is used up;
--      'turn' if the room is kept for another line; or 'order' if an earlier task comes first
--   3. the time when there will be room, if a rate or a hold tells it
--   4. with 'order', the id of the task that comes first
function obstacles.find(w, head, now)
    local line, at = head.line, head.at
    for i = at and 0 or 1, #line do
        local name = line[i] or at
        if i == 0 or name ~= at then
            local reason, room_at, ahead = obstacle_at(w, state_of(w, name), head, now)
            if reason then
                return name, reason, room_at, ahead
            end
        end
    end
end

-- Returns how many tasks of a line may start together, up to `most`, if its first task may. That
-- is more than one only if the line has one limit, without a rate, and no other line wants it.
function obstacles.count_together(w, line, most)
    local state = most > 1 and not line[2] and state_of(w, line[1])
    if not state or state.limit.rate or state.limit.running
        and redis.call('EXISTS', w.base .. keys.NAMING_OF .. line[1]) == 1 then
        return 1
    end
    return min(most, count_free(w, state))
end

-- Returns true if a limit of the task has running=1, and an earlier task comes first there. `score`
-- is what the task had in its line.
function obstacles.is_out_of_order(w, id, r, score)
    for _, name in ipairs(limits.names(r.limits)) do
        if limits.of(w, name).running == 1 and not r.keeps_place
            and r.times_failed == r.earlier_failures and task_ahead(w, name, id, score + 0) then
            return true
        end
    end
    return false
end

local function stops_holder(w, name, cost, now, has_slot)
    local limit, slots = limits.of(w, name), w.base .. keys.SLOTS_OF .. name
    return limit.closed_by or obstacles.held_until(w, name, now)
        or limit.running and not has_slot and limit.running
            <= redis.call('ZCOUNT', slots, '(0', '+inf') + limit_work.count_new_starts(w, name)
        or limit.rate and cost > 0 and rates.lacks(rates.of(w, name, limit, now), cost, 0)
end

-- Returns true if a task that has its slots must not start now, and has to go back to its line. A
-- limit may have been lowered, paused or held since the task took them.
function obstacles.stop_holder(w, id, r, now)
    for i, name in ipairs(limits.names(r.limits)) do
        if stops_holder(w, name, r.is_waking and 0 or costs.of(r.costs, i), now) then
            return true
        end
    end
    local score = turns.score_of(r.next, slot_taking.turn_of_holder(w, id, r))
    return obstacles.is_out_of_order(w, id, r, score)
end

-- The same for the step of `head`, which has a promise (features/limits/step_slots.lua).
function obstacles.stop_step(w, head, now)
    for i, name in ipairs(head.line) do
        if stops_holder(w, name, costs.of(head.costs, i), now, head.has_slot[name]) then
            return true
        end
    end
    return false
end

-- Returns the id of a task that has a slot of the limit, or nil. It is a task that has not
-- started, or else the one that has run longest.
function obstacles.slot_holder(w, name)
    return match(redis.call('ZRANGE', w.base .. keys.SLOTS_OF .. name, '0', '0')[1] or '', '^[^#]+')
end

return obstacles
