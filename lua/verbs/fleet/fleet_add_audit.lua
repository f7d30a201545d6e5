-- fleet_add_audit: adds an entry to the audit log, which keeps the last 10,000 entries. Adding the
-- same entry again changes nothing. KEYS[1] is the base of the fleet. An application may make any number
-- of declarations, signals and changes of limits, so these have 10,000 entries of their own.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: allow-oom
-- Arguments: <entry>
--   ARGV[3] entry  The entry, which has 1 to 2,048 bytes.
-- Reply: <now_us>
-- Refuses: INVALID
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'

local ENTRIES_KEPT, LOOK_BACK = 10000, 50

-- What such entries contain.
local ROUTINE = {'"details":{"action":"declare"', '"details":{"action":"sync', '"method":"PUT","path":"/tasks/',
                 '"details":{"action":"signal"', '/signal","details":', '"method":"C","path":"/limits/',
                 '"method":"Python","path":"/limits/', '"method":"Node.js","path":"/limits/'}

local function key_for(base, entry)
    for _, text in ipairs(ROUTINE) do
        if string.find(entry, text, 1, true) then
            return base .. keys.DECLARED
        end
    end
    return base .. keys.AUDIT
end

local function last_time(key)
    return tonumber(redis.call('ZRANGE', key, '-1', '-1', 'WITHSCORES')[2]) or 0
end

-- Returns the id, all from the user to the status, the number of tasks, and the rest of an entry.
local function split(entry)
    return string.match(entry, '^({"id":"[^"]*")(,.-,"status":%d+,"tasks":)(%d+)(,"continues":.*)$')
end

-- The broker adds an entry for each request of a long action. From the third on, such an entry takes the
-- place and the tasks of the one before it. Returns what to add, or nil if it has been added before.
local function merge(key, entry)
    local id, what, n, rest = split(entry)
    local continues = '^,"continues":true'
    for _, earlier in ipairs(id and string.find(rest, continues)
                             and redis.call('ZREVRANGE', key, '0', num(LOOK_BACK - 1)) or {}) do
        local its_id, its_what, its_n, its_rest = split(earlier)
        if its_id == id then
            return nil
        elseif its_what == what and string.find(its_rest, continues) then
            redis.call('ZREM', key, earlier)
            return table.concat({id, what, num(n + its_n), rest})
        elseif its_what == what then
            break
        end
    end
    return entry
end

return function(KEYS, ARGV)
    local base, entry = KEYS[1], ARGV[3] or ''
    local key = key_for(base, entry)
    local _, now_us = protocol.enter(ARGV, KEYS[1])
    if entry == '' or #entry > 2048 then
        return redis.error_reply('INVALID an entry must have 1 to 2048 bytes')
    end
    entry = not redis.call('ZSCORE', key, entry) and merge(key, entry)
    if entry then
        -- Readers page through the log by the entries' times. So each entry needs a later time than
        -- the one before, even if the clock has not advanced.
        local last = math.max(last_time(base .. keys.AUDIT), last_time(base .. keys.DECLARED))
        redis.call('ZADD', key, num(math.max(now_us, last + 1)), entry)
        redis.call('ZREMRANGEBYRANK', key, '0', num(-ENTRIES_KEPT - 1))
    end
    return {num(now_us)}
end
