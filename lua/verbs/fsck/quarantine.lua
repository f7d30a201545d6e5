-- quarantine: returns a page of the data that repairs have set aside. KEYS[1] is the base of a
-- group or of the fleet.
-- FLAGS: no-writes
--
-- ARGV[3] is the cursor, which is 0 in the first call. ARGV[4] is about how many entries to return.
-- Returns now_us, the next cursor (0 at the end), and two values for each entry: the id of a task
-- or the name of a key, and JSON that says what was there and why it was set aside.
local bounds = require 'base.bounds'
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'

return function(KEYS, ARGV)
    local now, now_us = protocol.enter(ARGV, KEYS[1])
    local reply, cursor, bytes = {num(now_us), '0'}, ARGV[3], 0
    repeat -- An entry may be as large as a task, so read them one by one.
        local found = redis.call('HSCAN', KEYS[1] .. keys.QUARANTINE, cursor, 'COUNT', '1')
        cursor = found[1]
        for _, text in ipairs(found[2]) do
            reply[#reply + 1] = text
            bytes = bytes + #text
        end
    until cursor == '0' or bytes >= bounds.ROOM or #reply > 2 * tonumber(ARGV[4])
    reply[2] = cursor
    return reply
end
