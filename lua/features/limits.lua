-- Limits say how many tasks may run at once, start in a period, or wait. A task names its limits,
-- such as api/acme and gpu. It waits in a *line* until all of them have room. Then it *passes*:
-- it gets a *slot* in each of them, and enters the ordinary queue: see score_in_queue(). The task
-- gives the slots back when its run ends, so each run has to pass anew.
--
-- This file reads the values of limits, and moves tasks into lines and out of slots.
-- features/obstacles.lua says whether a task may pass, and features/gates.lua lets it pass. A new
-- task that need not wait never enters a line: see features/newcomers.lua.
--
-- A line holds the tasks that name exactly the same limits, and is called after them:
-- "api/acme+gpu". Only the first task of a line is ever tested, so a million tasks of one
-- customer cost no more than one.
--
-- A limit with running=1 also runs its tasks in order, whichever line they are in. So a
-- task that has passed and must pass again, such as a retry, can *keep its place*. It then
-- waits in a line whose name ends with "!", and comes before the tasks that have not passed.
-- Every limit keeps its order up to date, because it may get running=1 at any time.
--
-- No rate holds a workflow that wakes. So its line ends with "!!", and it stands behind no retry.
--
-- Keys. All but the first are sorted sets:
--   :limits        NAME or NAME/KEY -> its values, such as "running=5 rate=100 per=60000"
--   :line:LINE     the tasks of a line, by the time when they are due
--   :lines         the names of all lines
--   :naming:LIMIT  the tasks that wait for the limit but are not in :line:LIMIT. Such a task
--                  names further limits, is parked, or keeps its place. Its score is its due
--                  time, or 0 if it keeps its place
--   :slots:LIMIT   the tasks that have a slot. The score is the start of the task's run, or 0 if
--                  the run has not begun
--   :starts:LIMIT  the recent starts, if the limit has a rate
--   :gates         the lines and limits that features/gates.lua has to test: see touch()
--
-- So all tasks that wait for a limit are in :line:LIMIT or in :naming:LIMIT. These two sets,
-- merged by score, are called the *order* of the limit.
--
-- Fields of a record:
--   limits        the limits that the task names, sorted and joined with "+"
--   slot          the task has its slots. The value is its score in the ordinary queue
--   former_slot   what `slot` was before the task lost its slots without finishing a run
--   keeps_place   the task keeps its place: 2 for a workflow that wakes, and otherwise 1. It has
--                 no slot meanwhile. A disabled task is in no line, but keeps this field until it
--                 is enabled
--   passed_under  the values of its limits when the task passed: see is_tightened()
--   turn_in_line  the turn (base/turns.lua) that the task had in its line when it passed, or
--                 "first" if it was keeping its place. If the task is sent back before it
--                 starts, this field lets it return to the same position
--   sought_by     a worker that can run the parked task: see park()
--
-- The rule that must not break: a task has all of its slots or none, and it waits for no
-- limit while it has them. So two tasks never wait for each other's slots, however the
-- limits change.
local keys = require 'base.keys'
local memo = require 'base.memo'
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local ranges = require 'base.ranges'
local records = require 'base.records'
local turns = require 'base.turns'
local writer = require 'base.writer'
local put = require('base.writer').put
local placement = require 'task.placement'
local offers = require 'features.offers'

local format, match = string.format, string.match

local NAMES_STEP = 40   -- how many limits the tasks of one call may name; each costs up to 80 us
local SINGLE_READS = 3  -- how many limits a call reads one by one: see read_limit()
local SMALL_HASH = 32   -- entries of :limits
local NOT_STARTED = '0' -- the score in :slots of a task whose run has not begun
-- w.gate_entries has this value for a line, instead of true, once the call has added that line to
-- :lines. Then line_up() does not add the line again.
local LISTED = 1

-- How long a parked task keeps its slots until features/gates.lua checks that a worker can still run
-- it, in ms. This has to be longer than the longest pause between two trials of a circuit breaker.
local SOUGHT_MS = 90000

local limits = {}

limits.SOUGHT_MS = SOUGHT_MS
limits.NAMES_MAX = 3 -- how many limits a task may name

-- ---- Names and values -------------------------------------------------------------

