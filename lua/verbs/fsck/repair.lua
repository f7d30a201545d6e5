-- repair: the same step as fsck, and puts right what it finds: the state record
-- is the authority. What it cannot decide is set aside in :quarantine, and its
-- task, unless it has ended or a worker holds it, is FAILED "record lost". A
-- repair may be repeated, and what agrees is not touched.
-- FLAGS: allow-oom
-- ARGV as of fsck
-- Returns as fsck, but two a fault: the sentence, and MENDED, ASIDE (in
-- :quarantine now), LEFT (not for a script to decide) or PARENTS (to be
-- continued with repair_parents)
local protocol = require 'base.protocol'
local hooks = require 'features.hooks'
local scan = require 'fsck.scan'

return function(KEYS, ARGV)
    local now, now_us = protocol.enter(ARGV, KEYS[1])
    return scan.step(KEYS[1], ARGV, now, now_us, hooks.writer(KEYS[1],
                     'repair'))
end
