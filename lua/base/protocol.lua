-- How every call begins. A verb first calls enter(), which checks the caller and reads
-- the clock.
--
-- KEYS[1] is the base of all keys of the call (base/keys.lua). ARGV[1] is the protocol
-- that the caller speaks. ARGV[2] is the time in ms: tests pass their own time, and all
-- other callers pass 0, which means Redis's clock.
local keys = require 'base.keys'
local memo = require 'base.memo'

local find, floor = string.find, math.floor

local PROTOCOL = '1'
local FORMAT = '1'
-- Clients find the library's version by searching its source for the following statement. So do
-- not change the form of that statement.
local LIBRARY = '8 @LIBRARY_SHA1@'

local protocol = {}

-- The protocol that this library speaks.
protocol.VERSION = PROTOCOL

-- The version of the stored data.
protocol.FORMAT = FORMAT

-- The library's version (SCRIPT_LIBRARY in script.h), and the SHA1 of its text.
protocol.LIBRARY = LIBRARY

-- Returns true if the key base .. name may exist. Fails with TRYAGAIN if the key's hash slot is
-- just moving to this node of a cluster.
--
-- While a hash slot moves, some keys of a group are on the old node and some on the new one. No
-- script may run then, because it would see only half of the group:
-- - The old node redirects every call with ASK, because the key KEYS[1] never exists.
-- - A client that follows the redirection reaches the new node. That node refuses a command with
--   two keys unless it has both of them, and keys.NONE never exists. So the EXISTS below fails
--   before the script has read or written anything.
function protocol.has_key(base, name)
    local found = redis.pcall('EXISTS', base .. name, base .. keys.NONE)
    if type(found) == 'number' then
        return found > 0
    end
    if find(found.err, 'non local key', 1, true)
        or find(found.err, 'rehashing', 1, true) then
        error({err = 'TRYAGAIN the slot of these keys is being moved'})
    end
    return true -- The caller's ACL forbids EXISTS, so assume that the key exists.
end

-- Returns the time of the call, in ms and in us. Fails if the caller speaks another protocol.
-- With `base`, it also fails while the group's hash slot moves to another node of a cluster (see
-- has_key). That check costs a command. Verbs that only workers call leave `base` out, because a
-- worker never follows a redirection to the new node.
function protocol.enter(argv, base)
    if argv[1] ~= PROTOCOL then
        local text = 'PROTOCOL this library speaks protocol ' .. PROTOCOL -- Clients read the number.
        if not (tonumber(argv[1] or '') and tonumber(argv[2] or '')) then -- A person has guessed a name.
            text = text .. ' and this function is private. For redis-cli there are stint_add, stint_show, '
                .. 'stint_counts, stint_find, stint_show_limits, stint_workers, stint_explain and stint_act'
        end
        error({err = text})
    end
    if base then
        protocol.has_key(base, keys.PARTS)
    end
    if argv[2] ~= '0' then
        local ms = argv[2] + 0
        return floor(ms), floor(ms * 1000 + 0.5)
    end
    local t = redis.call('TIME')
    local us = t[1] * 1000000 + t[2]
    return floor(us / 1000), us
end

local is_group_key = memo.of(function(base)
    return find(base, '^{[%w_.-]+:[%w_.-]+}$') or find(base, '^{[%w_.-]+:[%w_.-]+~[1-9]%d*}$')
end)

-- Fails unless `base` has the form of a group's key. Under any other key no worker would look.
function protocol.check_group_key(base)
    if not is_group_key(base or '') then
        error({err = 'INVALID the key must be {stint:GROUP}, such as {stint:main}, with the braces'})
    end
end

-- Fails if a newer major version of Stint has changed the format of the data. Returns the
-- stored format, or false if none is stored yet.
function protocol.check_format(base)
    local format_there = redis.call('GET', base .. keys.FORMAT)
    if format_there and format_there ~= FORMAT then
        error({err = 'PROTOCOL the data are of format '
                     .. string.gsub(format_there, '[^%w]', '?')})
    end
    return format_there
end

return protocol
