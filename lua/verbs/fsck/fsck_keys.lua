-- fsck_keys: checks that keys which SCAN has found belong to something that exists, such as a task
-- or a worker. KEYS[1] is the base of a group or of the fleet. The checks are in
-- fsck/key_checks.lua.
-- FLAGS: no-writes
--
-- ARGV[3...] are the names of the keys without the base, such as :run:ID.
-- Returns now_us, a number N, the names of N keys, and a sentence for each fault. Those N keys hold
-- tasks, but the walk of the verb fsck does not reach them. Check each of them by calling fsck with
-- 0 as the number of the key, and with "0" followed by the key's name as the cursor.
local protocol = require 'base.protocol'
local key_checks = require 'fsck.key_checks'

return function(KEYS, ARGV)
    local now, now_us = protocol.enter(ARGV, KEYS[1])
    return key_checks.step(KEYS[1], ARGV, now, now_us, nil)
end
