-- Limits, a gate in front of the queue. A task that names limits stands in a line until
-- each of them has room. Then it gets a slot in all of them at once, and a place in the
-- queue behind those that are there. This file moves tasks into and out of lines and
-- slots; features/gates.lua decides which of them pass.
--
-- A line (:line:LIMITS) holds the tasks that name the same limits, so that a million
-- tasks of a customer are one line. Each task that waits for a limit is in one of two
-- sets: in the line of that limit alone, or in :naming:LIMIT. Together they are the
-- limit's order, which counts where it says running=1.
--
-- A task has all of its slots or none, and waits for no limit while it has them. So no
-- change of a limit can make two tasks wait for each other. A task that has passed and
-- must pass again keeps its place instead (keeps=1): it stands in the line LIMITS!, and
-- with the score 0 in :naming of each limit, before all that have not begun. While it
-- is disabled it stands nowhere, but the record goes on saying keeps=1.
--
-- A task that has slots and has not begun may have to go back into its line. For that
-- its record says `under` which settings it passed, and where it `stood`: its turn, or
-- "first" if it kept its place.
local keys = require 'base.keys'
local num = require('base.numbers').num
local ranges = require 'base.ranges'
local turns = require 'base.turns'
local writer = require 'base.writer'
local put = require('base.writer').put
local placement = require 'task.placement'

local find, format, match = string.find, string.format, string.match

local limits = {}

local NAMES_STEP = 40 -- limits that the tasks of a call name: each takes up to 80 us
local LISTED = 1      -- in w.touched: this call puts the line into :lines
-- How long a parked task keeps its slots for the worker that sought it, in ms. This is
-- longer than the pause between two trials of a breaker.
local SOUGHT_MS = 90000

-- The names in 'api/acme+gpu'; a line of tasks that keep their place ends with !.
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
        for _, text in ipairs(redis.call('HMGET', w.base .. keys.LIMITS,
                                         match(name, '^[^/]+'), name)) do
            for key, value in pairs(limits.read_values(text)) do
                l[key], l.is_set = value > 0 and value or nil, true
            end
        end
        w.limits[name] = l
    end
    return l
end

-- Somebody is to look: at "=LINE", "+LIMIT", "*LINE", all lines behind that one, or "-ID",
-- a parked task that has slots.
function limits.touch(w, entry)
    w.touched = w.touched or {}
    w.touched[entry] = true
end

