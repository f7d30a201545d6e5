-- Limits say how many tasks may run at once, start in a period, or wait. A task names its limits,
-- such as api/acme and gpu, and waits in a *line*. When a worker takes it, the task gets a *slot*
-- in each of its limits. It gives the slots back when its run ends.
--
-- This file reads the values of limits, and moves tasks into lines and into and out of slots.
-- features/limits/obstacles.lua says whether a task may start, features/limits/lines.lua where its
-- line stands, and assigning/serve.lua whose turn it is.
--
-- A line holds the tasks with exactly the same limits and priority, by their due times. It is
-- called after them: "api/acme+gpu", or "api/acme+gpu^5". Only the first task of a line is ever
-- tested, so a million tasks of one customer cost no more than one.
--
-- A limit with running=1 also runs its tasks in order, whichever line they are in. So a task that
-- has begun and must start again, such as a retry, can *keep its place*. It then waits in a line
-- whose name ends with "!", and comes before the tasks that have not begun. Every limit keeps its
-- order up to date, because it may get running=1 at any time.
--
-- No rate holds a workflow that wakes. So its line ends with "!!", and it stands behind no retry.
--
-- If a worker lacks the function of a task that another worker can run, the task moves to a line of
-- that function, "api/acme^~resize" or "api/acme^5~resize". It takes no slot, and blocks no others.
--
-- A *holder* is a task that has taken its slots and has not started: it is ASSIGNED, or a suspect,
-- or it was parked for its module or time zone. A rate keeps a holder's cost free. The limits are
-- tested again when it starts.
--
-- Keys. All but the first are sorted sets:
--   :limits        NAME or NAME/KEY -> its values, such as "running=5 rate=100 per=60000"
--   :line:LINE     the tasks of a line, by the time when they are due
--   :lines         the names of all lines
--   :naming:LIMIT  the tasks that wait for the limit but are not in :line:LIMIT: those of other
--                  lines, parked tasks and holders. The score is the task's due time, or 0 if it
--                  keeps its place
--   :slots:LIMIT   the tasks that have a slot. The score is the start of the task's run. For a
--                  holder, it is its cost with a minus sign
--   :unknown       the NAMEs that nobody has set, by the last time when a task named them
--   :known         a hash: each NAME that was ever set or deleted, with or without a key. With the
--                  entry "*", which the testing mode makes, every NAME is known
--
-- So all tasks that wait for a limit are in :line:LIMIT or in :naming:LIMIT. These two sets,
-- merged by score, are called the *order* of the limit. schema/record.toml explains the fields.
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
local costs = require 'features.limits.costs'
local offers = require 'features.fleet.offers'
local rates = require 'features.limits.rates'
local rounds = require 'features.limits.rounds'

local find, match = string.find, string.match

local NAMES_STEP = 40   -- how many limits the tasks of one call may name; each costs up to 80 us
local SINGLE_READS = 3  -- how many limits a call reads one by one: see read_limit()
local SMALL_HASH = 32   -- entries of :limits
local UNKNOWN_MAX = 100 -- how many limits :unknown lists
local NONE = {}
local SETTINGS = {'running', 'rate', 'per', 'burst', 'waiting', 'weight', 'paused'}

-- How long a parked task keeps its slots until assign checks that a worker can still run it, in ms.
-- This has to be longer than the longest pause between two trials of a circuit breaker.
local SOUGHT_MS = 90000

local limits = {}

limits.SINGLE_READS = SINGLE_READS
limits.NAMES_MAX = 4 -- how many limits a task may name
-- A setting that allows nothing. A stored 0 means no restriction.
limits.ZERO = 'zero'

-- ---- Names and values -------------------------------------------------------------

