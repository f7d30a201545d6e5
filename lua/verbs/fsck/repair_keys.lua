-- repair_keys: does the same as fsck_keys, and corrects what it finds.
-- FLAGS: allow-oom
--
-- The arguments and the reply are those of fsck_keys. A word follows each fault, as in repair.
local protocol = require 'base.protocol'
local hooks = require 'features.hooks'
local key_checks = require 'fsck.key_checks'

return function(KEYS, ARGV)
    local now, now_us = protocol.enter(ARGV, KEYS[1])
    return key_checks.step(KEYS[1], ARGV, now, now_us, hooks.writer(KEYS[1], 'repair'))
end
