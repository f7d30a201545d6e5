-- Says whether the first task of a line may pass its limits, and if not, what stops it.
-- features/limits.lua explains lines, slots and the order of a limit. features/gates.lua explains
-- arrivals and claims, and acts on the answer.
--
-- No function here writes, so the verbs why and fsck can ask the same questions.
local keys = require 'base.keys'
local num = require('base.numbers').num
local ranges = require 'base.ranges'
local turns = require 'base.turns'
local limits = require 'features.limits'

local sub = string.sub

local NOT_STARTED = '0' -- the score in :slots of a task whose run has not begun
local UNKNOWN = 0       -- in place of a time that cannot be known yet

local obstacles = {}

-- A burst is tested like a second rate, with fewer starts in a period that is shorter by the same
-- factor. For example, rate=100 per=60000 burst=10 also allows only 10 starts in 6000 ms. Returns
-- that period.
local function burst_period(limit)
    return math.ceil(limit.per * limit.burst / limit.rate)
end

-- Returns how many runs have started at the limit in the last `ms`.
local function count_starts(w, name, now, ms)
    return redis.call('ZCOUNT', w.base .. keys.STARTS_OF .. name, '(' .. num(now - ms), num(now))
end

-- Returns how many more tasks the limit has room for. The result is negative if the limit has
-- been lowered below what it has given out.
function obstacles.room(w, name, now)
    local limit, slots = limits.of(w, name), w.base .. keys.SLOTS_OF .. name
    local n_slots = redis.call('ZCARD', slots)
    local room = (limit.paused and 0 or limit.running or math.huge) - n_slots
    if limit.rate and room > 0 then
        local n_ready = n_slots > 0 and redis.call('ZCOUNT', slots, NOT_STARTED, NOT_STARTED) or 0
        room = math.min(room, limit.rate - n_ready - count_starts(w, name, now, limit.per))
        if limit.burst then
            room = math.min(room, limit.burst - n_ready
                                  - count_starts(w, name, now, burst_period(limit)))
        end
    end
    return room
end

-- Tests the task against a rate that allows `most` starts in any period of `ms`. Tasks that
-- have a slot and have not started count as if they started now.
--
-- Returns false if the task may start. Otherwise returns the time when there will be room,
-- or UNKNOWN if tasks that have not started fill the whole rate.
local function rate_full_until(w, name, id, now, most, ms)
    local slots, starts = w.base .. keys.SLOTS_OF .. name, w.base .. keys.STARTS_OF .. name
    local started = count_starts(w, name, now, ms)
    local excess = started + redis.call('ZCOUNT', slots, NOT_STARTED, NOT_STARTED) + 1 - most
    if redis.call('ZSCORE', slots, id) == NOT_STARTED then
        -- The task already has a slot, so both the ZCOUNT and the + 1 above have counted it.
        excess = excess - 1
    end
    if excess <= 0 then
        return false
    elseif excess > started then
        return UNKNOWN
    end
    -- There is room when the oldest `excess` starts have left the period.
    return tonumber(redis.call('ZRANGEBYSCORE', starts, '(' .. num(now - ms), '+inf', 'WITHSCORES',
                               'LIMIT', num(excess - 1), '1')[2]) + ms
end

-- Tests whether the limit has room for the task, and for `spare` further tasks. Returns nil
-- if it has. Otherwise returns the value that is used up, 'running' or 'rate'. After 'rate'
-- comes the time when there will be room, if that is known.
local function lack_of_room(w, name, head, now, spare)
    local limit, id = limits.of(w, name), head.id
    local slots = w.base .. keys.SLOTS_OF .. name
    if limit.running and redis.call('ZCARD', slots) + spare >= limit.running
        and not redis.call('ZSCORE', slots, id) then
        return 'running'
    end
    local at = limit.rate and rate_full_until(w, name, id, now, limit.rate - spare, limit.per)
    local burst_at = limit.burst and limit.rate
        and rate_full_until(w, name, id, now, limit.burst - spare, burst_period(limit))
    if at == UNKNOWN or burst_at == UNKNOWN then
        return 'rate', nil
    elseif at or burst_at then
        return 'rate', math.max(at or 0, burst_at or 0)
    end
