-- Keeps the signals that have a name until a workflow's step with that name takes them.
--
-- They are in the hash :step:ID (features/workflows/steps.lua), in these fields:
--   named    a line "NUMBER TIME NAME" for each kept signal, the oldest first
--   nNUMBER  the data of a signal
--
-- Fields of a record: named_sent gives each signal its number, and named_kept counts the lines.
--
-- A step waits for the signal with its name, or else for those that step.extra lists: "done|error".
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local put = require('base.writer').put
local recent = require 'task.recent'
local steps = require 'features.workflows.steps'

local find, format, sub = string.find, string.format, string.sub

local NAME_MAX = 100

local signals = {}

-- Returns true if `name` may be the name of a signal. Users choose the names of steps by the same
-- rule.
function signals.is_name(name)
    return #name > 0 and #name <= NAME_MAX and not find(name, '[%c#]')
end

-- Returns the signals for which a WAITING step waits, as a text such as "done|error".
function signals.name_for(step)
    return step.extra or string.match(step.name, '^[^#]*')
end

-- Returns the set of the names of these signals.
function signals.names_for(step)
    local names, pattern = {}, step.extra and '[^|]+' or '.+'
    for name in string.gmatch(signals.name_for(step), pattern) do
        names[name] = true
    end
    return names
end

-- Returns the value of a WAITING step, with its list as the member `signals` unless that is its name.
-- Code that does not give the wait that name, as after a rollback, knows it by the list.
function signals.with_list(step, value)
    local is_named = step.extra and step.extra ~= string.match(step.name, '^[^#]*')
    return is_named and payloads.with_member(value or '{}', 'signals', step.extra) or value
end

local function read_lines(base, id, r)
    local lines = r.named_kept and redis.pcall('HGET', steps.key(base, id), 'named')
    return type(lines) == 'string' and lines or ''
end

-- Returns the kept signals, the oldest first. Each is a table with its name, its time, the field
-- that has its data, and the positions at which its line begins and ends.
function signals.kept(base, id, r)
    local all, lines = {}, read_lines(base, id, r)
    for from, number, time, name, after in string.gmatch(lines, '()(%d+) (%d+) ([^\n]+)\n()') do
        all[#all + 1] = {name = name, time = time + 0, field = format('n%s', number),
                         from = from, after = after}
    end
    return all, lines
end

function signals.keep(w, id, r, name, data, time, is_oldest)
    local key, lines = steps.key(w.base, id), read_lines(w.base, id, r)
    r.named_sent, r.named_kept = num((r.named_sent or 0) + 1), num((r.named_kept or 0) + 1)
    local line = format('%s %s %s\n', r.named_sent, num(time), name)
    put(w, 'HSET', key, 'named', table.concat(is_oldest and {line, lines} or {lines, line}))
    put(w, 'HSET', key, format('n%s', r.named_sent), data)
end

-- Deletes the unread signals of a schedule whose round has ended, so that none counts for the next
-- round. The keys of the senders stay, so that a repeated signal is still recognized.
function signals.drop_unread(w, id, r)
    local key = steps.key(w.base, id)
    if r.named_kept then
        for _, signal in ipairs((signals.kept(w.base, id, r))) do
            put(w, 'HDEL', key, signal.field)
        end
        put(w, 'HDEL', key, 'named')
        r.named_kept = nil
    end
    if steps.unheard(r) > 0 then
        steps.forget_signal(w, id, r)
        for n = (r.signals_heard or 0) + 1, tonumber(r.signals_sent) do
            put(w, 'HDEL', key, num(n))
        end
        r.signals_heard = r.signals_sent
    end
end

-- Returns a true value if a round of a schedule has ended, and the next one has not started. A
-- round includes its pauses and retries, and a run that was lost or released.
function signals.is_between_rounds(r)
    return recent.is_schedule(r) and r.status ~= 'RUNNING' and r.start > 0 and r.next > r.start
        and r.times_failed == r.earlier_failures
        and not (r.step_count or r.has_state or r.awaits or r.continued_since)
end

-- Returns true if a signal for the step is kept. It does not decode the lines, so that report stays
-- quick.
function signals.has(base, id, r, step)
    local lines = format('\n%s', read_lines(base, id, r))
    for name in pairs(signals.names_for(step)) do
        if find(lines, format('\n%%d+ %%d+ %s\n', (string.gsub(name, '%p', '%%%0')))) then
            return true
        end
    end
    return false
end

-- Brings the deadline of each WAITING step in `page` forward to when its signal came, so that a run
-- can end its waits in the order of their events. Signals of one ms get times in their order.
function signals.date_waits(base, id, r, page)
    local came, time = {}, 0
    for _, signal in ipairs((signals.kept(base, id, r))) do
        time = math.max(signal.time, time + 1)
        came[signal.name] = came[signal.name] or time
    end
    for _, step in ipairs(page) do
        local waits = step.kind == 'signal' and step.status == 'WAITING'
        for name in pairs(waits and signals.names_for(step) or {}) do
            if came[name] and (step.deadline == 0 or came[name] < step.deadline) then
                step.deadline = came[name]
            end
        end
    end
end

-- Returns the names of all signals that the task has not read, the oldest first. Those without a
-- name come last, as ''.
function signals.unread(base, id, r)
    local names = {}
    for i, signal in ipairs((signals.kept(base, id, r))) do
        names[i] = signal.name
    end
    for _ = 1, math.min(steps.unheard(r), steps.SIGNALS_MAX) do
        names[#names + 1] = ''
    end
    return names
end

local function is_for(step, names, signal)
    return names[signal.name] and (step.deadline == 0 or signal.time <= step.deadline)
end

-- Returns when the signal for `step` came, if the event that ends the WAITING step `rival` came
-- before it. That event is a signal or a deadline.
function signals.came_after(base, id, r, step, rival)
    local names, others = signals.names_for(step), rival.kind == 'signal' and signals.names_for(rival)
    local is_later
    for _, signal in ipairs((signals.kept(base, id, r))) do
        is_later = is_later or others and is_for(rival, others, signal)
            or rival.deadline > 0 and rival.deadline < signal.time
        if is_for(step, names, signal) then
            return is_later and signal.time
        end
    end
end

-- Removes the oldest signal that is for the step and came by the step's deadline. Returns its data,
-- or nil if there is no such signal. For a step that lists its signals, the data gets the member
-- signal_name.
function signals.take(w, id, r, step)
    local key, names = steps.key(w.base, id), signals.names_for(step)
    local all, lines = signals.kept(w.base, id, r)
    for _, signal in ipairs(all) do
        if is_for(step, names, signal) then
            put(w, 'HDEL', key, signal.field)
            put(w, 'HSET', key, 'named', sub(lines, 1, signal.from - 1) .. sub(lines, signal.after))
            r.named_kept = #all > 1 and num(#all - 1) or nil
            local data = redis.call('HGET', key, signal.field)
            return data and step.extra
                and payloads.with_member(data, 'signal_name', signal.name) or data or nil
        end
    end
end

return signals
