-- Limits say how many tasks may run at once, start in a period, or wait. A task names its limits,
-- such as api/acme and gpu, and waits in a *line*. When a worker takes it, the task gets a *slot*
-- in each of its limits. It gives the slots back when its run ends.
--
-- This file reads the names and values of limits. Beside it, slot_taking.lua and slot_return.lua
-- move a task into and out of its slots, obstacles.lua says whether it may start, and lines.lua
-- where its line stands. assigning/serve.lua decides whose turn it is.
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
local records = require 'base.records'
local put = require('base.writer').put
local costs = require 'features.limits.costs'
local limit_state = require 'features.limits.limit_state'
local rounds = require 'features.limits.rounds'

local find, match = string.find, string.match

local SINGLE_READS = 3  -- how many limits a call reads one by one: see read_limit()
local SMALL_HASH = 32   -- entries of :limits
local UNKNOWN_MAX = 100 -- how many limits :unknown lists
local NONE = {}
local SETTINGS = {'running', 'rate', 'per', 'burst', 'waiting', 'weight', 'paused', 'away', 'kept', 'session'}

local limits = {}

limits.SINGLE_READS = SINGLE_READS
limits.NAMES_MAX = 4 -- how many limits a task may name
-- A setting that allows nothing. A stored 0 means no restriction.
limits.ZERO = 'zero'

-- Returns a line as a table that the caller must not change. It lists the limits, and has:
--   name         the name of the line
--   band         its priority as a band (features/limits/rounds.lua)
--   keeps_place, is_waking  true if its name says so
--   has_keys     true if two or more of its limits have a key
--   owner        the limit whose turns the line shares: tenant/acme, if another key begins with
--                "acme@"
--   fn, pool     for the line of a function: that function, and its pool
--                (features/limits/lines.lua)
limits.parse_line = memo.of(function(name)
    if not (find(name, '+', 1, true) or find(name, '^', 1, true) or find(name, '!', 1, true)) then
        return {name ~= '' and name or nil, name = name, band = 0}
    end
    local names, priority, pool, suffix = match(name, '^([^^!]*)%^?([^~!]*)([^!]*)(.*)$')
    local line = {name = name, band = rounds.band_for(tonumber(priority) or 0),
                  keeps_place = suffix ~= '' or nil, is_waking = suffix == '!!' or nil,
                  has_keys = find(names, '/.*%+.*/') and true}
    if pool ~= '' then
        line.fn, line.pool = string.sub(pool, 2), pool
    end
    for limit in string.gmatch(names, '[^+]+') do
        line[#line + 1] = limit
        local key = line.has_keys and not line.owner and match(limit, '/[^@]*$')
        if key and find(names, key .. '@', 1, true) then
            line.owner = limit
        end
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

-- Returns the limits and the costs of the task itself, without those of a step that it waits for.
function limits.own(r)
    if r.own_limits then
        return r.own_limits ~= '-' and r.own_limits or nil, r.own_costs
    end
    return r.limits, r.costs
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
    limit.running = limit.session and 1 or limit.running
    limit.closed_by = limit.away and 'away' or limit.paused and 'pause'
        or (limit.running == 0 or limit.rate == 0) and 'zero'
    limit.is_homeless = limit.away or limit.kept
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
    local noted = w.limits or limit_state.new(w)
    if of_name or of_key or find(plain, '^~') then -- A pool restricts nothing.
        return combined_values((of_name or '') .. ' ' .. (of_key or ''))
    end
    noted.known = noted.known or {}
    if noted.known[plain] == nil then
        local known = redis.call('HMGET', w.base .. keys.KNOWN, plain, '*')
        noted.known[plain] = known[1] or known[2] or was_in_use(w.base, plain)
    end
    return noted.known[plain] and combined_values('') or UNKNOWN
end

-- Reads the values of a limit for limits.of(). A writing call that meets many keys reads the whole
-- of :limits, if that is small. Then keys without an entry of their own share the values of NAME.
local function read_limit(w, name)
    local noted = w.limits or limit_state.new(w)
    local stored, plain = noted.stored, plain_name(name)
    if stored then
        return not stored[name] and name ~= plain and limits.of(w, plain)
            or values_for(w, plain, stored[plain], stored[name])
    end
    local key = w.base .. keys.LIMITS
    noted.n_read = (noted.n_read or 0) + 1
    if noted.n_read == SINGLE_READS + 1 and w.verb and redis.call('HLEN', key) <= SMALL_HASH then
        local all = redis.call('HGETALL', key)
        noted.stored = {}
        for i = 1, #all, 2 do
            noted.stored[all[i]] = all[i + 1]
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
--   session    the ttl of its values, if it is a session (session_values.lua). Then `running` is 1
--   closed_by  'pause', 'zero', 'unset' or 'away' if no task may start
--   is_homeless  a true value if this group is not known to be its home (limit_homes.lua)
--   is_set     true if the limit's NAME is known
-- The caller must not change this table. NAME/KEY inherits each value that it lacks from NAME.
-- A value that restricts nothing is nil.
function limits.of(w, name)
    local noted = w.limits or limit_state.new(w)
    local limit = noted.values[name]
    if not limit then
        limit = read_limit(w, name)
        noted.values[name] = limit
    end
    return limit
end

-- Returns true if a limit of the task has that setting, and `value` for it if that is given.
local function any_has(w, r, setting, value)
    for _, name in ipairs(limits.names(r.limits)) do
        local its = limits.of(w, name)[setting]
        if its and its == (value or its) then
            return true
        end
    end
    return false
end
limits.any_has = any_has

function limits.has_rate(w, r)
    return any_has(w, r, 'rate')
end

function limits.runs_in_order(w, r)
    return any_has(w, r, 'running', 1)
end

-- Makes a NAME known. If it was not, its lines are reconsidered.
function limits.make_known(w, name)
    local noted = w.limits or limit_state.new(w)
    if not redis.call('HGET', w.base .. keys.KNOWN, name) then
        put(w, 'HSET', w.base .. keys.KNOWN, name, '')
        put(w, 'ZREM', w.base .. keys.UNKNOWN, name)
        noted.values, noted.states, noted.known = {}, nil, {[name] = true}
        limit_state.touch(w, '*')
    end
end

-- Adds the limits of a line to :unknown if the group does not know them. Users see that list,
-- because such a limit is probably misspelt or set in another group.
function limits.note_if_unset(w, line, now)
    local noted = w.limits or limit_state.new(w)
    for i = 1, #line do
        local name = not limits.of(w, line[i]).is_set and plain_name(line[i])
        if name and name ~= noted.last_unset then
            noted.last_unset = name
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

return limits
