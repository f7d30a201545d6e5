-- Copies the limits of a group with parts from part 0 to the others, as a part of the group's settings
-- (features/parts/settings.lua). The copy has each NAME that is known, with its values and its
-- hold. The values of NAME/KEY are only in the part of its customer (features/parts/customers.lua).
--
-- In such a group, the entry of a NAME in :known is the end of the last hold that was set for it.
local keys = require 'base.keys'
local num = require('base.numbers').num
local put = require('base.writer').put
local limit_holds = require 'features.limits.limit_holds'
local limit_settings = require 'features.limits.limit_settings'
local limits = require 'features.limits.limits'

local format, gsub = string.format, string.gsub

local limit_copies = {}

-- How many NAMEs a group with parts may know. It is PARTED_LIMITS_MAX in core/bounds.h.
limit_copies.NAMES_MAX = 50

-- Returns the fields of a hash, or nil if it has more than NAMES_MAX.
local function fields_of(key)
    if redis.call('HLEN', key) > limit_copies.NAMES_MAX then
        return nil
    end
    local fields, all = {}, redis.call('HGETALL', key)
    for i = 1, #all, 2 do
        fields[all[i]] = all[i + 1]
    end
    return fields
end

-- Returns a table from each NAME to VALUES;HOLD. It has no "=", which marks the other settings.
local function read(base)
    local copies, known = {}, fields_of(base .. keys.KNOWN) or {}
    known['*'] = nil -- The testing mode sets this entry in each part.
    for name, hold in pairs(known) do
        copies[name] = format('%s;%s', gsub(redis.call('HGET', base .. keys.LIMITS, name) or '', '[ =]',
                                            {[' '] = ',', ['='] = ':'}), hold)
    end
    return copies
end

-- Returns a word for each NAME, such as "api(running:5,rate:100,per:60000;)".
function limit_copies.words(base)
    local words = {}
    for name, copy in pairs(read(base)) do
        words[#words + 1] = format('%s(%s)', name, copy)
    end
    table.sort(words)
    return words
end

-- Gives the part the limits in `text`, in place of its own.
function limit_copies.take(w, text)
    local old = read(w.base)
    for name, values, hold in string.gmatch(text, '([^ (]+)%(([^;]*);(%d*)%)') do
        local old_values, old_hold = string.match(old[name] or '', '^(.*);(.*)$')
        if values ~= old_values then
            limit_settings.store(w, name, limits.read_values((gsub(values, ':', '='))))
        end
        if hold ~= '' and hold ~= old_hold then
            limit_copies.hold(w, name, hold + 0)
        end
        old[name] = nil
    end
    for name in pairs(old) do
        put(w, 'HDEL', w.base .. keys.LIMITS, name)
        put(w, 'HDEL', w.base .. keys.KNOWN, name)
    end
end

-- Holds a NAME until `ends`, and notes that for the copies.
function limit_copies.hold(w, name, ends)
    limit_holds.set(w, name, ends)
    put(w, 'HSET', w.base .. keys.KNOWN, name, num(ends))
end

function limit_copies.is_known(base, name)
    return redis.call('HGET', base .. keys.KNOWN, name) ~= false
end

-- Returns an error reply if the part has no room for one more NAME.
function limit_copies.refusal_of_new(base)
    return redis.call('HLEN', base .. keys.KNOWN) >= limit_copies.NAMES_MAX and redis.error_reply(
        format('STATE a group with parts has at most %d names of limits', limit_copies.NAMES_MAX))
end

-- Returns the NAMEs of the part's limits, if copies can carry all of these limits to other parts.
-- Otherwise it returns nil. Data up to 0.3 has NAMEs that are not in :known.
function limit_copies.movable_names(base)
    local names, set = fields_of(base .. keys.KNOWN), fields_of(base .. keys.LIMITS)
    if not names or not set then
        return nil
    end
    local n = redis.call('HLEN', base .. keys.KNOWN)
    for name in pairs(set) do
        n = n + (names[name] and 0 or 1)
        if name ~= limits.plain_name(name) or n > limit_copies.NAMES_MAX then
            return nil
        end
    end
    return set
end

return limit_copies
