-- Finds out what a client knows by itself: the group and the part that a key names, the key under
-- which a task belongs, and the id of a new task.
local keys = require 'base.keys'
local protocol = require 'base.protocol'
local DIGITS = require('base.queued').DIGITS
local partition = require 'features.parts.partition'

local format, match, sub = string.format, string.match, string.sub
local floor = math.floor

local SLOTS = 16384

local routing = {}

-- Begins a call. Returns a table with the time, and with what the call's key names. With
-- `takes_fleet`, that may be the key of the fleet, and the table then has only `prefix` and `now`.
function routing.enter(KEYS, takes_fleet)
    local base = #KEYS == 1 and KEYS[1] or ''
    local fleet = takes_fleet and match(base, '^{([%w_.-]+)}$')
    if fleet then
        return {prefix = fleet, now = protocol.enter({protocol.VERSION, '0'}, base)}
    end
    protocol.check_group_key(base)
    local now, now_us = protocol.enter({protocol.VERSION, '0'})
    local prefix, group, part = match(base, '^{([^:]*):([^~]*)~?(%d*)}$')
    local parts = protocol.has_key(base, keys.PARTS) and redis.call('GET', base .. keys.PARTS)
    return {base = base, prefix = prefix, group = group, part = tonumber(part) or 0,
            name = match(base, ':(.*)}$'),
            parts = tonumber(match(parts or '1', '^%d+')), now = now, now_us = now_us}
end

-- Calls another verb with the key of this call, and returns its reply.
function routing.call(here, verb, ...)
    return verb({here.base}, {protocol.VERSION, '0', ...})
end

-- Adds the group to those that the fleet knows, as a client does. A cluster refuses that
-- unless the call has the key of the fleet. The group's first worker registers it, too.
function routing.register(here, group)
    redis.pcall('ZADD', '{' .. here.prefix .. '}' .. keys.GROUPS, 'NX', format('%.0f', here.now),
                group)
end

-- Returns the part of the group in which an id or a unique key belongs.
function routing.part_of(here, name)
    if here.parts == 0 then
        error({err = 'TRYAGAIN the number of the parts of this group is being changed'})
    end
    return here.parts > 1 and partition.finder(here.parts)(name) or 0
end

-- Returns the names of the group's parts, with blanks between them.
function routing.parts(here)
    local names = {here.group}
    routing.part_of(here, '') -- It fails while the parts are being changed.
    for k = 1, here.parts - 1 do
        names[k + 1] = format('%s~%d', here.group, k)
    end
    return table.concat(names, ' ')
end

function routing.key(here, group, part)
    return format('{%s:%s%s}', here.prefix, group, part > 0 and format('~%d', part) or '')
end

-- Returns the key of a task. For another group it is the first key, whose call knows the parts.
function routing.key_of(here, group, id)
    local part = group == here.group and routing.part_of(here, id) or 0
    return group == here.group and part == here.part and here.base or routing.key(here, group, part)
end

function routing.other_key(key)
    return redis.error_reply(format('KEY %s is the key of this task: call again with it', key))
end

-- Returns an error reply that names the key of the task, or nil if the call has that key.
function routing.refusal(here, group, id)
    local key = routing.key_of(here, group, id)
    return key ~= here.base and routing.other_key(key) or nil
end

-- The same for the group of a filter, which may be nil.
function routing.group_refusal(here, group)
    return group and group ~= here.group and redis.error_reply(
        format('KEY %s is the key of this group: call again with it', routing.key(here, group, 0)))
end

-- Returns a mark for a change that began at this time. A script has no random numbers.
function routing.mark(time_us)
    return format('%.0f', time_us % 2 ^ 48)
end

local function base32(n, length)
    local text = ''
    for _ = 1, length do
        text, n = sub(DIGITS, n % 32 + 1, n % 32 + 1) .. text, floor(n / 32)
    end
    return text
end

-- Returns a new id, in the form that clients make: a UUID of version 7. A script has no source of
-- random numbers, so the rest of the id is a digest of the key, the time in us, and `text`.
function routing.new_id(here, text)
    local digest = redis.sha1hex(format('%s %.0f %s', here.base, here.now_us, text))
    local a, b = tonumber(sub(digest, 1, 8), 16), tonumber(sub(digest, 9, 16), 16)
    local fraction = floor(here.now_us % 1000 * 4096 / 1000)
    return base32(here.now, 10) .. base32((0x7000 + fraction) * 16 + 8 + a % 4, 4)
        .. base32(floor(a / 4), 6) .. base32(b, 6)
end

-- Changes the end of a made id so that it belongs where its unique key belongs, or else in the part
-- of this call.
function routing.fit_id(here, id, unique_key)
    if unique_key then
        return partition.with_slot(id, partition.slot_of(unique_key))
    elseif here.parts > 1 and here.part < here.parts then
        return partition.with_slot(id, partition.finder(floor(SLOTS / here.parts))(id) * here.parts + here.part)
    end
    return id
end

return routing