-- Returns a line as a table that the caller must not change. It lists the limits, and has:
--   name         the name of the line
--   band         its priority as a band (features/limits/rounds.lua)
--   keeps_place, is_waking  true if its name says so
--   has_keys     true if two or more of its limits have a key
--   fn, pool     for the line of a function: that function, and its pool
--                (features/limits/lines.lua)
limits.parse_line = memo.of(function(name)
    if not (find(name, '+', 1, true) or find(name, '^', 1, true) or find(name, '!', 1, true)) then
        return {name ~= '' and name or nil, name = name, band = 0}
    end
    local names, priority, pool, marks = match(name, '^([^^!]*)%^?([^~!]*)([^!]*)(.*)$')
    local line = {name = name, band = rounds.band_for(tonumber(priority) or 0),
                  keeps_place = marks ~= '' or nil, is_waking = marks == '!!' or nil,
                  has_keys = find(names, '/.*%+.*/') and true}
    if pool ~= '' then
        line.fn, line.pool = string.sub(pool, 2), pool
    end
    for limit in string.gmatch(names, '[^+]+') do
        line[#line + 1] = limit
    end
    return line
end)

-- Returns the position of a limit in a line, or nil.
function limits.index_in(line, name)
    for i = 1, #line do
        if line[i] == name then
            return i
        end
    end
end

-- Returns the list of the limits in the name of a line, or in r.limits. The caller must not
-- change the list.
limits.names = limits.parse_line

-- Returns the fields `limits` and `costs` as they stand in the text of a record.
function limits.pairs_of(names, task_costs)
    local text = #names > 150 and records.encode_pairs({limits = names}) or ' limits=' .. names
    return task_costs and text .. ' costs=' .. task_costs or text
end

-- Gives a record other limits. Those that stay keep their costs.
function limits.change(r, names)
    local given = {}
    for _, name in ipairs(r.costs and names and limits.names(names) or NONE) do
        local i = limits.index_in(limits.names(r.limits), name)
        given[name] = i and costs.of(r.costs, i)
    end
    r.limits, r.costs = names, next(given) and costs.encode(limits.names(names), given) or nil
end

-- Returns the NAME of NAME/KEY.
local function plain_name(name)
    local slash = find(name, '/', 1, true)
    return slash and string.sub(name, 1, slash - 1) or name
end
limits.plain_name = plain_name

-- Decodes an entry of :limits into a table of numbers and ZERO. A missing entry gives an empty
-- table.
function limits.read_values(text)
    local values = {}
    for key, value in string.gmatch(text or '', '(%l+)=(%w+)') do
        values[key] = value == limits.ZERO and value or tonumber(value)
    end
    return values
end

-- Encodes a table of values as an entry of :limits.
function limits.write_values(values)
    local words = {}
    for _, key in ipairs(SETTINGS) do
        local value = values[key]
        words[#words + 1] = value == limits.ZERO and key .. '=zero'
            or value and key .. '=' .. num(value)
    end
    return table.concat(words, ' ')
end

-- Takes the entries of NAME and of NAME/KEY in :limits, joined by a blank, and returns the table
-- that limits.of() describes.
local combined_values = memo.of(function(text)
    local limit = {is_set = true}
    for key, value in pairs(limits.read_values(text)) do
        limit[key] = value == limits.ZERO and 0 or value > 0 and value or nil
    end
    limit.closed_by = limit.paused and 'pause' or (limit.running == 0 or limit.rate == 0) and 'zero'
    limit.rate = limit.per and limit.rate ~= 0 and limit.rate or nil
    return limit
end)

local UNKNOWN = {closed_by = 'unset'}

-- Returns true if versions up to 0.3, which have no :known, have used the NAME: a task has named it,
-- or one of its keys has settings.
local function was_in_use(base, name)
    if redis.call('ZSCORE', base .. keys.UNSET, name) then
        return true
    end
    local entries = redis.call('HSCAN', base .. keys.LIMITS, '0', 'COUNT', '200')[2]
    for i = 1, #entries, 2 do
        if plain_name(entries[i]) == name then
            return true
        end
    end
    return false
end

-- Takes the entries of NAME and of NAME/KEY in :limits, which may be missing. A limit without either
-- restricts nothing if its NAME is known, and otherwise lets nothing start.
local function values_for(w, plain, of_name, of_key)
    if of_name or of_key or find(plain, '^~') then -- A pool restricts nothing.
        return combined_values((of_name or '') .. ' ' .. (of_key or ''))
    end
    w.known_limits = w.known_limits or {}
    if w.known_limits[plain] == nil then
        local known = redis.call('HMGET', w.base .. keys.KNOWN, plain, '*')
        w.known_limits[plain] = known[1] or known[2] or was_in_use(w.base, plain)
    end
    return w.known_limits[plain] and combined_values('') or UNKNOWN
end

-- Reads the values of a limit for limits.of(). A writing call that meets many keys reads the whole
-- of :limits, if that is small. Then keys without an entry of their own share the values of NAME.
local function read_limit(w, name)
    local stored, plain = w.stored_limits, plain_name(name)
    if stored then
        return not stored[name] and name ~= plain and limits.of(w, plain)
            or values_for(w, plain, stored[plain], stored[name])
    end
    local key = w.base .. keys.LIMITS
    w.n_limits_read = (w.n_limits_read or 0) + 1
    if w.n_limits_read == SINGLE_READS + 1 and w.verb and redis.call('HLEN', key) <= SMALL_HASH then
        local all = redis.call('HGETALL', key)
        w.stored_limits = {}
        for i = 1, #all, 2 do
            w.stored_limits[all[i]] = all[i + 1]
        end
        return read_limit(w, name)
    end
    local values = redis.call('HMGET', key, plain, name)
    return values_for(w, plain, values[1], values[2])
end

-- Returns the values that apply to a limit, and caches them for the call:
--   running    how many tasks may have a slot at once
--   rate, per  the tasks that start in any `per` ms may cost `rate` together
--   burst      how much of that may start together
--   waiting    how many tasks may wait before queue_task refuses more
--   weight     how many turns it gets for one of another key
--   closed_by  'pause', 'zero' or 'unset' if no task may start
--   is_set     true if the limit's NAME is known
-- The caller must not change this table. NAME/KEY inherits each value that it lacks from NAME.
-- A value that restricts nothing is nil.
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

local function any_has(w, r, setting, value)
    for _, name in ipairs(limits.names(r.limits)) do
        local its = limits.of(w, name)[setting]
        if its and its == (value or its) then
            return true
        end
    end
    return false
end

function limits.has_rate(w, r)
    return any_has(w, r, 'rate')
end

local function runs_in_order(w, r)
    return any_has(w, r, 'running', 1)
end

-- Makes a NAME known. If it was not, its lines are reconsidered.
function limits.make_known(w, name)
    if not redis.call('HGET', w.base .. keys.KNOWN, name) then
        put(w, 'HSET', w.base .. keys.KNOWN, name, '')
        put(w, 'ZREM', w.base .. keys.UNKNOWN, name)
        w.limits, w.limit_states, w.known_limits = nil, nil, {[name] = true}
        limits.touch(w, '*')
    end
end

-- Adds the limits of a line to :unknown if the group does not know them. Users see that list,
-- because such a limit is probably misspelt or set in another group.
function limits.note_if_unset(w, line, now)
    for i = 1, #line do
        local name = not limits.of(w, line[i]).is_set and plain_name(line[i])
        if name and name ~= w.last_unset then
            w.last_unset = name
            if redis.call('ZADD', w.base .. keys.UNKNOWN, num(now), name) == 1 then
                redis.call('ZREMRANGEBYRANK', w.base .. keys.UNKNOWN, '0', num(-UNKNOWN_MAX - 1))
            end
        end
    end
end

-- Deletes the hold of a limit if it is over (features/limits/limit_holds.lua). If it is not, this
-- returns its end.
function limits.tidy_hold(w, name, now)
    local ends = redis.call('ZSCORE', w.base .. keys.HOLDS, name)
    if ends and ends + 0 <= now then
        redis.call('ZREM', w.base .. keys.HOLDS, name)
    end
    return ends and ends + 0 > now and ends + 0
end

-- ---- The work of a call -----------------------------------------------------------

-- Counts a task's limits against the budget of the call, and sets w.is_spent when the
-- budget is used up. A verb that chooses its own tasks, such as assign, then takes no further
-- task.
function limits.charge(w, line)
    w.n_limits = (w.n_limits or 0) + #limits.names(line)
    w.is_spent = w.n_limits >= NAMES_STEP
end

-- Asks features/limits/lines.lua to look at something, after the call has written its changes.
-- `entry` may also stand in :timers, and is one of:
--   =LINE   this line, whose first task may have changed
--   +LIMIT  this limit, which may have room for its lines
--   *LINE   all lines whose names sort after LINE. A bare "*" means every line
-- :timers also has "-ID" for a parked holder, and the entries of features/limits/rounds.lua ("~")
-- and of features/limits/old_lines.lua ("#").
function limits.touch(w, entry)
    local touched = w.touched or {}
    if not touched[entry] then
        w.touched, touched[entry], touched[#touched + 1] = touched, true, entry
    end
end

-- Returns true if a line waits at one of the limits in the list `names`.
function limits.are_awaited(base, names)
    local sets = {}
    for i = 1, #names do
        sets[i] = base .. keys.TURNS_OF .. names[i]
    end
    return #sets > 1000 or redis.call('EXISTS', unpack(sets)) > 0
end

-- w.freed and w.taken collect the changes of the sets :slots, which cost less here than in the
-- writer. Each is a list of limits, and also maps each of them to the arguments of its command.
local function arguments_for(changes, name)
    local arguments = changes[name]
    if not arguments then
        arguments = {nil, nil}
        changes[name], changes[#changes + 1] = arguments, name
    end
    return arguments
end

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

local function add_slot(w, name, score, id)
    w.taken = w.taken or {}
    local arguments = w.taken[name] or arguments_for(w.taken, name)
    local n = #arguments
    arguments[n + 1], arguments[n + 2] = score, id
    return arguments
end

-- Returns how many slots of the limit the call has given out.
function limits.count_new_slots(w, name)
    local arguments = w.taken and w.taken[name]
    return arguments and #arguments / 2 - (arguments.n_holders or 0) or 0
end

-- Returns how many runs the call has started at the limit.
function limits.count_new_starts(w, name)
    local arguments = w.taken and w.taken[name]
    return arguments and #arguments / 2 - (arguments.n_promises or 0) or 0
end

-- Fails if a key has a wrong type that the call will write after its other writes.
function limits.check_types(w)
    if w.rates then
        rates.check_types(w)
    end
    for _, name in ipairs(w.touched and {keys.LINES, keys.READY, keys.TIMERS, keys.WAKE} or {}) do
        writer.check_type(w.base .. name, 'zset')
    end
end

-- Writes the slots and the rates. It lists the limits with freed slots in w.opened, for
-- features/limits/lines.lua.
function limits.save(w, now)
    if w.freed then
        write_slots(w.base, 'ZREM', w.freed)
        for _, name in ipairs(w.opened or {}) do
            arguments_for(w.freed, name)
        end
        w.opened, w.freed = w.freed, nil
    end
    if w.taken then
        write_slots(w.base, 'ZADD', w.taken)
        w.taken, w.promised = nil, nil
    end
    if w.rates then
        rates.save(w, now)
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

-- queue_task calls this with the r.limits of all its tasks, before it writes. Returns the list of
-- their limits. Usually none of these has a set :naming, and in a backlog each has its own line.
-- Two commands find that out, and save next_turn() some for each limit.
function limits.survey(w, all)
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
    w.lacks_naming = #names <= 1000 and redis.call('EXISTS', unpack(naming)) == 0
    w.has_all_lines = w.lacks_naming and #names > 1 and redis.call('EXISTS', unpack(own)) == #names
    return names
end

-- Returns false if it is known that no limit of the group has the setting `waiting`.
function limits.may_bound_waiting(w)
    for _, text in pairs(w.stored_limits or NONE) do
        if find(text, 'waiting=', 1, true) then
            return true
        end
    end
    return not w.stored_limits
end

-- Returns the turn that puts the task `id` after the stored tasks in the order of the limit. `due`
-- is a number. The second result is a true value if a task stands before it in :line:LIMIT.
local function turn_in_order(w, id, name, key, due)
    w.checked[key] = true
    if w.has_all_lines and redis.call('ZCOUNT', key, num(due), '+inf') == 0 then
        return 0, true -- This spares Redis the printing of a score.
    end
    local ahead, its_turn = turns.last_by(key, due)
    local turn = its_turn and turns.turn_after(its_turn, ahead, id) or 0
    if not w.lacks_naming then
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
function limits.next_turn(w, id, line, due)
    local rows = w.line_rows or {}
    local last_of = rows[due] or {} -- limit -> the result for its last task in this call
    w.line_rows, rows[due] = rows, last_of
    local names = limits.names(line)
    local own = last_of[names[1]]
    if own and own.line == line and (not names[2] or own == w.last_row) then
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
    w.last_row = own
    return own
end

-- ---- Taking slots -----------------------------------------------------------------

-- Takes the first n of the tasks `ids` out of a line, and out of the order of its limits.
function limits.leave_line(w, line, ids, n)
    for i = 0, line.name ~= line[1] and #line or 0 do
        local key = i == 0 and w.base .. keys.LINE_OF .. line.name
            or w.base .. keys.NAMING_OF .. line[i]
        local list = writer.list(w, 'ZREM', key)
        list.is_ours = list.is_ours or i == 0
        for k = 1, n do
            list[#list + 1] = ids[k]
        end
    end
end

-- Gives a task from the line its slots, and books its start at their rates. `task_costs` is
-- r.costs, or false if no rate counts this run. `at` is the time as text.
function limits.count_start(w, id, line, task_costs, now, at)
    for i = 1, #line do
        local name = line[i]
        local limit = w.limits and w.limits[name] or limits.of(w, name)
        add_slot(w, name, at, id)
        if limit.rate and task_costs ~= false then
            rates.book(rates.of(w, name, limit, now), costs.of(task_costs, i), now)
        end
    end
end

-- Clears the fields that a task needs until it starts, among them those of versions up to 0.3.
local function clear_place(r)
    r.keeps_place, r.line_priority, r.line_function = nil, nil, nil
    if r.passed_under or r.turn_in_line or r.former_slot or r.is_unbooked then
        r.passed_under, r.turn_in_line, r.former_slot, r.is_unbooked = nil, nil, nil, nil
    end
end

-- Records the start of the task with the record `r`, which comes from its line or is a holder. A
-- workflow that wakes has started before, so no rate counts it.
function limits.note_start(w, id, r, now)
    local line = limits.names(r.limits)
    local task_costs = r.costs
    if r.is_waking then
        task_costs = false
    end
    limits.count_start(w, id, line, task_costs, now, num(now))
    for _, name in ipairs(r.slot and line or {}) do
        w.taken[name].n_holders = (w.taken[name].n_holders or 0) + 1
        put(w, 'ZREM', w.base .. keys.NAMING_OF .. name, id)
        if limits.of(w, name).rate then -- Only now can it tell when it has room again.
            limits.touch(w, '+' .. name)
        end
    end
    clear_place(r)
    r.slot = r.slot or num(now)
    if r.is_waking then
        r.is_waking, r.is_unbooked = nil, limits.has_rate(w, r) and '1' or nil
    end
end

-- Makes a holder of a task that has come from its line with `score`. If it has to wait in a queue,
-- r.slot is its place there. With `running`, that is the end, so that customers take turns.
function limits.promise(w, id, r, score, now)
    w.promised = w.promised or {}
    for i, name in ipairs(limits.names(r.limits)) do
        local cost = r.is_waking and 0 or costs.of(r.costs, i)
        local arguments = add_slot(w, name, num(-cost), id)
        arguments.n_promises = (arguments.n_promises or 0) + 1
        w.promised[name] = (w.promised[name] or 0) + math.max(cost, 1)
        put(w, 'ZADD', w.base .. keys.NAMING_OF .. name, r.keeps_place and '0' or score, id)
    end
    r.slot = num(any_has(w, r, 'running') and now or math.max(r.next, 1)) -- 0 would read as none.
end

-- Returns the turn (base/turns.lua) that a task with slots had in its line.
function limits.turn_of_holder(w, id, r)
    local score = r.status ~= 'RUNNING' and not r.keeps_place
        and redis.call('ZSCORE', w.base .. keys.NAMING_OF .. limits.names(r.limits)[1], id)
    return score and turns.turn_of(score) or tonumber(r.turn_in_line or r.turn or 0) or 0
end

-- ---- Giving them back -------------------------------------------------------------

-- Clears r.sought_by, and cancels the timer that would take the task's slots away later. park()
-- explains both.
function limits.end_seeking(w, id, r)
    if not r.sought_by then
        return
    elseif r.slot then
        put(w, 'ZREM', w.base .. keys.TIMERS, '-' .. id)
    end
    r.sought_by = nil
end

-- Removes a task from the sets :slots of the limits of `line`. Other tasks may start then.
function limits.give_back(w, id, line)
    local known = w.freed and w.freed[line] -- The line has one limit, which the call has met.
    if known then
        known[#known + 1] = id
        return
    end
    local names = limits.names(line)
    w.freed = w.freed or {}
    for i = 1, #names do
        local ids = arguments_for(w.freed, names[i])
        ids[#ids + 1] = id
    end
end

-- Takes away the task's slots, and its place in the order of its limits. moves.leave() takes the
-- task out of the line itself.
function limits.free_slots(w, id, r)
    local names, is_waiting = limits.names(r.limits), r.status ~= 'RUNNING' or not r.slot
    limits.give_back(w, id, r.limits)
    if not r.slot then
        limits.touch(w, '=' .. line_name(r))
    end
    for i = 1, is_waiting and (r.slot or r.parked or line_name(r) ~= names[1]) and #names or 0 do
        put(w, 'ZREM', w.base .. keys.NAMING_OF .. names[i], id)
        if r.slot and limits.of(w, names[i]).rate then
            limits.touch(w, '+' .. names[i])
        end
    end
    limits.end_seeking(w, id, r)
    clear_place(r)
    r.slot = nil
end

-- Returns true if the work of a task with slots has begun, so that it keeps its place. A run that
-- was lost or released, or has held its limit, is different. Its task keeps its old due time, which
-- puts it at the front of its line anyway. So it counts only if the order has to be strict.
local function is_under_way(w, r)
    local is_cut_off = r.token == '-' or r.has_held
    return r.status == 'RUNNING' and (not is_cut_off or runs_in_order(w, r))
        or r.times_failed ~= r.earlier_failures or r.turn_in_line == 'first'
end

-- Like free_slots(), for a task that goes back to its line. If it is under way, it keeps its place.
-- Returns the turn that the task had in its line, or a false value if it had no slots.
function limits.step_back(w, id, r)
    local keeps_place = r.keeps_place or r.slot and is_under_way(w, r)
    local turn = r.slot and limits.turn_of_holder(w, id, r)
    limits.free_slots(w, id, r)
    r.keeps_place = keeps_place and '1' or nil
    return turn
end

-- Returns a live worker that has named the FUNCTION or FUNCTION@KEY, or nil. A call reads the
-- workers only once.
function limits.worker_with(w, fn, now)
    w.served = w.served or offers.functions_served(w.base, now)
    return w.served[fn]
end

function limits.worker_for(w, r, task, now)
    return not r.zone_was_missing and limits.worker_with(w, payloads.asked_as(r, task), now) or nil
end

-- Returns a live worker that can run the task, or nil.
--
-- Redis does not know the functions of every worker. So a worker that takes a task out of parking
-- and has to put it back into its line also writes its name into r.sought_by. The task could
-- otherwise go round for ever between that worker and one that parks it.
function limits.seeker_of(w, r, task, now)
    local lease = r.sought_by and not offers.is_resting(w.base, r.sought_by)
        and offers.may_have(w.base, r.sought_by, payloads.asked_as(r, task))
        and redis.call('ZSCORE', w.base .. keys.WORKERS, r.sought_by)
    return lease and tonumber(lease) >= now and r.sought_by or limits.worker_for(w, r, task, now)
end

-- Prepares a task for being parked. `score` is its score in its line, if it comes from there.
--
-- The task becomes or stays a holder if another live worker can run it. Otherwise it would lose
-- each turn to the workers that cannot. A task that nobody can run has no slots, so that it blocks
-- no others.
function limits.park(w, id, r, task, score, now)
    local worker = (score or r.slot) and limits.seeker_of(w, r, task, now)
    if not worker then
        limits.end_seeking(w, id, r)
        return
    elseif score then
        limits.promise(w, id, r, score, now)
    end
    limits.seek(w, id, r, worker, now)
end

-- Lets a parked holder keep its slots for the worker, for a while.
function limits.seek(w, id, r, worker, now)
    r.sought_by, w.has_moved_lines = worker, true
    put(w, 'ZADD', w.base .. keys.TIMERS, num(now + SOUGHT_MS), '-' .. id)
end

-- Enters a task into the order of its limits, and has its line looked at.
local function enter_order(w, id, r, score)
    local name, names = line_name(r), limits.names(r.limits)
    for i = 1, #names do
        if name ~= names[1] or r.parked then
            put(w, 'ZADD', w.base .. keys.NAMING_OF .. names[i], r.keeps_place and '0' or score, id)
        elseif not r.is_new then -- It may be there from a time when it was parked.
            put(w, 'ZREM', w.base .. keys.NAMING_OF .. names[i], id)
        end
        if not r.is_new and limits.of(w, names[i]).running == 1 then
            limits.touch(w, '+' .. names[i]) -- The task may have held up others there.
        end
    end
    if not r.parked and r.is_new ~= 'behind' then
        limits.touch(w, '=' .. name)
    end
end

-- Prepares a task for becoming QUEUED and due at `due`: takes back its slots, and enters it in the
-- order of its limits. The caller then adds it to its set, with the turn that this returns. `r`
-- still has its old status, and r.is_new is set if the task has just been created. Its value is
-- 'behind' if the task will not be the first of its line. If the task is to enter the line of its
-- function, r.left_for is that function.
--
-- A task that gives back its slots may keep its place. Call free_slots() first if it must not.
function limits.line_up(w, id, r, due, turn)
    local former = r.status == 'QUEUED' and not r.is_new and not r.slot and line_name(r)
    if r.open_parents then -- The task enters its line only when its parents have ended.
        limits.free_slots(w, id, r)
        return turn
    elseif r.slot and r.status == 'QUEUED' and not r.disabled and (r.sought_by or not r.parked) then
        return turn -- A holder stays one.
    elseif r.slot or r.disabled then
        local old_turn = limits.step_back(w, id, r)
        turn = due == r.next and old_turn or turn
    elseif r.is_waking and limits.has_rate(w, r) and not runs_in_order(w, r) then
        -- It has given up its place for its children, but must not stand behind tasks that wait
        -- for the rate.
        r.keeps_place = '1'
    end
    if r.disabled then
        return turn
    elseif r.keeps_place then
        r.keeps_place = r.is_waking and '2' or '1'
    end
    r.line_priority, r.line_function = r.priority, r.left_for
    if former and (r.parked or former ~= line_name(r)) then
        put(w, 'ZREM', w.base .. keys.LINE_OF .. former, id)
        limits.touch(w, '=' .. former)
    end
    enter_order(w, id, r, turns.score_of(due, turn))
    return turn
end

return limits
