-- Lets a new task pass its limits without a line. A line only orders the tasks that compete for a
-- limit. So a task that is due when it is queued gets its slots at once, if each of its limits has
-- room and no other task wants that room. Read features/limits.lua first.
--
-- The rule that must not break: such a task would also have passed at the first look of
-- features/gates.lua, and it has the same slots and the same record as if it had.
local keys = require 'base.keys'
local num = require('base.numbers').num
local put = require('base.writer').put
local gates = require 'features.gates'
local limits = require 'features.limits'
local obstacles = require 'features.obstacles'

local PASSES_STEP = 40 -- how many tasks of a call pass at once; the others enter their lines

local newcomers = {}

-- Returns how many new tasks may pass the limit at once. A limit without settings lets none pass
-- here, because features/gates.lua has to note it in :unset.
local function room_at(w, name, now)
    local base = w.base
    local room = limits.of(w, name).is_set and obstacles.room(w, name, now) or 0
    if room <= 0 then
        return 0
    end
    local line = base .. keys.LINE_OF .. name
    local n_keys = redis.call('EXISTS', line, base .. keys.NAMING_OF .. name,
                              base .. keys.ARRIVALS_OF .. name, base .. keys.CLAIMS_OF .. name)
    -- Tasks that are due later do not want the room.
    local is_free = n_keys == 0 or n_keys == 1 and redis.call('EXISTS', line) == 1
        and redis.call('ZCOUNT', line, '-inf', '(' .. num(now + 1)) == 0
    return is_free and room or 0
end

-- Gives the slots to the new task with the record `r`, if it is due now and may pass at once.
-- `turn` is the turn that the task would have in its line. Returns true if the task has passed.
-- Otherwise the caller puts the task into its line, and then calls hold_back().
function newcomers.let_pass(w, id, r, turn, now)
    local names, rooms = limits.names(r.limits), w.rooms or {}
    w.rooms = rooms -- limit -> how many further tasks of this call may pass it at once
    if w.n_newcomers == PASSES_STEP then
        return false
    end
    for i = 1, #names do
        rooms[names[i]] = rooms[names[i]] or room_at(w, names[i], now)
        if rooms[names[i]] == 0 then
            return false
        end
    end
    for i = 1, #names do
        local slots = w.base .. keys.SLOTS_OF .. names[i]
        put(w, 'ZADD', slots, '0', id)
        rooms[names[i]], w.checked[slots] = rooms[names[i]] - 1, true
    end
    w.n_newcomers = (w.n_newcomers or 0) + 1
    r.slot, r.passed_under = num(now), limits.settings_of(w, r.limits)
    r.turn_in_line = turn > 0 and num(turn) or nil
    return true
end

-- Notes that a new task waits for the limits of `line`, so that no later task of the call gets
-- ahead of it.
function newcomers.hold_back(w, line)
    local names = limits.names(line)
    w.rooms = w.rooms or {}
    for i = 1, #names do
        w.rooms[names[i]] = 0
    end
end

-- Returns true if a single new task with the limits of `line` may start now.
function newcomers.may_start(w, line, now)
    for _, name in ipairs(limits.names(line)) do
        local most = limits.of(w, name).waiting
        if room_at(w, name, now) == 0 or most and limits.count_backlog(w, name) >= most then
            return false
        end
    end
    return true
end

-- Gives the slots to a task that may_start() has allowed, and records its start like
-- limits.note_start. This writes to Redis at once, to keys whose types may_start() has proved.
function newcomers.start(w, id, line, fence, now)
    for _, name in ipairs(limits.names(line)) do
        redis.call('ZADD', w.base .. keys.SLOTS_OF .. name, num(now), id)
        if limits.of(w, name).rate then
            redis.call('ZADD', w.base .. keys.STARTS_OF .. name, num(now), fence .. ' ' .. id)
            gates.forget_starts(w, name, now)
        end
    end
end

return newcomers
