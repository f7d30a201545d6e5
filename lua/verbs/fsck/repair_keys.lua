-- repair_keys: does the same as fsck_keys, and corrects what it finds.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: allow-oom
-- Arguments: [<name>]...
--   ARGV[3] name  The name of a key, as for `fsck_keys`.
-- Reply: <now_us> <strays> [<name>]... [<fault> <verdict:MENDED|ASIDE|LEFT|PARENTS>]...
--   strays   How many names follow, as for `fsck_keys`.
--   fault    A sentence about one fault.
--   verdict  What the call has done about the fault, as for `repair`.
-- end generated: call
local protocol = require 'base.protocol'
local hooks = require 'features.hooks'
local key_checks = require 'fsck.key_checks'

return function(KEYS, ARGV)
    local now, now_us = protocol.enter(ARGV, KEYS[1])
    return key_checks.step(KEYS[1], ARGV, now, now_us, hooks.writer(KEYS[1], 'repair'))
end
