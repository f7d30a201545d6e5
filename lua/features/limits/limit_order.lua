-- Counts the tasks that wait for a limit, and gives a new task its turn in the limit's order.
-- features/limits/limits.lua explains lines and that order.
local keys = require 'base.keys'
local num = require('base.numbers').num
local ranges = require 'base.ranges'
local turns = require 'base.turns'
local placement = require 'task.placement'
local limit_state = require 'features.limits.limit_state'
local limits = require 'features.limits.limits'

local find, line_name = string.find, placement.line_name

local NONE = {}

local limit_order = {}

-- Returns the name of the line in which the task waits, or nil if it is in no line.
function limit_order.line_of(r)
    return r.limits and r.status == 'QUEUED'
        and not (r.slot or r.parked or r.disabled or r.open_parents) and line_name(r) or nil
end

-- Returns how many tasks wait for the limit. Parked tasks count, and so do tasks that are
-- not due yet.
function limit_order.count_waiting(base, name)
    return redis.call('ZCARD', base .. keys.LINE_OF .. name)
        + redis.call('ZCARD', base .. keys.NAMING_OF .. name)
end

-- Returns true if this RUNNING task holds up others: one of its limits has running=1, and due
-- tasks wait for that limit.
function limit_order.holds_up(w, r, now)
    for _, name in ipairs(limits.names(r.limits or '')) do
        if limits.of(w, name).running == 1 then
            for _, set in ipairs({keys.LINE_OF, keys.NAMING_OF}) do
                if tonumber(ranges.first_score(w.base .. set .. name) or now + 1) <= now then
                    return true
                end
            end
        end
    end
    return false
end

-- queue_task calls this with the r.limits of all its tasks, before it writes. Returns the list of
-- their limits. Usually none of these has a set :naming, and in a backlog each has its own line.
-- Two commands find that out, and save next_turn() some for each limit.
function limit_order.survey(w, all)
    local noted = w.limits or limit_state.new(w)
    local names, naming, own, is_listed = {}, {}, {}, {}
    for _, line in pairs(all) do
        for _, name in ipairs(is_listed[line] and NONE or limits.names(line)) do
            if not is_listed[name] then
                local n = #names + 1
                names[n], naming[n], own[n] = name, w.base .. keys.NAMING_OF .. name,
                    w.base .. keys.LINE_OF .. name
                is_listed[name] = true
            end
        end
    end
    noted.lacks_naming = #names <= 1000 and redis.call('EXISTS', unpack(naming)) == 0
    noted.has_all_lines = noted.lacks_naming and #names > 1
        and redis.call('EXISTS', unpack(own)) == #names
    return names
end

-- Returns false if it is known that no limit of the group has the setting `waiting`.
function limit_order.may_bound_waiting(w)
    local noted = w.limits or limit_state.new(w)
    for _, text in pairs(noted.stored or NONE) do
        if find(text, 'waiting=', 1, true) then
            return true
        end
    end
    return not noted.stored
end

-- Returns the turn that puts the task `id` after the stored tasks in the order of the limit. `due`
-- is a number. The second result is a true value if a task stands before it in :line:LIMIT.
local function turn_in_order(w, id, name, key, due)
    local noted = w.limits or limit_state.new(w)
    w.checked[key] = true
    if noted.has_all_lines and redis.call('ZCOUNT', key, num(due), '+inf') == 0 then
        return 0, true -- This spares Redis the printing of a score.
    end
    local ahead, its_turn = turns.last_by(key, due)
    local turn = its_turn and turns.turn_after(its_turn, ahead, id) or 0
    if not noted.lacks_naming then
        turn = math.max(turn, turns.next_turn(w.base .. keys.NAMING_OF .. name, num(due), id))
    end
    return turn, ahead
end

-- Returns the turn (base/turns.lua) for a new task in `line`. `due` is the ms in which the task is
-- due, as text. The turn puts the task after all tasks of that ms that share a limit with it.
--
-- The result is a table with the `turn` and the task's `id`. The caller may give further tasks of
-- the same line that turn, and then has to store the last one's id in the table. The field
-- is_behind is true if the task is known not to be the first of its line. `key` is that of the
-- line, if it was read.
function limit_order.next_turn(w, id, line, due)
    local noted = w.limits or limit_state.new(w)
    local rows = noted.line_rows or {}
    local last_of = rows[due] or {} -- limit -> the result for its last task in this call
    noted.line_rows, rows[due] = rows, last_of
    local names = limits.names(line)
    local own = last_of[names[1]]
    if own and own.line == line and (not names[2] or own == noted.last_row) then
        own.turn, own.id = turns.turn_after(own.turn, own.id, id), id
        return own
    end
    own = {turn = 0, id = id, line = line, is_behind = false, score = false, key = nil,
           list = nil}
    for i = 1, #names do
        local name, turn, ahead = names[i]
        local last = last_of[name]
        if last then
            turn = turns.turn_after(last.turn, last.id, id)
        else
            local key = w.base .. keys.LINE_OF .. name
            turn, ahead = turn_in_order(w, id, name, key, due + 0)
            own.is_behind, own.key = ahead and name == line, name == line and key or nil
        end
        own.turn, last_of[name] = turn > own.turn and turn or own.turn, own
    end
    noted.last_row = own
    return own
end

return limit_order
