-- repair_batch: corrects this part's stored count of the members of a batch that have not ended. If
-- the stored count is too high, the missing members count as FAILED.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: allow-oom
-- Arguments: <name> <pending> <version>
--   ARGV[3] name     The name of the batch.
--   ARGV[4] pending  The number that `fsck_batches` has counted.
--   ARGV[5] version  The version of the stored counts before that count began.
-- Reply: <now_us> <verdict:MENDED|LEFT>
--   verdict  LEFT means that the counts have changed meanwhile.
-- end generated: call
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local writer = require 'base.writer'
local batches = require 'features.links.batches'
local hooks = require 'features.hooks'

return function(KEYS, ARGV)
    local base, name, pending = KEYS[1], ARGV[3], tonumber(ARGV[4])
    local now, now_us = protocol.enter(ARGV, base)
    local w = hooks.writer(base, 'repair')
    local counts = batches.counts(w, name)
    if not counts or counts.version ~= tonumber(ARGV[5]) then
        -- The call may be a repeated one, whose first attempt has raised the version.
        return {num(now_us), counts and counts.pending == pending and 'MENDED' or 'LEFT'}
    elseif pending < counts.pending then
        batches.move(w, name, 'pending', 'FAILED', counts.pending - pending)
    else
        batches.move(w, name, nil, 'pending', pending - counts.pending)
    end
    writer.flush(w, now)
    return {num(now_us), 'MENDED'}
end
