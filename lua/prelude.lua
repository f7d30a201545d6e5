-- Shared by every script: bounds, numbers and the clock. The other preludes follow in
-- the order of lua/join; prelude_fsck*.lua are for fsck and repair only.
-- prelude_records.lua lists the keys of records and rules.
--
-- KEYS[1] is the base of a group, {stint:GROUP}, or of the fleet, {stint};
-- all other keys are derived from it. ARGV[1] is the protocol,
-- ARGV[2] the time in ms (0: Redis's own clock; tests pass theirs).
--
-- A script checks everything first, collects its writes in a writer and
-- flushes last: Lua has no roll-back. Payloads are opaque bytes. Numbers stay
-- below 2^53 and leave through num().
--
-- Tasks share a few hashes: a hash for each would double the memory and halve the
-- speed. Queues are sorted sets: streams are faster, but know neither start times nor
-- states; lists save 10 %, but cannot find a task by its id. Keeping the names of keys
-- between calls gains nothing. Naming only once what the tasks of a call share would
-- save 11 % in bulk, but needs a second form of three calls.
--
-- Records and replies have times in whole ms. A score in the sets of QUEUED tasks may
-- have a fraction: the turn of a task among those that are due in the same ms, as they
-- run in the order in which they came. So what is due at `now` is below now + 1, and a
-- score becomes a time by whole(). A task with such a score has a record: the scripts
-- of 0.1.0 make the first record of one that has none of its score, as it is.

local PROTOCOL = '1'
local FORMAT = '1'   -- of the data: what is kept below {stint}:format
local LIBRARY = '3 @LIBRARY_SHA1@' -- SCRIPT_LIBRARY of script.h, and which
local find, match, sub, byte, format -- of string, set by enter()
local HOUR, DAY = 3600000, 86400000
local RUNS_KEPT = 20        -- earlier runs kept per task
local LOST_MAX = 3          -- runs lost with their worker, then FAILED: where
                            -- nobody set crashes, see lose_run
local CAST_MAX = 1000       -- workers a broadcast reaches
local CAST_STEP = 50        -- parts that a worker takes at once
local STEP = 250            -- side work a script does in passing
local PAYLOAD_MAX = 1048576 -- bytes of a task
local LARGE = 2048          -- bytes: a batch of smaller ones is never too much

-- Later preludes define these names, and earlier ones use them. A feature has one table
-- for its functions, as Lua has room for 200 local names.
local batches, batch_of = {}, nil -- prelude_batches.lua, prelude_batch_home.lua
local breaker, limits, steps, unique, watch = {}, {}, {}, {}, {} -- prelude_NAME.lua
local declared = {} -- prelude_declared.lua
local read_breakers -- prelude_breaker.lua
local settle -- prelude_families.lua
local count_runs -- prelude_measures.lua
local events_kept, add_event, told, tell, tell_as, write_events -- prelude_events.lua

local function num(n)
    return n == 0 and '0' or n == 1 and '1' -- format is slow, and these are common
        or format(n % 1 == 0 and '%d' or '%.0f', n)
end

-- A score as the time in ms, as text.
local function whole(score)
    return score and match(score, '^%d+')
end

-- MS, or +MS or -MS from now, as the time in ms, as text; or nil.
local function read_time(text, now)
    local ms = find(text or '', '^[-+]?%d+$') and text + (find(text, '^[-+]') and now or 0)
    return ms and ms >= 0 and ms < 2 ^ 52 and num(ms) or nil
end

local IN_BYTES = 'B' < 'a' and 'a-c' < 'ab' -- Lua compares as the locale has it

-- The score of what is due at that ms. turn: among those of the same ms, 0 to 999.
local function score_of(due, turn)
    return turn and turn > 0 and format('%d.%03d', due, turn) or num(due)
end

local function turn_of(score)
    return math.floor(score % 1 * 1000 + 0.5)
end

-- The turn that a task has where it is; it keeps it in another place.
local function turn_in(key, id)
    return turn_of(redis.call('ZSCORE', key, id) or 0)
end

-- The turn after that of `last`, for the task `id`. Redis sorts equal scores by id, so
-- only who would come before the last one needs a later turn. Of a thousand of these
-- the last share one.
local function turn_after(turn, last, id)
    return IN_BYTES and last < id and turn or math.min(turn + 1, 999)
end

-- Is there such a key? While a slot of a cluster moves, its keys are at two
-- nodes. A client that follows ASK comes to the new one, would find a group that
-- is half there, and what it wrote there would end the move halfway. That node
-- serves no command with two keys unless it has both, and nothing is ever called
-- BASE: so the call is refused before it has read or written anything. The old
-- node lets nobody in meanwhile: it lacks the key that each call names.
local function has_key(base, name)
    local found = redis.pcall('EXISTS', base .. name, base .. ':')
    if type(found) == 'number' then
        return found > 0
    end
    if find(found.err, 'non local key', 1, true)
        or find(found.err, 'rehashing', 1, true) then
        error({err = 'TRYAGAIN the slot of these keys is being moved'})
    end
    return true -- perhaps: who calls may not ask
end

-- Refuse what is not of our protocol; return the time in ms and in us. base: of
-- all functions but those that workers alone call, which do not follow ASK.
local function enter(argv, base)
    -- While a library is loaded there are no globals, and later each look-up
    -- of one costs.
    find, match, sub = string.find, string.match, string.sub
    byte, format = string.byte, string.format
    if argv[1] ~= PROTOCOL then
        error({err = 'PROTOCOL this library speaks protocol ' .. PROTOCOL})
    end
    if base then
        has_key(base, ':parts')
    end
    if argv[2] ~= '0' then
        local ms = tonumber(argv[2])
        return math.floor(ms), math.floor(ms * 1000 + 0.5)
    end
    local t = redis.call('TIME')
    local us = t[1] * 1000000 + t[2]
    return math.floor(us / 1000), us
end

-- A newer major version of Stint has changed the data: only it knows how to
-- read them. Returns what is kept, if anything.
local function check_format(base)
    local format_there = redis.call('GET', base .. ':format')
    if format_there and format_there ~= FORMAT then
        error({err = 'PROTOCOL the data are of format '
                     .. string.gsub(format_there, '[^%w]', '?')})
    end
    return format_there
end
