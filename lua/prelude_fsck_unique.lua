-- Do unique tasks and the hash of their keys agree?

-- The task holds its key: does the hash say so? It may name another one that holds
-- it: Redis's clock went back.
local function check_key(f, id, r)
    local key = f.base .. ':unique'
    if check_type(f, key, 'hash') and not unique.holder_of(f.base, r.unique, f.now) then
        fault(f, id .. ': has a unique key, but is not in ' .. key)
        if f.w then
            put(f.w, 'HSET', key, r.unique, id)
        end
    end
end

-- found: keys, and behind each the task that is said to hold it.
local function check_unique_keys(f, found)
    local ids = {}
    for i = 2, #found, 2 do
        ids[#ids + 1] = found[i]
    end
    f.effort = f.effort + ASKING / 4 * #ids
    for i, text in ipairs(fetch(f.base .. ':state', ids)) do
        local r = text and decode(text)
        if not r or r.unique ~= found[2 * i - 1] or ENDED[r.status] and not r.hold then
            local id = ids[i]
            fault(f, id .. ': does not have the unique key that ' .. f.base
                  .. ':unique says')
            if f.w then
                put(f.w, 'HDEL', f.base .. ':unique', found[2 * i - 1])
            end
        end
    end
    return #ids
end
