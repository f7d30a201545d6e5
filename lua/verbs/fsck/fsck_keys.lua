-- fsck_keys: checks that keys which SCAN has found belong to something that exists, such as a task
-- or a worker. KEYS[1] is the base of a group or of the fleet. The checks are in
-- fsck/key_checks.lua.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: no-writes
-- Arguments: [<name>]...
--   ARGV[3] name  The name of a key, without the key of the group or the fleet that it begins
--                 with.
-- Reply: <now_us> <strays> [<name>]... [<fault>]...
--   strays  How many names follow. These keys contain tasks, but the verb `fsck` does not find
--           them by itself. Check each of them by calling `fsck` with the key 0 and the cursor
--           `0NAME`.
--   fault   A sentence about one fault.
-- end generated: call
local protocol = require 'base.protocol'
local key_checks = require 'fsck.key_checks'

return function(KEYS, ARGV)
    local now, now_us = protocol.enter(ARGV, KEYS[1])
    return key_checks.step(KEYS[1], ARGV, now, now_us, nil)
end