-- Returns the list of the limits in the name of a line, or in r.limits. The caller must not
-- change the list.
limits.names = memo.of(function(line)
    local names = {}
    for name in string.gmatch(line, '[^+!]+') do
        names[#names + 1] = name
    end
    return names
end)

-- Returns the field `limits` as it stands in the text of a record, with a blank before it.
limits.pair_of = memo.of(function(line)
    return records.encode_pairs({limits = line})
end)

-- Returns the NAME of NAME/KEY.
local plain_name = memo.of(function(name)
    return match(name, '^[^/]+')
end)

-- Decodes an entry of :limits into a table of numbers. A missing entry gives an empty table.
function limits.read_values(text)
    local values = {}
    for key, value in string.gmatch(text or '', '(%l+)=(%d+)') do
        values[key] = tonumber(value)
    end
    return values
end

-- Encodes a table of values as an entry of :limits.
function limits.write_values(values)
    local words = {}
    for _, key in ipairs({'running', 'rate', 'per', 'burst', 'waiting', 'paused'}) do
        words[#words + 1] = values[key] and key .. '=' .. num(values[key])
    end
    return table.concat(words, ' ')
end

-- Takes the entries of NAME and of NAME/KEY in :limits, joined by a blank, and returns the table
-- that limits.of() describes.
local combined_values = memo.of(function(text)
    local limit = {}
    for key, value in pairs(limits.read_values(text)) do
        limit[key], limit.is_set = value > 0 and value or nil, true
    end
    limit.text = format('%d,%d,%d,%d', limit.running or 0, limit.rate or 0, limit.per or 0,
                        limit.burst or 0) .. (limit.paused and ',paused' or '')
    return limit
end)

-- Reads the values of a limit for limits.of(). A call that meets many keys reads the whole of
-- :limits, if that is small. Then the keys without an entry of their own share the values of NAME.
local function read_limit(w, name)
    local stored, plain = w.stored_limits, plain_name(name)
    if stored then
        return not stored[name] and name ~= plain and limits.of(w, plain)
            or combined_values((stored[plain] or '') .. ' ' .. (stored[name] or ''))
    end
    local key = w.base .. keys.LIMITS
    w.n_limits_read = (w.n_limits_read or 0) + 1
    if w.n_limits_read == SINGLE_READS + 1 and redis.call('HLEN', key) <= SMALL_HASH then
        local all = redis.call('HGETALL', key)
        w.stored_limits = {}
        for i = 1, #all, 2 do
            w.stored_limits[all[i]] = all[i + 1]
        end
        return read_limit(w, name)
    end
    local values = redis.call('HMGET', key, plain, name)
    return combined_values((values[1] or '') .. ' ' .. (values[2] or ''))
end

-- Returns the values that apply to a limit, and caches them for the call:
--   running    how many tasks may have a slot at once
--   rate, per  `rate` tasks may start in any `per` ms
--   burst      how many of those may start together
--   waiting    how many tasks may wait before queue_task refuses more
--   paused     1 if no task may pass
--   is_set     true if :limits has any value for the limit
--   text       the first four values as RUNNING,RATE,PER,BURST. A pause changes it, so that it
--              equals no r.passed_under
-- The caller must not change this table. NAME/KEY inherits each value that it lacks from NAME.
-- A stored 0 means "no limit", and is returned as nil.
function limits.of(w, name)
    local known = w.limits
    local limit = known and known[name]
    if not limit then
        w.limits = known or {}
        limit = read_limit(w, name)
        w.limits[name] = limit
    end
    return limit
end

-- Returns the present values of the line's limits as one text, for r.passed_under. The text has
-- RUNNING,RATE,PER,BURST for each limit, joined with "+", such as "5,0,0,0+0,100,60000,0".
-- Returns nil if none of the limits has `running` or `rate`, or is paused.
function limits.settings_of(w, line)
    local names = limits.names(line)
    if not names[2] then
        local limit = limits.of(w, names[1])
        return (limit.running or limit.rate or limit.paused) and limit.text
    end
    w.line_settings = w.line_settings or {}
    if w.line_settings[line] == nil then
        local texts, restricts = {}, false
        for i, name in ipairs(names) do
            local limit = limits.of(w, name)
            texts[i] = limit.text
            restricts = restricts or limit.running or limit.rate or limit.paused
        end
        w.line_settings[line] = restricts and table.concat(texts, '+') or false
    end
    return w.line_settings[line] or nil
end

-- Returns the pairs that the text of a record gains after its limits when the task passes them.
-- `turn` is the task's turn in its line, and `at` its score in the queue.
function limits.pairs_of_slots(w, line, turn, at)
    local settings = limits.settings_of(w, line)
    local text = settings and ' slot=' .. num(at) .. ' under=' .. settings or ' slot=' .. num(at)
    return turn > 0 and text .. ' stood=' .. num(turn) or text
end

-- Returns true if one of the line's limits has `running`.
function limits.takes_turns(w, line)
    local names = limits.names(line)
    for i = 1, #names do
        if limits.of(w, names[i]).running then
            return true
        end
    end
    return false
end

-- Returns the score in the queue for a task of `line` that passes now. With `running`, the task
-- joins the end of the queue, so that customers take turns, unless it has had its turn before.
-- Any other task stands where it would without limits.
function limits.score_in_queue(w, line, due, former_slot, now)
    local at = limits.takes_turns(w, line) and math.max(tonumber(former_slot or now), due) or due
    return math.max(math.min(at, now), 1) -- A slot of 0 would read as none.
end

-- Returns true if the present `value` of a limit is stricter than its old value `was`. `was` is
-- text, and '0' means that there was no limit.
local function is_lower(value, was)
    return value and (was == '0' or value < tonumber(was))
end

-- Returns true if one of the task's limits has running=1.
local function runs_in_order(w, r)
    for _, name in ipairs(limits.names(r.limits)) do
        if limits.of(w, name).running == 1 then
            return true
        end
    end
    return false
end

function limits.has_rate(w, r)
    for _, name in ipairs(limits.names(r.limits)) do
        if limits.of(w, name).rate then
            return true
        end
    end
    return false
end

-- Returns true if one of the task's limits has become stricter since the task got its
-- slots, or has got running=1 since the task was parked. The verbs assign and start then send
-- the task back to its line.
function limits.is_tightened(w, r)
    if not r.slot then
        return r.parked and not r.keeps_place and runs_in_order(w, r)
    elseif r.passed_under == limits.settings_of(w, r.limits) then
        return false
    end
    local next_old_values = string.gmatch(r.passed_under or '', '(%d+),(%d+),(%d+),(%d+)')
    for _, name in ipairs(limits.names(r.limits)) do
        local limit, running, rate, per, burst = limits.of(w, name), next_old_values()
        if limit.paused
            or is_lower(limit.running, running or '0') or is_lower(limit.rate, rate or '0')
            or limit.rate and (limit.per > tonumber(per) or is_lower(limit.burst, burst)) then
            return true
        end
    end
    return false
end

-- ---- The work of a call -----------------------------------------------------------

-- Counts a task's limits against the budget of the call, and sets w.is_spent when the
-- budget is used up. A verb that chooses its own tasks, such as assign, then takes no further
-- task.
function limits.charge(w, line)
    w.n_limits = (w.n_limits or 0) + #limits.names(line)
    w.is_spent = w.n_limits >= NAMES_STEP
end

-- Asks features/gates.lua to test whether tasks may pass, after the call has written its
-- changes. `entry` is one of:
--   =LINE   the first task of this line
--   +LIMIT  the lines that wait for this limit
--   *LINE   all lines whose names sort after LINE. A bare "*" means every line
--   -ID     this parked task, which gives back its slots if it still has them
function limits.touch(w, entry)
    w.gate_entries = w.gate_entries or {}
    w.gate_entries[entry] = true
end

-- Returns true if a line waits at one of the limits in the list `names`.
function limits.are_awaited(base, names)
    local sets = {}
    for i = 1, #names do
        sets[i] = base .. keys.ARRIVALS_OF .. names[i]
    end
    return #sets > 1000 or redis.call('EXISTS', unpack(sets)) > 0
end

-- w.freed and w.started collect the changes of the sets :slots, which cost less here than in the
-- writer. Each is a list of limits, and also maps each of them to the arguments of its command.
local function arguments_for(changes, name)
    local arguments = changes[name]
    if not arguments then
        arguments = {nil, nil}
        changes[name], changes[#changes + 1] = arguments, name
    end
    return arguments
end

-- A key of a wrong type holds no slots, and lets no task pass. So its error is ignored here.
local function write_slots(base, command, changes)
    for i = 1, #changes do
        local key, arguments = base .. keys.SLOTS_OF .. changes[i], changes[changes[i]]
        local n = #arguments
        for at = 1, n, 1000 do -- unpack() fails on very long lists
            redis.pcall(command, key, unpack(arguments, at, at + 999 < n and at + 999 or n))
        end
    end
end

local function check_gate_keys(base)
    writer.check_type(base .. keys.GATES, 'zset')
    writer.check_type(base .. keys.LINES, 'zset')
    writer.check_type(base .. keys.WAKE, 'zset')
end

-- Removes the slots that the call has given back. If lines wait for them, this lists their limits
-- in w.opened, and features/gates.lua passes the slots on at the end of the call. Until then :gates
-- has the entry "*", so that no waiting task is forgotten if an error stops the script.
local function save_freed(w, now)
    local freed = w.freed
    if limits.are_awaited(w.base, freed) then
        if not w.is_gated then
            check_gate_keys(w.base)
        end
        w.has_reminder = w.has_reminder
            or redis.call('ZADD', w.base .. keys.GATES, 'NX', num(now), '*') == 1
        w.opened, w.is_gated = w.opened or {}, true
        for i = 1, #freed do
            w.opened[#w.opened + 1] = freed[i]
        end
    end
    write_slots(w.base, 'ZREM', freed)
    w.freed = nil
end

-- Adds the entries that touch() has collected to :gates, due now.
local function save_gate_entries(w, now)
    local base = w.base
    check_gate_keys(base)
    local entries, at = {}, num(now)
    for entry in pairs(w.gate_entries) do
        entries[#entries + 1], entries[#entries + 2] = at, entry
    end
    for i = 1, #entries, 1000 do -- unpack() fails on very long lists
        redis.call('ZADD', base .. keys.GATES, 'LT',
                   unpack(entries, i, math.min(i + 999, #entries)))
    end
    w.gate_entries, w.is_gated = nil, true -- is_gated makes the flush call gates.open_gates
end

-- Writes what the call has collected for :gates and :slots. The flush calls this before the call's
-- other writes. So if an error stops the script halfway, the next call still finds the entries of
-- :gates, and no waiting task is forgotten.
function limits.save(w, now)
    if w.gate_entries then
        save_gate_entries(w, now)
    end
    if w.freed then
        save_freed(w, now)
    end
    if w.started then
        write_slots(w.base, 'ZADD', w.started)
        w.started = nil
    end
end

-- ---- The tasks that wait ----------------------------------------------------------

local line_name = placement.line_name

-- Returns the name of the line in which the task waits, or nil if it is in no line.
function limits.line_of(r)
    return r.limits and r.status == 'QUEUED'
        and not (r.slot or r.parked or r.disabled or r.open_parents) and line_name(r) or nil
end

-- Returns how many tasks wait for the limit. Parked tasks count, and so do tasks that are
-- not due yet.
function limits.count_waiting(base, name)
    return redis.call('ZCARD', base .. keys.LINE_OF .. name)
        + redis.call('ZCARD', base .. keys.NAMING_OF .. name)
end

-- Returns how many tasks count against the limit's value `waiting`, and how many slots are free
-- for new tasks. While any task waits, no slot counts as free, because a new task would have to
-- wait until that task has passed.
function limits.count_backlog(w, name)
    local limit, slots = limits.of(w, name), w.base .. keys.SLOTS_OF .. name
    local n = limits.count_waiting(w.base, name)
    if limit.paused then
        return n + redis.call('ZCOUNT', slots, NOT_STARTED, NOT_STARTED), 0
    elseif limit.running then
        local free = limit.running - redis.call('ZCARD', slots)
        -- A lowered limit may have given out too many slots. The surplus tasks will go back
        -- to their lines unless they have started, so they count as waiting.
        local surplus = math.min(math.max(-free, 0),
                                 redis.call('ZCOUNT', slots, NOT_STARTED, NOT_STARTED))
        return n + surplus, n == 0 and free or 0
    end
    -- A limit with neither `running` nor `rate` lets every task pass at once, so its line stays
    -- empty. For such a limit, the tasks that have passed count as waiting until they start.
    return n + (limit.rate and 0 or redis.call('ZCOUNT', slots, NOT_STARTED, NOT_STARTED)), 0
end

-- Returns true if this RUNNING task holds up others: one of its limits has running=1, and due
-- tasks wait for that limit.
function limits.holds_up(w, r, now)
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

-- queue_task calls this with the lines of all its tasks, before it writes. Usually none of their
-- limits has a set :naming. One command finds that out, and saves next_turn() one for each limit.
function limits.look_at_naming(w, lines)
    local sets, is_listed = {}, {}
    for _, line in pairs(lines) do
        local names = limits.names(line)
        for i = 1, #names do
            if not is_listed[names[i]] then
                sets[#sets + 1], is_listed[names[i]] = w.base .. keys.NAMING_OF .. names[i], true
            end
        end
    end
    w.lacks_naming = #sets <= 1000 and redis.call('EXISTS', unpack(sets)) == 0
end

-- Returns the turn that puts the task `id` after the tasks in the queue of its priority that are
-- due now. A call reads each queue only once.
local function turn_in_queue(w, id, priority, now)
    w.queue_lasts = w.queue_lasts or {}
    local last = w.queue_lasts[priority or '0']
    if not last then
        local key = placement.queued_set(w.base, {priority = priority})
        last, w.checked[key] = {turns.last_by(key, now)}, true
        w.queue_lasts[priority or '0'] = last
    end
    return last[2] and turns.turn_after(last[2], last[1], id) or 0
end

-- Returns the turn that puts the task `id` after the stored tasks in the order of the limit. `due`
-- is a number. The second result is a true value if a task stands before it in :line:LIMIT.
local function turn_in_order(w, id, name, due)
    local key = w.base .. keys.LINE_OF .. name
    local ahead, its_turn = turns.last_by(key, due)
    local turn = its_turn and turns.turn_after(its_turn, ahead, id) or 0
    w.checked[key] = true
    if not w.lacks_naming then
        turn = math.max(turn, turns.next_turn(w.base .. keys.NAMING_OF .. name, num(due), id))
    end
    return turn, ahead
end

-- Returns the turn (base/turns.lua) for a new task with limits. `due` is the ms in which the task
-- is due, as text. The turn puts the task after all tasks of that ms that share a limit with it.
-- If the task is due now, some of those tasks may have just passed their limits and moved to the
-- ordinary queue, from where they could return to their lines. So the turn then also puts the
-- task after the tasks in that queue.
--
-- The result is a table with the `turn` and the task's `id`. The caller may give further tasks of
-- the same line that turn, and then has to store the last one's id in the table. The field
-- is_behind is true if the task is known not to be the first of its line.
function limits.next_turn(w, id, r, due, now)
    local line, rows = r.limits, w.line_rows or {}
    local last_of = rows[due] or {} -- limit -> the result for its last task in this call
    w.line_rows, rows[due] = rows, last_of
    local names = limits.names(line)
    local own = last_of[names[1]]
    if own and own.line == line and (not names[2] or own == w.last_row) then
        own.turn, own.id = turns.turn_after(own.turn, own.id, id), id
        return own
    end
    local ms = due == num(now) and now or due + 0
    own = {turn = ms == now and turn_in_queue(w, id, r.priority, now) or 0, id = id, line = line,
           is_behind = false, score = false}
    for i = 1, #names do
        local name, turn, ahead = names[i]
        local last = last_of[name]
        if last then
            turn = turns.turn_after(last.turn, last.id, id)
        else
            turn, ahead = turn_in_order(w, id, name, ms)
            own.is_behind = ahead and name == line
        end
        own.turn, last_of[name] = turn > own.turn and turn or own.turn, own
    end
    w.last_row = own
    return own
end

-- ---- The moves of a task ----------------------------------------------------------

-- Clears r.sought_by, and cancels the entry of :gates that would take the task's slots away
-- later. park() explains both.
function limits.end_seeking(w, id, r)
    if not r.sought_by then
        return
    elseif r.slot then
        put(w, 'ZREM', w.base .. keys.GATES, '-' .. id)
    end
    r.sought_by = nil
end

-- Removes a task from the sets :slots of the limits of `line`. Other tasks may pass then.
function limits.give_back(w, id, line)
    local names = limits.names(line)
    w.freed = w.freed or {}
    for i = 1, #names do
        local ids = arguments_for(w.freed, names[i])
        ids[#ids + 1] = id
    end
end

-- Takes away the task's slots, or its place in the order of its limits if it has no slots.
-- moves.leave() takes the task out of the line itself.
function limits.free_slots(w, id, r)
    local names = limits.names(r.limits)
    limits.give_back(w, id, r.limits)
    if not r.slot then
        limits.touch(w, '=' .. line_name(r))
        for i = 1, (#names > 1 or r.keeps_place or r.parked) and #names or 0 do
            put(w, 'ZREM', w.base .. keys.NAMING_OF .. names[i], id)
        end
    end
    limits.end_seeking(w, id, r)
    r.slot, r.keeps_place, r.passed_under, r.turn_in_line = nil, nil, nil, nil
    if r.former_slot then
        r.former_slot = nil
    end
end

-- Returns true if a task that has its slots is *under way*, which means that its work has begun.
-- That is so in three cases:
-- - The task is running.
-- - A run of the task has failed, and the task is being retried.
-- - The task was already keeping its place when it last passed its limits.
--
-- The first case has an exception. If r.token is "-", the run was lost or released, and the task
-- is just being queued again. It keeps its old due time, which normally puts it at the front of
-- its line anyway. So such a task counts as under way only if one of its limits has running=1,
-- where the order has to be strict.
local function is_under_way(w, r)
    return r.status == 'RUNNING' and (r.token ~= '-' or runs_in_order(w, r))
        or r.times_failed ~= r.earlier_failures or r.turn_in_line == 'first'
end

-- Returns true if the task keeps its place when it gives back its slots. A task gives them back
-- when it has to run again, or when it is parked.
--
-- A task that is under way (see above) always keeps its place. Any other task keeps it only if
-- one of its limits had running=1 when the task passed. Only one task at a time can pass such a
-- limit. Under a wider limit, many tasks could keep their place at once. They would all get the
-- score 0, and so lose their order.
function limits.keeps_place(w, r)
    return is_under_way(w, r) or runs_in_order(w, r) and not limits.is_tightened(w, r)
end

-- Returns the turn (base/turns.lua) that the task had in its line, or nil if it has no slots.
function limits.turn_in_line(r)
    return r.slot and (tonumber(r.turn_in_line or 0) or 0)
end

-- Takes away the slots of a task that has to go back to its old position in its line. Unlike
-- free_slots(), this lets a task that is under way keep its place. Returns the turn that the task
-- had in its line, or nil if it had no slots.
function limits.step_back(w, id, r)
    local keeps_place = r.keeps_place or r.slot and is_under_way(w, r)
    local turn, former_slot = limits.turn_in_line(r), r.slot or r.former_slot
    limits.free_slots(w, id, r)
    r.keeps_place, r.former_slot = keeps_place and '1' or nil, former_slot
    return turn
end

-- Returns a live worker that has named the task's function and key, or nil. A call reads the
-- workers only once.
function limits.worker_for(w, r, task, now)
    w.served = w.served or offers.functions_served(w.base, now)
    return not r.zone_was_missing and w.served[payloads.asked_as(r, task)] or nil
end

-- Prepares a task for being parked, because a worker lacks its function, its key or a free process.
--
-- The task keeps its slots and its score if another live worker can run it. Otherwise the next task
-- of its line would pass and be parked, and so on, and the whole line would get ahead of the other
-- customers. A task that nobody can run gives back its slots (see line_up), so that it blocks no
-- others.
--
-- Redis does not know the functions of every worker. So a worker that takes a task out of parking
-- and has to put it back into its line also writes its name into r.sought_by. The task could
-- otherwise go round for ever between that worker and one that parks it.
function limits.park(w, id, r, task, now)
    local lease = r.sought_by and r.slot and not offers.is_resting(w.base, r.sought_by)
        and redis.call('ZSCORE', w.base .. keys.WORKERS, r.sought_by)
    local worker = lease and tonumber(lease) >= now and r.sought_by
        or r.slot and limits.worker_for(w, r, task, now)
    if worker then
        r.sought_by = worker
        put(w, 'ZADD', w.base .. keys.GATES, num(now + SOUGHT_MS), '-' .. id)
        w.is_gated = true
    else
        limits.end_seeking(w, id, r)
    end
end

-- Lets a task whose run was cut off keep its slots, as if it had not begun, and returns true. It
-- must pass anew if a rate has to count its next start, or if a limit was lowered or paused.
local function keep_slots(w, id, r)
    local names = limits.names(r.limits)
    for _, name in ipairs(names) do
        local limit = limits.of(w, name)
        if limit.rate or limit.paused or limit.running
            and redis.call('ZCARD', w.base .. keys.SLOTS_OF .. name) > limit.running then
            return false
        end
    end
    for _, name in ipairs(names) do
        put(w, 'ZADD', w.base .. keys.SLOTS_OF .. name, NOT_STARTED, id)
    end
    r.turn_in_line = is_under_way(w, r) and 'first' or nil
    r.passed_under = limits.settings_of(w, r.limits)
    return true
end

-- Prepares a task for becoming QUEUED: takes back its slots, and enters it in the order of
-- its limits with `score`. The caller then adds it to its line. `r` still has its old
-- status, and r.is_new is set if the task has just been created. Its value is 'behind' if the
-- task will not be the first of its line. Then that line needs no test.
--
-- A task that gives back its slots may keep its place: see keeps_place(). Call free_slots()
-- first if the task is to lose its place.
function limits.line_up(w, id, r, score)
    if r.open_parents then -- The task enters its line only when its parents have ended.
        limits.free_slots(w, id, r)
        return
    elseif r.disabled then
        limits.step_back(w, id, r)
        return
    elseif r.slot and r.status ~= 'RUNNING' and (r.sought_by or not r.parked) then
        -- The task has passed its limits and has not run since, so it keeps its slots. A task
        -- that is being parked keeps them only for the worker in r.sought_by: see park().
        return
    end
    local names = limits.names(r.limits)
    local was_cut_off = r.status == 'RUNNING' and r.token == '-' and score + 0 < r.next + 1
    if r.is_new == 'behind' and not names[2] or r.slot and was_cut_off and keep_slots(w, id, r) then
        return
    elseif r.slot then
        for _, name in ipairs(names) do
            put(w, 'ZREM', w.base .. keys.SLOTS_OF .. name, id)
        end
        r.keeps_place = limits.keeps_place(w, r) and '1' or nil
        if was_cut_off then
            r.former_slot = r.slot
        end
        r.slot, r.passed_under, r.turn_in_line = nil, nil, nil
    elseif r.is_waking and limits.has_rate(w, r) and not runs_in_order(w, r) then
        -- It has given up its place for its children, but must not stand behind tasks that wait
        -- for the rate.
        r.keeps_place = '1'
    end
    if r.keeps_place then
        r.keeps_place = r.is_waking and '2' or '1'
    end
    for _, name in ipairs(names) do
        if #names > 1 or r.keeps_place or r.parked then
            put(w, 'ZADD', w.base .. keys.NAMING_OF .. name, r.keeps_place and '0' or score, id)
        elseif not r.is_new then
            -- The task does not belong in :naming, but it may still be there from a time when it
            -- was parked.
            put(w, 'ZREM', w.base .. keys.NAMING_OF .. name, id)
        end
        if not r.is_new then
            -- This task may have held up others at the limit, so have them tested again.
            limits.touch(w, '+' .. name)
        end
    end
    local entry = not r.parked and r.is_new ~= 'behind' and '=' .. line_name(r)
    if entry and not (w.gate_entries and w.gate_entries[entry] == LISTED) then
        put(w, 'ZADD', w.base .. keys.LINES, '0', line_name(r))
        limits.touch(w, entry)
        w.gate_entries[entry] = LISTED
    end
end

-- Records the start of a run: as its score in :slots of each limit of `line`, and in :starts of
-- each limit that has a rate. Only now can such a limit work out when it will have room again. So
-- this also asks features/gates.lua, by touch(), to test the tasks that wait for that limit. No
-- rate counts a run without `fence`.
function limits.count_start(w, id, line, fence, now)
    local names, at = limits.names(line), num(now)
    w.started = w.started or {}
    for i = 1, #names do
        local name = names[i]
        local slots = arguments_for(w.started, name)
        local n = #slots
        slots[n + 1], slots[n + 2] = at, id
        if limits.of(w, name).rate then
            if fence then
                put(w, 'ZADD', w.base .. keys.STARTS_OF .. name, at, fence .. ' ' .. id)
            end
            limits.touch(w, '+' .. name)
        end
    end
end

-- Does the same for the task with the record `r`. A workflow that wakes has started before, so no
-- rate counts it.
function limits.note_start(w, id, r, now)
    limits.count_start(w, id, r.limits, not r.is_waking and r.fence, now)
    r.passed_under, r.turn_in_line = nil, nil
    if r.is_waking then
        r.is_waking = nil
    end
end

return limits
