-- Behind store.lua: loads the rules, gives them what Redis does, and answers the host.
local functions = {}
local bases = {} -- of all groups that were called, as a list and as a set

local function try(name, ...)
    local args = {...}
    for i, arg in ipairs(args) do
        args[i] = type(arg) == 'number' and digits(arg) or arg
    end
    return (commands[name] or error('testing() lacks the command ' .. name, 0))(unpack(args))
end

local function must(reply)
    if type(reply) == 'table' and reply.err then
        error(reply)
    end
    return reply
end

local function bxor(a, b, ...)
    local both = a + b == 0 and 0 or (a + b) % 2 + 2 * bxor(math.floor(a / 2), math.floor(b / 2))
    return ... and bxor(both, ...) or both
end

local globals = setmetatable({bit = {bxor = bxor}, redis = {
    pcall = try,
    call = function(...) return must(try(...)) end,
    error_reply = function(text) return {err = text} end,
    sha1hex = function(text) return sha1hex(text) end,
    register_function = function(f) functions[f.function_name] = f.callback end,
}}, {__index = _G})

-- %d and other bases than 10 go through C's long, which has 32 bits in WebAssembly and on
-- Windows. The rules need 53.
globals.string = setmetatable({format = function(pattern, ...)
    local args, i = {...}, 0
    pattern = string.gsub(pattern, '%%([%d.]*)([%a%%])', function(width, kind)
        i = kind == '%' and i or i + 1
        if kind == 'd' then
            local whole = math.modf(args[i])
            args[i] = whole == 0 and 0 or whole -- never -0
            return '%' .. width .. '.0f'
        end
    end)
    return string.format(pattern, unpack(args))
end}, {__index = string})

function globals.tonumber(text, base)
    if base ~= 16 then
        return tonumber(text, base)
    end
    local n = 0
    for digit in string.gmatch(text, '.') do
        n = 16 * n + tonumber(digit, 16)
    end
    return n
end

setfenv(library, globals)()

local DECLARER = 'testing 0' -- The test's worker has only one edition.

-- The functions of the test's worker with their rules, and the groups that have been told of them.
local declared, is_told = {}, {}

-- Takes each function and its rules, as the verb declare_functions does.
function commands.DECLARE(...)
    declared, is_told = {...}, {}
end

-- The same for its limits.
local limits, has_limits = {}, {}

-- Takes each limit and its settings, as the verb declare_limits does.
function commands.LIMITS(...)
    limits, has_limits = {...}, {}
end

-- Finds out to which groups the limits belong that tasks have needed, as worker/calls/limit_homes.c does.
local function settle_homes(base)
    local function ask(verb, key, ...)
        return must(functions[verb]({key}, {'1', digits(clock), ...}))
    end
    local _, limit, homes = unpack(ask('stint_limit_home', base))
    while limit do
        if homes == '' then
            homes = ask('stint_fleet_limit_home', string.match(base, '^[^:]+') .. '}', limit,
                        string.match(base, ':([^~}]+)'))[3]
        end
        ask('stint_limit_home', string.match(base, '^[^~}]+') .. '}', limit, homes)
        ask('stint_limit_home', base, limit, homes)
        _, limit, homes = unpack(ask('stint_limit_home', base))
    end
end

function commands.FCALL(name, _, base, ...)
    if not has_limits[base] and string.find(base, ':') and name ~= 'stint_set_parts' then
        has_limits[base] = true
        try('HSET', base .. ':known', '*', '') -- A limit without settings lets tasks through.
        for i = 1, #limits, 2 do
            must(functions.stint_declare_limits({base}, {'1', digits(clock), DECLARER, limits[i], limits[i + 1]}))
        end
    end
    if not is_told[base] and (name == 'stint_assign' or name == 'stint_queue_task'
                              or name == 'stint_declare') and string.find(base, ':') then
        is_told[base] = true
        for i = 1, #declared, 2 do
            must(functions.stint_declare_functions({base}, {'1', '0', DECLARER, declared[i], declared[i + 1]}))
        end
    end
    if not bases[base] and string.find(base, ':') then
        bases[base], bases[#bases + 1] = true, base
    end
    local reply = must(functions[name]({base}, {...}))
    if name == 'stint_assign' and try('EXISTS', base .. ':needed') == 1 then
        settle_homes(base)
        reply[3] = '1' -- There is more to do.
    end
    return reply
end

-- Returns the time, after it has set it to `ms` if that is later.
function commands.CLOCK(ms)
    clock = math.max(clock, tonumber(ms or 0))
    return clock
end

local function json(value)
    if type(value) == 'string' then
        return '"' .. string.gsub(value, '[%z\1-\31"\\]', function(c)
            return string.format('\\u%04x', string.byte(c))
        end) .. '"'
    elseif type(value) ~= 'table' then
        return value and digits(value) or 'null'
    end
    local items = {}
    for i, item in ipairs(value) do
        items[i] = json(item)
    end
    return '[' .. table.concat(items, ',') .. ']'
end

-- request: the words of a command, each ended by a line feed. In them %XX stands for %, NUL
-- and line feed. Returns JSON: [error or null, reply].
local function serve(request)
    local words = {}
    for word in string.gmatch(request, '([^\n]*)\n') do
        words[#words + 1] = string.gsub(word, '%%(%x%x)', function(hex)
            return string.char(tonumber(hex, 16))
        end)
    end
    local is_done, reply = pcall(try, unpack(words))
    return json(is_done and {false, reply or false}
        or {type(reply) == 'table' and reply.err or 'ERR ' .. tostring(reply), false})
end
