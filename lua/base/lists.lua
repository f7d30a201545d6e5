-- Keeps the functions of workers that have many, so that no call has to send or read them all.
-- Workers with the same functions share one *list*, which is named "!" and a digest.
--
-- Keys:
--   :lists      list -> how many workers use it
--   :list:LIST  a sorted set of the functions, also as FUNCTION@KEY
--   :wake:LIST  the marker for the parked tasks of all these functions (base/markers.lua)
local keys = require 'base.keys'
local num = require('base.numbers').num

local BANG = string.byte('!')
local FEW = 32      -- So many functions cost a call less than a list does.
local LISTS_MAX = 8 -- Each marker of parked tasks is looked up in all lists.
local ADD_STEP = 500

local lists = {}

-- Tells the name of a list from a text that has the functions themselves.
function lists.is_list(text)
    return type(text) == 'string' and string.byte(text) == BANG
end

function lists.has(base, list, name)
    return type(redis.pcall('ZSCORE', base .. keys.LIST_OF .. list, name)) == 'string'
end

function lists.names(base, list)
    return redis.call('ZRANGE', base .. keys.LIST_OF .. list, '0', '-1')
end

-- Returns the lists of the group. After an error, that table has no elements.
function lists.all(base)
    return redis.pcall('ZRANGE', base .. keys.LISTS, '0', num(LISTS_MAX - 1))
end

-- Changes the number of a list's workers, and returns the new one.
local function count_workers(base, list, change)
    local n = (tonumber(redis.pcall('ZSCORE', base .. keys.LISTS, list)) or 0) + change
    redis.pcall('ZADD', base .. keys.LISTS, num(n), list)
    return n
end

-- Returns the list with these names, and counts one more worker for it. Returns nil if they are
-- few, or if the group has too many lists. `text` is the names, joined.
function lists.join(base, names, text)
    local list = #names > FEW and '!' .. string.sub(redis.sha1hex(text), 1, 12)
    if not list then
        return nil
    end
    local key = base .. keys.LIST_OF .. list
    if redis.call('EXISTS', key) == 0 then
        if redis.call('ZCARD', base .. keys.LISTS) >= LISTS_MAX then
            return nil
        end
        for first = 1, #names, ADD_STEP do
            local words = {}
            for i = first, math.min(first + ADD_STEP - 1, #names) do
                words[#words + 1], words[#words + 2] = '0', names[i]
            end
            redis.call('ZADD', key, unpack(words))
        end
    end
    count_workers(base, list, 1)
    return list
end

-- Counts one worker less, and deletes the list with its last one.
function lists.leave(base, list)
    if count_workers(base, list, -1) <= 0 then
        redis.pcall('ZREM', base .. keys.LISTS, list)
        redis.call('UNLINK', base .. keys.LIST_OF .. list, base .. keys.WAKE_OF .. list)
    end
end

return lists
