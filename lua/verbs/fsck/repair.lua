-- repair: does the same step as fsck, and corrects what it finds. Where a record and a set
-- disagree, the record is right. Data that cannot be corrected go to keys.QUARANTINE. The task to
-- which they belong becomes FAILED, unless it has ended or a worker holds it. It is safe to repeat
-- a repair.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: allow-oom
-- Arguments: <key> <cursor> <count> [<part> <parts>]
--   ARGV[3] key     The number of the key, as for `fsck`.
--   ARGV[4] cursor  Where to go on in that key, as for `fsck`.
--   ARGV[5] count   About how many entries to check.
--   ARGV[6] part    Which part of its group this is.
--   ARGV[7] parts   How many parts the group has.
-- Reply: <now_us> <key> <cursor> <checked> [<fault> <verdict:MENDED|ASIDE|LEFT|PARENTS>]...
--   checked  How many entries the call has checked.
--   fault    A sentence about one fault.
--   verdict  What has become of the fault. MENDED means that it is corrected. ASIDE means that
--            the data are in `:quarantine`. LEFT means that a person must decide. PARENTS means
--            that the caller must go on with `repair_parents`.
-- end generated: call
local protocol = require 'base.protocol'
local hooks = require 'features.hooks'
local scan = require 'fsck.scan'

return function(KEYS, ARGV)
    local now, now_us = protocol.enter(ARGV, KEYS[1])
    return scan.step(KEYS[1], ARGV, now, now_us, hooks.writer(KEYS[1], 'repair'))
end
