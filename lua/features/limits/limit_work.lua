-- Bounds the work that one call does for limits, and writes the slots and rates that the call has
-- changed. features/limits/limits.lua explains slots and lines.
local keys = require 'base.keys'
local writer = require 'base.writer'
local limit_state = require 'features.limits.limit_state'
local limits = require 'features.limits.limits'
local rates = require 'features.limits.rates'

local NAMES_STEP = 40 -- how many limits the tasks of one call may name; each costs up to 80 us
local FOLLOW_WRITES = {keys.LINES, keys.READY, keys.TIMERS, keys.WAKE} -- see lines.follow()

local limit_work = {}

-- Counts a task's limits against the budget of the call, and sets w.is_spent when the
-- budget is used up. A verb that chooses its own tasks, such as assign, then takes no further
-- task.
function limit_work.charge(w, line)
    local noted = w.limits or limit_state.new(w)
    noted.n_charged = (noted.n_charged or 0) + #limits.names(line)
    w.is_spent = noted.n_charged >= NAMES_STEP
end

-- Returns true if a line waits at one of the limits in the list `names`.
function limit_work.are_awaited(base, names)
    local sets = {}
    for i = 1, #names do
        sets[i] = base .. keys.TURNS_OF .. names[i]
    end
    return #sets > 1000 or redis.call('EXISTS', unpack(sets)) > 0
end

-- noted.freed and noted.taken collect the changes of the sets :slots, which cost less here than
-- in the writer. Each is a list of limits, and maps each of them to the arguments of its command.
local function arguments_for(changes, name)
    local arguments = changes[name]
    if not arguments then
        arguments = {nil, nil}
        changes[name], changes[#changes + 1] = arguments, name
    end
    return arguments
end
limit_work.arguments_for = arguments_for

-- A key of a wrong type holds no slots, and lets no task start. So its error is ignored here.
local function write_slots(base, command, changes)
    for i = 1, #changes do
        local key, arguments = base .. keys.SLOTS_OF .. changes[i], changes[changes[i]]
        local n = #arguments
        for at = 1, n, 1000 do -- unpack() fails on very long lists
            redis.pcall(command, key, unpack(arguments, at, at + 999 < n and at + 999 or n))
        end
    end
end

-- Notes a slot for the task `id`. Returns the arguments of the limit in noted.taken.
function limit_work.add_slot(w, name, score, id)
    local noted = w.limits or limit_state.new(w)
    noted.taken = noted.taken or {}
    local arguments = noted.taken[name] or arguments_for(noted.taken, name)
    local n = #arguments
    arguments[n + 1], arguments[n + 2] = score, id
    return arguments
end

-- Returns how many slots of the limit the call has given out.
function limit_work.count_new_slots(w, name)
    local noted = w.limits or limit_state.new(w)
    local arguments = noted.taken and noted.taken[name]
    return arguments and #arguments / 2 - (arguments.n_holders or 0) or 0
end

-- Returns how many runs the call has started at the limit.
function limit_work.count_new_starts(w, name)
    local noted = w.limits or limit_state.new(w)
    local arguments = noted.taken and noted.taken[name]
    return arguments and #arguments / 2 - (arguments.n_promises or 0) or 0
end

-- Fails if a key has a wrong type that the call will write after its other writes.
function limit_work.check_types(w)
    local noted = w.limits or limit_state.new(w)
    if noted.rates then
        rates.check_types(w)
    end
    for _, name in ipairs(noted.touched and FOLLOW_WRITES or {}) do
        writer.check_type(w.base .. name, 'zset')
    end
end

-- Writes the slots and the rates. It lists the limits with freed slots in noted.opened, for
-- features/limits/lines.lua.
function limit_work.save(w, now)
    local noted = w.limits or limit_state.new(w)
    if noted.freed then
        write_slots(w.base, 'ZREM', noted.freed)
        for _, name in ipairs(noted.opened or {}) do
            arguments_for(noted.freed, name)
        end
        noted.opened, noted.freed = noted.freed, nil
    end
    if noted.taken then
        write_slots(w.base, 'ZADD', noted.taken)
        noted.taken, noted.promised = nil, nil
    end
    if noted.rates then
        rates.save(w, now)
    end
end

return limit_work
