-- fsck: checks a piece of one key, and says what is wrong. Each task must be in exactly the set
-- that its record demands, with the right score, and each key must have its type. KEYS[1] is the
-- base of a group or of the fleet. fsck/scan.lua leads to the checks.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: no-writes
-- Arguments: <key> <cursor> <count> [<part> <parts>]
--   ARGV[3] key     The number of the key to check, from 1. With 0, the cursor names the key. The
--                   check is over when a reply has 0 for both.
--   ARGV[4] cursor  Where to go on in that key. It is 0 in the first call.
--   ARGV[5] count   About how many entries to check.
--   ARGV[6] part    Which part of its group this is.
--   ARGV[7] parts   How many parts the group has.
-- Reply: <now_us> <key> <cursor> <checked> [<fault>]...
--   checked  How many entries the call has checked.
--   fault    A sentence about one fault.
-- end generated: call
local protocol = require 'base.protocol'
local scan = require 'fsck.scan'

return function(KEYS, ARGV)
    local now, now_us = protocol.enter(ARGV, KEYS[1])
    return scan.step(KEYS[1], ARGV, now, now_us, nil)
end