-- What is to be looked at is noted before anything changes: if an error cuts the
-- script off, the next one goes on.
function limits.mark_gates(w, now)
    local base = w.base
    writer.check_type(base .. keys.GATES, 'zset')
    writer.check_type(base .. keys.LINES, 'zset')
    writer.check_type(base .. keys.WAKE, 'zset')
    local entries, at = {}, num(now)
    for entry in pairs(w.touched) do
        entries[#entries + 1], entries[#entries + 2] = at, entry
    end
    for i = 1, #entries, 1000 do
        redis.call('ZADD', base .. keys.GATES, 'LT',
                   unpack(entries, i, math.min(i + 999, #entries)))
    end
    w.touched, w.is_gated = nil, true
end

local function line_name(r)
    return r.holds_slot and r.limits .. '!' or r.limits
end

-- The line in which a task with that record stands, or nil.
function limits.line_of(r)
    return r.limits and r.status == 'QUEUED'
        and not (r.slot or r.parked or r.disabled or r.open_parents) and line_name(r) or nil
end

-- How many tasks wait for the limit, also parked ones and those that are not due.
function limits.count_waiting(base, name)
    return redis.call('ZCARD', base .. keys.LINE_OF .. name)
        + redis.call('ZCARD', base .. keys.NAMING_OF .. name)
end

-- Returns how many tasks count against `waiting`, and how many new ones would get a slot at
-- once. If tasks wait although slots are free, new ones would wait as well. Where nothing
-- else is set all tasks have a slot, and wait until they begin.
function limits.count_backlog(w, name)
    local l, slots = limits.of(w, name), w.base .. keys.SLOTS_OF .. name
    local n = limits.count_waiting(w.base, name)
    if l.running then
        local free = l.running - redis.call('ZCARD', slots)
        local over = math.min(math.max(-free, 0), redis.call('ZCOUNT', slots, '0', '0'))
        return n + over, n == 0 and free or 0
    end
    return n + (l.rate and 0 or redis.call('ZCOUNT', slots, '0', '0')), 0
end

-- Do due tasks wait behind the RUNNING task, at a limit with running=1?
function limits.holds_up(w, r, now)
    for _, name in ipairs(limits.names(r.limits or '')) do
        for _, set in ipairs(limits.of(w, name).running == 1 and {keys.LINE_OF, keys.NAMING_OF} or {}) do
            if tonumber(ranges.first_score(w.base .. set .. name) or now + 1) <= now then
                return true
            end
        end
    end
    return false
end

-- The turn of a new task: behind all of the same ms (text) that name one of its limits.
-- Those that have passed in this ms are in the queue, and may come back.
function limits.next_turn(w, id, r, due, now)
    w.last_turns = w.last_turns or {}
    local names, turn = limits.names(r.limits), 0
    for _, name in ipairs(names) do
        local last = w.last_turns[name .. ' ' .. due]
        turn = math.max(turn, last and turns.turn_after(last.turn, last.id, id) or math.max(
            turns.next_turn(w.base .. keys.LINE_OF .. name, due, id),
            turns.next_turn(w.base .. keys.NAMING_OF .. name, due, id),
            tonumber(due) == now and turns.next_turn(placement.queued_set(w.base, {level = r.level}), due, id) or 0))
    end
    local own = {turn = turn, id = id}
    for _, name in ipairs(names) do
        w.last_turns[name .. ' ' .. due] = own
    end
    return turn
end

-- A worker has the task, or it leaves its slots: they are kept for nobody any more.
function limits.end_seeking(w, id, r)
    if r.sought_by and r.slot then
        put(w, 'ZREM', w.base .. keys.GATES, '-' .. id)
    end
    r.sought_by = nil
end

-- The task leaves its slots, or its line.
function limits.free_slots(w, id, r)
    local names = limits.names(r.limits)
    if not r.slot then
        limits.touch(w, '=' .. line_name(r))
    end
    for _, name in ipairs(names) do
        put(w, 'ZREM', w.base .. keys.SLOTS_OF .. name, id)
        if not r.slot and (#names > 1 or r.holds_slot) then
            put(w, 'ZREM', w.base .. keys.NAMING_OF .. name, id)
        end
        limits.touch(w, '+' .. name)
    end
    limits.end_seeking(w, id, r)
    r.slot, r.holds_slot, r.passed_under, r.turn_in_line = nil, nil, nil, nil
end

-- The field `under`: RUNNING,RATE,PER,BURST of each limit, or nil if none restricts anything.
function limits.settings_of(w, line)
    w.unders = w.unders or {}
    if w.unders[line] == nil then
        local all, is_set = limits.names(line), false
        for i, name in ipairs(all) do
            local l = limits.of(w, name)
            all[i] = format('%d,%d,%d,%d', l.running or 0, l.rate or 0, l.per or 0, l.burst or 0)
            is_set = is_set or l.running or l.rate
        end
        w.unders[line] = is_set and table.concat(all, '+') or false
    end
    return w.unders[line] or nil
end

-- Is the value lower than it was? was: text; 0 is no limit.
local function is_lower(value, was)
    return value and (was == '0' or value < tonumber(was))
end

-- Has one of its limits become stricter since the task got its slots?
function limits.is_tightened(w, r)
    if not r.slot or r.passed_under == limits.settings_of(w, r.limits) then
        return false
    end
    local read = string.gmatch(r.passed_under or '', '(%d+),(%d+),(%d+),(%d+)')
    for _, name in ipairs(limits.names(r.limits)) do
        local l, running, rate, per, burst = limits.of(w, name), read()
        if is_lower(l.running, running or '0') or is_lower(l.rate, rate or '0')
            or l.rate and (l.per > tonumber(per) or is_lower(l.burst, burst)) then
            return true
        end
    end
    return false
end

local function is_strict(w, r)
    for _, name in ipairs(limits.names(r.limits)) do
        if limits.of(w, name).running == 1 then
            return true
        end
    end
    return false
end

-- The task gives up its slots or its line, but not its place in the order. Returns the
-- turn that it had in its line, if it has passed.
function limits.step_back(w, id, r)
    local has_begun = r.status == 'RUNNING' or r.times_failed ~= r.earlier_failures
    local keeps = r.holds_slot or r.turn_in_line == 'first' or r.slot and has_begun and is_strict(w, r)
    local turn = r.slot and (tonumber(r.turn_in_line or 0) or 0)
    limits.free_slots(w, id, r)
    r.holds_slot = keeps and '1' or nil
    return turn
end

-- The task is about to be parked, as a worker lacks its function or key. It gives back
-- its slots, so that a function which nobody knows blocks no others. A worker that knows
-- it puts it into its line again, and notes its own name as `sought`. Then the task keeps
-- its slots for a while: otherwise the first worker could take them away each time.
function limits.park(w, id, r, now)
    local lease = r.sought_by and r.slot
        and redis.call('ZSCORE', w.base .. keys.WORKERS, r.sought_by)
    if lease and tonumber(lease) >= now then
        put(w, 'ZADD', w.base .. keys.GATES, num(now + SOUGHT_MS), '-' .. id)
        w.is_gated = true
    else
        limits.end_seeking(w, id, r)
    end
end

-- The task is about to be QUEUED, with that score if it stands in a line. Each run passes
-- the gate anew. A parked task keeps its place, and so does a retry with running=1.
-- r.is_new: it stood nowhere before.
function limits.line_up(w, id, r, score)
    if r.open_parents then
        limits.free_slots(w, id, r)
        return
    elseif r.disabled then
        limits.step_back(w, id, r)
        return
    elseif r.slot and r.status ~= 'RUNNING' and (r.sought_by or not r.parked) then
        return -- it has not begun
    end
    local names = limits.names(r.limits)
    for _, name in ipairs(r.slot and names or {}) do
        put(w, 'ZREM', w.base .. keys.SLOTS_OF .. name, id)
        r.holds_slot = limits.of(w, name).running == 1 and '1' or r.holds_slot
    end
    if r.slot then -- even nil makes the table of a new task grow
        r.passed_under, r.turn_in_line = nil, nil
    end
    r.slot, r.holds_slot = nil, r.parked and '1' or r.holds_slot
    for _, name in ipairs(names) do
        if #names > 1 or r.holds_slot then
            put(w, 'ZADD', w.base .. keys.NAMING_OF .. name, r.holds_slot and '0' or score, id)
        end
        if not r.is_new then -- it may have held up others
            limits.touch(w, '+' .. name)
        end
    end
    local entry = '=' .. line_name(r)
    if not r.parked and not (w.touched and w.touched[entry] == LISTED) then
        put(w, 'ZADD', w.base .. keys.LINES, '0', line_name(r)) -- once for many tasks
        limits.touch(w, entry)
        w.touched[entry] = LISTED
    end
end

-- A run begins.
function limits.note_start(w, id, r, now)
    r.passed_under, r.turn_in_line = nil, nil
    for _, name in ipairs(limits.names(r.limits)) do
        put(w, 'ZADD', w.base .. keys.SLOTS_OF .. name, num(now), id)
        if limits.of(w, name).rate then
            put(w, 'ZADD', w.base .. keys.STARTS_OF .. name, num(now),
                r.fence .. ' ' .. id)
            limits.touch(w, '+' .. name)
        end
    end
end

return limits
