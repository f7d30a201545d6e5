-- repair: does the same step as fsck, and corrects what it finds. Where a record and a set
-- disagree, the record is right. Data that cannot be corrected go to keys.QUARANTINE. The task to
-- which they belong becomes FAILED, unless it has ended or a worker holds it. It is safe to repeat
-- a repair.
-- FLAGS: allow-oom
--
-- The arguments and the reply are those of fsck, but one of these words follows each fault:
--   MENDED   the fault is corrected
--   ASIDE    the data are in the quarantine
--   LEFT     a person must decide
--   PARENTS  the caller must go on with repair_parents
local protocol = require 'base.protocol'
local hooks = require 'features.hooks'
local scan = require 'fsck.scan'

return function(KEYS, ARGV)
    local now, now_us = protocol.enter(ARGV, KEYS[1])
    return scan.step(KEYS[1], ARGV, now, now_us, hooks.writer(KEYS[1], 'repair'))
end
