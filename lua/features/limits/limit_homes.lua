-- Keeps a declared limit in one group, its *home*. Otherwise each group would get the whole quota.
--
-- Workers declare a limit in all their groups. Where it is not at home, its entry in :limits has
-- away=1, and lets no task start. The declaration may name the homes. If it does not, the first group
-- in which a task needs the limit becomes its home. No script sees two groups, so a worker asks the
-- fleet (fleet_limit_home), and brings the answer (limit_home).
--
-- A limit with kept=1 is in force without being at home: release 0.4.0 has declared it in this group,
-- or an operator has set it. Its group still asks the fleet, so that doctor can report a second quota.
--
-- Keys:
--   :homes   limit -> its homes, with commas between them. "?" comes first until a task has needed it
--   :needed  the limits that a task has needed, and about which a worker has yet to ask
local keys = require 'base.keys'
local put = require('base.writer').put
local signal = require('base.writer').signal
local limit_settings = require 'features.limits.limit_settings'
local limits = require 'features.limits.limits'

local find, format, match = string.find, string.format, string.match

local limit_homes = {}

-- In a declaration, this stands for the first group in which a task needs the limit.
limit_homes.FIRST = '*'

-- Returns a true value if the group of `base` is among `homes`.
function limit_homes.is_home(base, homes)
    return find(format(',%s,', homes), format(',%s,', match(base, ':([^~}]+)')), 1, true)
end

-- Returns a true value if `homes` is a list of groups.
function limit_homes.is_valid(homes)
    return #homes <= 256 * 129 and find(homes, '^[%w_.,-]+$') and not find(format(',%s,', homes), ',,')
end

-- Returns the homes of a limit as far as this part knows them, or nil. The second result is true if
-- a task has needed the limit here.
function limit_homes.read(base, name)
    local unneeded, homes = match(redis.call('HGET', base .. keys.HOMES, name) or '', '^(%??)(.+)$')
    return homes, unneeded == ''
end

-- Notes the homes that a declaration names.
function limit_homes.name(w, name, homes)
    if limit_homes.read(w.base, name) ~= homes then
        put(w, 'HSET', w.base .. keys.HOMES, name, format('?%s', homes))
    end
end

-- Sets `away` and `kept` in `values`, the entry of a limit that a worker declares. `homes` is what the
-- declaration in force says: a list, FIRST, or nil if it sets nothing. `before` is the same for the
-- last declaration, or false if there was none.
function limit_homes.assign(w, name, values, homes, before)
    local is_named = homes and homes ~= limit_homes.FIRST
    local was_named = before and before ~= limit_homes.FIRST
    local has_asked = not was_named and limit_homes.read(w.base, name)
    if is_named then
        limit_homes.name(w, name, homes)
        if homes ~= before then
            values.away, values.kept = not limit_homes.is_home(w.base, homes) and 1 or nil, nil
        end
        return
    elseif was_named then
        put(w, 'HDEL', w.base .. keys.HOMES, name)
    end
    if not homes then
        values.away, values.kept = nil, (values.away or values.kept) and 1
    elseif not before then
        values.away, values.kept = 1, nil
    elseif not values.away and not has_asked then
        values.kept = 1
    end
end

-- Returns the limit, or its NAME, whose entry has that flag. Returns nil if neither has it.
function limit_homes.flagged(base, name, flag)
    local names = {limits.plain_name(name), name}
    for i, text in ipairs(redis.call('HMGET', base .. keys.LIMITS, unpack(names))) do
        if limits.read_values(text)[flag] then
            return names[i]
        end
    end
end

-- Notes the limits that the call has needed, although this group is not known to be their home. If
-- one of them holds a task back, `worker` hears of that at once.
function limit_homes.note_needs(w, worker)
    for name in pairs(w.limits.homeless) do
        local away = limit_homes.flagged(w.base, name, 'away')
        local entry = away or limit_homes.flagged(w.base, name, 'kept')
        local homes, was_needed = limit_homes.read(w.base, entry or name)
        -- A part may be at home, and have got an older copy of the settings.
        if entry and (not was_needed or not away or limit_homes.is_home(w.base, homes)) then
            put(w, 'SADD', w.base .. keys.NEEDED, entry)
            if away then
                signal(w, worker)
            end
        end
    end
    w.limits.homeless = nil
end

-- Takes the answer about a limit that a task has needed. Returns true if the settings have changed.
function limit_homes.settle(w, name, homes)
    local values = limits.read_values(redis.call('HGET', w.base .. keys.LIMITS, name))
    put(w, 'SREM', w.base .. keys.NEEDED, name)
    if not (values.away or values.kept) then
        return false
    end
    put(w, 'HSET', w.base .. keys.HOMES, name, homes)
    if values.kept or limit_homes.is_home(w.base, homes) then
        values.away, values.kept = nil, nil
        limit_settings.store(w, name, values)
        return true
    end
    return false
end

return limit_homes
