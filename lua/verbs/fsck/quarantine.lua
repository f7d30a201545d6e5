-- quarantine: returns a page of the data that repairs have set aside. KEYS[1] is the base of a
-- group or of the fleet.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: no-writes
-- Arguments: <cursor> <count>
--   ARGV[3] cursor  Where to go on. It is 0 in the first call, and in the last reply.
--   ARGV[4] count   About how many entries to return.
-- Reply: <now_us> <cursor> [<name> <json>]...
--   name  The id of a task, or the name of a key.
--   json  What was there, and why it was set aside.
-- end generated: call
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
