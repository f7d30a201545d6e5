-- Lists the open calls of a workflow, and says whose children have to stop although the workflow
-- itself is not being stopped. features/workflows/call_stops.lua stops them.
--
-- The field `calls` of the journal has a line "INDEX STATE DEADLINE SIGNAL" for each open call. A
-- call that a version up to 0.4 has opened has none. STATE is one of the constants below. A call
-- ends its children at DEADLINE, unless that is 0, and at SIGNAL, unless that is empty. The
-- record's call_deadline is the earliest deadline that has yet to take effect.
local keys = require 'base.keys'
local num = require('base.numbers').num
local put = require('base.writer').put

local format = string.format

local open_calls = {}

open_calls.OPEN, open_calls.STOPPED, open_calls.SIGNALLED = 'o', 's', 'g'

-- Returns the list of the calls. Each has index, state, deadline and signal.
function open_calls.read(base, id, r)
    local text = r.life and redis.pcall('HGET', base .. keys.JOURNAL_OF .. id, 'calls')
    local all = {}
    for index, state, deadline, signal in string.gmatch(type(text) == 'string' and text or '',
                                                        '(%d+) (%l) (%d+) ([^\n]*)\n') do
        all[#all + 1] = {index = index, state = state, deadline = deadline + 0, signal = signal}
    end
    return all
end

-- Stores the list, and sets r.call_deadline.
function open_calls.write(w, id, r, all)
    local lines, first = {}, nil
    for i, call in ipairs(all) do
        lines[i] = format('%s %s %d %s\n', call.index, call.state, call.deadline, call.signal)
        if call.state == open_calls.OPEN and call.deadline > 0 then
            first = math.min(first or call.deadline, call.deadline)
        end
    end
    r.call_deadline = first and num(first)
    put(w, lines[1] and 'HSET' or 'HDEL', w.base .. keys.JOURNAL_OF .. id, 'calls',
        lines[1] and table.concat(lines))
end

-- Removes the call with this index. Returns it, or nil if it is not listed.
function open_calls.close(w, id, r, index)
    local kept, closed = {}, nil
    for _, call in ipairs(open_calls.read(w.base, id, r)) do
        if call.index == index then
            closed = call
        else
            kept[#kept + 1] = call
        end
    end
    if closed then
        open_calls.write(w, id, r, kept)
    end
    return closed
end

-- Adds a call, in place of the one with its index.
function open_calls.add(w, id, r, new)
    local all = {new}
    for _, call in ipairs(open_calls.read(w.base, id, r)) do
        all[#all + 1] = call.index ~= new.index and call or nil
    end
    open_calls.write(w, id, r, all)
end

-- Gives `state` to the OPEN calls that `fits` accepts. Returns true if there were any.
function open_calls.set_state(w, id, r, state, fits)
    local all, has_changed = open_calls.read(w.base, id, r), false
    for _, call in ipairs(all) do
        if call.state == open_calls.OPEN and fits(call) then
            call.state, has_changed = state, true
        end
    end
    if has_changed then
        open_calls.write(w, id, r, all)
    end
    return has_changed
end

-- Returns the indexes of the calls whose children have to stop.
function open_calls.stopped(base, id, r)
    local indexes = {}
    for _, call in ipairs(open_calls.read(base, id, r)) do
        indexes[#indexes + 1] = call.state ~= open_calls.OPEN and call.index + 0 or nil
    end
    return indexes
end

-- Called when the workflow is requeued. Its next run requeues the children, and opens the calls
-- again with their deadlines. This also removes the calls that the requeue has cut off.
function open_calls.reopen(w, id, r)
    local old, all = open_calls.read(w.base, id, r), {}
    for _, call in ipairs(old) do
        call.state, call.deadline = open_calls.OPEN, 0
        all[#all + 1] = call.index + 0 < tonumber(r.step_count) and call or nil
    end
    if old[1] then
        open_calls.write(w, id, r, all)
    end
end

return open_calls