end

-- Returns the id of a task that comes before `head` in the order of the limit, or nil. `head`
-- describes the first task of a line: see head_of(). Tasks that keep their place come first,
-- and have no order among themselves.
local function task_ahead(w, name, head)
    if head.keeps_place then
        return nil
    end
    for _, set in ipairs({keys.NAMING_OF, keys.LINE_OF}) do
        local first = redis.call('ZRANGE', w.base .. set .. name, '0', '0', 'WITHSCORES')
        local id, score = first[1], tonumber(first[2] or nil)
        if id and id ~= head.id
            and (score < head.score or score == head.score and turns.IN_BYTES and id < head.id) then
            return id
        end
    end
end

-- Returns true if a line in the set `key` began to wait before the line with this `arrival` (rule
-- 1 in features/gates.lua). `arrival` is nil for a line that does not wait yet, and such a line
-- comes after all others.
local function has_earlier_arrival(key, arrival)
    local first = ranges.first_score(key)
    return first and (not arrival or tonumber(first) < arrival)
end

-- Tests one limit. Returns nil if the limit lets the first task of the line (`head`) pass.
-- Otherwise returns the values 2 to 4 that are listed at obstacles.find.
local function obstacle_at(w, name, head, now)
    local limit, base = limits.of(w, name), w.base
    if limit.paused then
        return 'pause', nil
    end
    local reason, at = lack_of_room(w, name, head, now, 0)
    if limit.rate and reason ~= 'running' and sub(head.line, -2) == '!!' then
        return nil -- No rate holds a workflow that wakes.
    elseif reason or not (limit.running or limit.rate) then
        return reason, at
    elseif limit.running == 1 then
        local ahead = task_ahead(w, name, head)
        return ahead and 'order', nil, ahead
    elseif has_earlier_arrival(base .. keys.ARRIVALS_OF .. name, head.arrival) then
        return 'order', nil
    elseif has_earlier_arrival(base .. keys.CLAIMS_OF .. name, head.arrival) then
        -- An earlier line has a claim on this limit, so one slot has to stay free for that line.
        reason, at = lack_of_room(w, name, head, now, 1)
    end
    return reason and 'order', at
end

-- Returns a *head*, which describes a line and its first task. The caller passes that
-- task's id and score. A head has these fields:
--   line, names  the name of the line, and the list of its limits
--   id, score    the task
--   keeps_place  true if the tasks of this line keep their place
--   waits_at     the index in `names` of the limit at which the line waits, or nil
--   arrival      the line's arrival (features/gates.lua), or nil
function obstacles.head_of(w, line, id, task_score)
    local head = {line = line, names = limits.names(line), id = id,
                  score = tonumber(task_score or nil), keeps_place = sub(line, -1) == '!'}
    for i, name in ipairs(head.names) do
        local score = redis.call('ZSCORE', w.base .. keys.ARRIVALS_OF .. name, line)
        if score then
            head.waits_at = i
            head.arrival = limits.of(w, name).running ~= 1 and math.floor(score) or nil
        end
    end
    return head
end

-- Finds a limit that stops the first task of a line. `head` comes from head_of(). This tests
-- the limit for which the line already waits, and then the others in their order. Returns nil
-- if the head may pass. Otherwise returns:
--   1. the index of the limit in head.names
--   2. the reason: 'running' or 'rate' if that value is used up, 'pause', or 'order' if there is
--      room and another task comes first
--   3. the time when there will be room, if a rate tells it
--   4. the id of the task that comes first, if the limit has running=1
function obstacles.find(w, head, now)
    for k = head.waits_at and 0 or 1, #head.names do
        local i = k == 0 and head.waits_at or k
        if k ~= head.waits_at then
            local reason, at, ahead = obstacle_at(w, head.names[i], head, now)
            if reason then
                return i, reason, at, ahead
            end
        end
    end
end

-- Returns the id of a task that has a slot of the limit, or nil. It is a task that has not
-- started, or else the one that has run longest.
function obstacles.slot_holder(w, name)
    return redis.call('ZRANGE', w.base .. keys.SLOTS_OF .. name, '0', '0')[1]
end

return obstacles
