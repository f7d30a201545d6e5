-- Asks Redis how full it is. That costs as much as queueing several tasks, so only calls that have a
-- reason to suspect a shortage do it.
local match = string.match

local memory = {}

local function count(info, name)
    return tonumber(match(info, string.format('\n%s:(%%d+)', name)) or nil)
end

-- Returns how many bytes count against maxmemory, and maxmemory, which is 0 if there is no limit.
-- Returns nil if the server or the caller's ACL allows no INFO within a script.
function memory.read()
    local info = redis.pcall('INFO', 'memory')
    local used = type(info) == 'string' and count(info, 'used_memory')
    if used then
        return used - (count(info, 'mem_not_counted_for_evict') or 0), count(info, 'maxmemory') or 0
    end
end

return memory
