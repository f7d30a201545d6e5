-- fsck: checks a piece of one key, and says what is wrong. Each task must be in exactly the set
-- that its record demands, with the right score, and each key must have its type. KEYS[1] is the
-- base of a group or of the fleet. fsck/scan.lua leads to the checks.
-- FLAGS: no-writes
--
--   ARGV[3]  the number of the key in the walk of fsck/scan.lua, from 1. With 0, the verb checks
--            only the key that the cursor names
--   ARGV[4]  the cursor, which is 0 in the first call
--   ARGV[5]  about how many entries to check
--   ARGV[6]  which part of its group this is. Leave it out if the group has one part
--   ARGV[7]  how many parts the group has
-- Returns now_us, the key and the cursor for the next call (both 0 at the end), how many entries
-- it has checked, and a sentence for each fault.
local protocol = require 'base.protocol'
local scan = require 'fsck.scan'

return function(KEYS, ARGV)
    local now, now_us = protocol.enter(ARGV, KEYS[1])
    return scan.step(KEYS[1], ARGV, now, now_us, nil)
end
