-- How much a look reads. What goes through a script takes
-- Redis 1.6 ms a MiB, so a look ends when it has read ROOM bytes, and its reply
-- says where to go on. One text is always read, however large.

local ROOM = 262144

-- How many of the fields of a hash, from index `first` on, have room: one at
-- least.
local function fitting(key, fields, first, room)
    local bytes = 0
    for i = first, #fields do
        bytes = bytes + redis.call('HSTRLEN', key, fields[i])
        if bytes > room and i > first then
            return i - first
        end
    end
    return #fields - first + 1
end

-- Of each id false, '-' (only the id is kept) or something that begins with a
-- function's name and a blank, as what was queued does: where that may be large,
-- `fn` stands for the name.
local function presence(base, ids, fn)
    local key = base .. ':task'
    if not has_large(base) then
        return fetch(key, ids)
    end
    local out, there = {}, (fn or '?') .. ' {}'
    for i = 1, #ids do
        local n = redis.call('HSTRLEN', key, ids[i])
        out[i] = n > 1 and there or n == 1 and '-'
    end
    return out
end
