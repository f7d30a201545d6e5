-- fleet_reader: stores how far a named reader of events, such as a webhook, has come. Only one
-- process at a time may read under a name: the one that has the lease. KEYS[1] is the base of the
-- fleet.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: allow-oom
-- Arguments: <name> <token> <lease> <position>
--   ARGV[3] name      The name of the reader.
--   ARGV[4] token     A word that is the same in all calls of one process.
--   ARGV[5] lease     How long the process may read from now on, in ms. With 0 it lets another
--                     process go on.
--   ARGV[6] position  How far the reader has come. Only the process that has had the lease last
--                     may store a position. An empty argument changes nothing, and an empty reply
--                     means that the reader has not begun.
-- Reply: <now_us> <verdict:HELD|TAKEN> <position>
--   verdict  HELD means that the caller has the lease, and TAKEN that another process has it.
-- Refuses: INVALID, STATE
-- end generated: call
local keys = require 'base.keys'
local DAY = require('base.numbers').DAY
local num = require('base.numbers').num
local protocol = require 'base.protocol'

local find, match = string.find, string.match

local READERS_MAX = 1000
local UNUSED_MS = 30 * DAY -- A reader whose lease ended this long ago may make room for another.

local function is_word(text)
    return match(text, '^[%w_.:-]+$') and #text <= 128
end

-- Deletes the readers that are unused. Returns false if there are none.
local function make_room(key, now)
    local unused, all = {}, redis.call('HGETALL', key)
    for i = 1, #all, 2 do
        local lease_end = tonumber(match(all[i + 1], '^%S+ (%d+)') or 0)
        if lease_end < now - UNUSED_MS and #unused < READERS_MAX then
            unused[#unused + 1] = all[i]
        end
    end
    if #unused > 0 then
        redis.call('HDEL', key, unpack(unused))
    end
    return #unused > 0
end

return function(KEYS, ARGV)
    local name, token, lease, position = ARGV[3], ARGV[4], tonumber(ARGV[5]), ARGV[6]
    local now, now_us = protocol.enter(ARGV, KEYS[1])
    if not is_word(name) or not is_word(token) or not lease
        or #position > 32768 or find(position, ' ', 1, true) then
        return redis.error_reply('INVALID fleet_reader takes a name, a token, a lease in ms and '
            .. 'a position')
    end
    local key = KEYS[1] .. keys.READERS
    local holder, lease_end, stored_position = match(redis.call('HGET', key, name) or '',
                                                     '^(%S+) (%d+) (%S*)$')
    if holder and holder ~= token and (tonumber(lease_end) > now or position ~= '') then
        return {num(now_us), 'TAKEN', stored_position}
    elseif not holder and redis.call('HLEN', key) >= READERS_MAX and not make_room(key, now) then
        return redis.error_reply('STATE there are too many readers')
    end
    if position == '' then
        position = stored_position or ''
    end
    redis.call('HSET', key, name,
               token .. ' ' .. num(lease > 0 and now + lease or 0) .. ' ' .. position)
    return {num(now_us), 'HELD', position}
end
