-- The commands of Redis that the rules use, on tables. `lua/join testing` puts the files of
-- this folder together, for testing() in Python and Node.js. It is Lua 5.1, as in Redis.
local library, sha1hex, cron_next = ... -- from the host, which compiles the rules only once

local clock = 0 -- ms
local keys = {} -- name -> {kind, ends, values by member, and its members in order}
local commands = {}
local OK = {ok = 'OK'}

local function digits(n)
    return string.format('%.17g', n)
end

local function live(name)
    if keys[name] and (keys[name].ends or clock) < clock then
        keys[name] = nil
    end
    return keys[name]
end

-- Defines commands that take a key of that kind. They get it, or an empty one, and the
-- list of their other arguments. A key exists while it has a member.
local function define(kind, functions)
    for command, fn in pairs(functions) do
        commands[command] = function(name, ...)
            local key = live(name) or {kind = kind, values = {}}
            if key.kind ~= kind then
                return {err = 'WRONGTYPE the key is a ' .. key.kind}
            end
            local reply = fn(key, {...})
            keys[name] = key[1] and key or nil
            return reply or false
        end
    end
end

local function option(args, word, from)
    for i = from, #args do
        if args[i] == word then
            return i
        end
    end
end

-- Turns ranks of Redis into indexes.
local function span(key, first, last)
    first, last = tonumber(first), tonumber(last)
    return math.max(1, first + 1 + (first < 0 and #key or 0)),
        math.min(#key, last + 1 + (last < 0 and #key or 0))
end

local function slice(key, first, last)
    local found = {}
    for i = first, last do
        found[#found + 1] = key[i]
    end
    return found
end

-- ---- Hashes, sets and sorted sets: members in the order of score and name ----------------

-- Returns the index of the first member that is not before.
local function bisect(key, is_before)
    local low, high = 1, #key + 1
    while low < high do
        local middle = math.floor((low + high) / 2)
        if is_before(key[middle]) then
            low = middle + 1
        else
            high = middle
        end
    end
    return low
end

local function index_of(key, member)
    local values = key.values
    return bisect(key, function(other)
        if key.kind == 'zset' and values[other] ~= values[member] then
            return values[other] < values[member]
        end
        return other < member
    end)
end

local function remove(key, members)
    local before = #key
    for _, member in ipairs(members) do
        if key.values[member] then
            table.remove(key, index_of(key, member))
            key.values[member] = nil
        end
    end
    return before - #key
end

-- Returns 1 if the member is new.
local function add(key, member, value)
    local was = key.values[member]
    local moves = not was or key.kind == 'zset' and remove(key, {member})
    key.values[member] = value
    if moves then
        table.insert(key, index_of(key, member), member)
    end
    return was and 0 or 1
end

local function with_values(key, members)
    local found = {}
    for i, member in ipairs(members) do
        local value = key.values[member]
        found[2 * i - 1], found[2 * i] = member, key.kind == 'zset' and digits(value) or value
    end
    return found
end

local function size(key)
    return #key
end

local function scan(key, args)
    local last = math.min(#key, args[1] + (args[3] or 10))
    local page = slice(key, args[1] + 1, last)
    return {last < #key and digits(last) or '0',
            key.kind == 'set' and page or with_values(key, page)}
end

define('hash', {
    HDEL = remove, HLEN = size, HSCAN = scan,
    HGET = function(key, args) return key.values[args[1]] end,
    HGETALL = function(key) return with_values(key, key) end,
    HSTRLEN = function(key, args) return #(key.values[args[1]] or '') end,
    HSETNX = function(key, args) return add(key, args[1], key.values[args[1]] or args[2]) end,
    HINCRBY = function(key, args)
        local n = (key.values[args[1]] or 0) + args[2]
        add(key, args[1], digits(n))
        return n
    end,
    HMGET = function(key, args)
        for i, field in ipairs(args) do
            args[i] = key.values[field] or false
        end
        return args
    end,
    HSET = function(key, args)
        local n = 0
        for i = 1, #args, 2 do
            n = n + add(key, args[i], args[i + 1])
        end
        return n
    end})

define('set', {
    SCARD = size, SREM = remove, SSCAN = scan,
    SISMEMBER = function(key, args) return key.values[args[1]] or 0 end,
    SRANDMEMBER = function(key, args) return slice(key, span(key, 0, args[1] - 1)) end,
    SADD = function(key, args)
        local n = 0
        for _, member in ipairs(args) do
            n = n + add(key, member, 1)
        end
        return n
    end})

local function score_span(key, least, most)
    local function edge(text, is_upper)
        local open, number = string.match(text, '^(%(?)(.*)$')
        local score, takes_equal = tonumber(number), (open == '') == is_upper
        return bisect(key, function(member)
            return key.values[member] < score or takes_equal and key.values[member] == score
        end)
    end
    return edge(least, false), edge(most, true) - 1
end

local function range(key, args, by_score, is_reverse)
    local first, last
    if by_score then
        first, last = score_span(key, args[is_reverse and 2 or 1], args[is_reverse and 1 or 2])
    else
        first, last = span(key, args[1], args[2])
        if is_reverse then
            first, last = #key + 1 - last, #key + 1 - first
        end
    end
    local limit, found = option(args, 'LIMIT', 3), {}
    for i = limit and tonumber(args[limit + 1]) or 0, last - first do
        if limit and #found == tonumber(args[limit + 2]) then
            break
        end
        found[#found + 1] = key[is_reverse and last - i or first + i]
    end
    return option(args, 'WITHSCORES', 3) and with_values(key, found) or found
end

define('zset', {
    ZCARD = size, ZREM = remove, ZSCAN = scan,
    ZRANGEBYSCORE = function(key, args) return range(key, args, true) end,
    ZREVRANGE = function(key, args) return range(key, args, false, true) end,
    ZREMRANGEBYRANK = function(key, args) return remove(key, range(key, args)) end,
    ZREMRANGEBYSCORE = function(key, args) return remove(key, range(key, args, true)) end,
    ZRANK = function(key, args) return key.values[args[1]] and index_of(key, args[1]) - 1 end,
    ZSCORE = function(key, args) return key.values[args[1]] and digits(key.values[args[1]]) end,
    ZMSCORE = function(key, args)
        for i, member in ipairs(args) do
            args[i] = key.values[member] and digits(key.values[member]) or false
        end
        return args
    end,
    ZRANGE = function(key, args)
        return range(key, args, option(args, 'BYSCORE', 3), option(args, 'REV', 3))
    end,
    ZCOUNT = function(key, args)
        local first, last = score_span(key, args[1], args[2])
        return math.max(0, last - first + 1)
    end,
    ZPOPMIN = function(key)
        local found = with_values(key, {key[1]})
        remove(key, {key[1]})
        return found
    end,
    ZADD = function(key, args)
        local n, flag = 0, (args[1] == 'LT' or args[1] == 'NX') and table.remove(args, 1)
        for i = 1, #args, 2 do
            local score, was = args[i] + 0, key.values[args[i + 1]]
            if not flag or not was or flag == 'LT' and score < was then
                n = n + add(key, args[i + 1], score)
            end
        end
        return n
    end})

-- ---- Strings, lists and streams ------------------------------------------------------------

define('string', {
    GET = function(key) return key[1] end,
    SET = function(key, args)
        key[1], key.ends = args[1], args[2] == 'PX' and clock + args[3] or nil
        return OK
    end})

local function keep(key, first, last)
    local kept = slice(key, first, last)
    for i = 1, #key do
        key[i] = kept[i]
    end
    return OK
end

define('list', {
    LINDEX = function(key, args) return slice(key, span(key, args[1], args[1]))[1] end,
    LRANGE = function(key, args) return slice(key, span(key, args[1], args[2])) end,
    LSET = function(key, args)
        key[args[1] + 1] = key[args[1] + 1] and args[2]
        return OK
    end,
    LTRIM = function(key, args) return keep(key, span(key, args[1], args[2])) end,
    LPUSH = function(key, args)
        for _, line in ipairs(args) do
            table.insert(key, 1, line)
        end
        return #key
    end})

local function trim(key, args) -- MAXLEN ~ N
    local n = math.max(0, #key - args[3])
    return n > 0 and keep(key, n + 1, #key) and n or 0
end

define('stream', {
    XTRIM = trim,
    XREVRANGE = function(key) return {key[#key]} end, -- + - COUNT 1
    XADD = function(key, args) -- MAXLEN ~ N * FIELD VALUE...
        local last = key[#key]
        local n = last and last.ms == clock and last.n + 1 or 0
        local id = digits(clock) .. '-' .. n
        key[#key + 1] = {id, slice(args, 5, #args), ms = clock, n = n}
        trim(key, args)
        return id
    end,
    XRANGE = function(key, args) -- FROM + COUNT N
        local open, ms, n = string.match(args[1], '^(%(?)(%d*)%-?(%d*)$')
        ms, n = tonumber(ms) or 0, (tonumber(n) or 0) + #open
        local first = bisect(key, function(entry)
            return entry.ms < ms or entry.ms == ms and entry.n < n
        end)
        return slice(key, first, math.min(#key, first + args[4] - 1))
    end})

-- ---- Keys of any kind ----------------------------------------------------------------------

function commands.EXISTS(...)
    local n = 0
    for _, name in ipairs({...}) do
        n = n + (live(name) and 1 or 0)
    end
    return n
end

function commands.DEL(...)
    local n = commands.EXISTS(...)
    for _, name in ipairs({...}) do
        keys[name] = nil
    end
    return n
end
commands.UNLINK = commands.DEL

function commands.TYPE(name)
    return {ok = live(name) and keys[name].kind or 'none'}
end

function commands.RENAME(name, to)
    if not live(name) then
        return {err = 'ERR no such key'}
    end
    keys[to], keys[name] = keys[name], nil
    return OK
end

function commands.PEXPIRE(name, ms)
    if not live(name) then
        return 0
    end
    keys[name].ends = clock + ms
    return 1
end

function commands.PTTL(name)
    return not live(name) and -2 or keys[name].ends and keys[name].ends - clock or -1
end

-- The store has no maxmemory.
function commands.INFO()
    return '# Memory\r\nused_memory:0\r\nmaxmemory:0\r\n'
end

function commands.TIME()
    return {digits(math.floor(clock / 1000)), digits(clock % 1000 * 1000)}
end
