-- repair_keys: the same as fsck_keys, and puts right what it finds.
-- FLAGS: allow-oom
-- ARGV as of fsck_keys
-- Returns as fsck_keys, but two a fault, as repair
local protocol = require 'base.protocol'
local hooks = require 'features.hooks'
local key_checks = require 'fsck.key_checks'

return function(KEYS, ARGV)
    local now, now_us = protocol.enter(ARGV, KEYS[1])
    return key_checks.step(KEYS[1], ARGV, now, now_us, hooks.writer(KEYS[1],
                     'repair'))
end
