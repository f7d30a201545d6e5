-- repair_batch: sets how many members of a batch have not ended, as fsck_batches found
-- them. Those that are missing count as FAILED.
-- FLAGS: allow-oom
-- ARGV[3] name  ARGV[4] how many  ARGV[5] the version of its counts before that walk
-- Returns now_us, MENDED, or LEFT: the counts have changed since
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local writer = require 'base.writer'
local batches = require 'features.batches'
local hooks = require 'features.hooks'

return function(KEYS, ARGV)
    local base, name, n = KEYS[1], ARGV[3], tonumber(ARGV[4])
    local now, now_us = protocol.enter(ARGV, base)
    local w = hooks.writer(base, 'repair')
    local c = batches.counts(w, name)
    if not c or c.version ~= tonumber(ARGV[5]) then
        return {num(now_us), c and c.pending == n and 'MENDED' or 'LEFT'}
    elseif n < c.pending then
        batches.move(w, name, 'pending', 'FAILED', c.pending - n)
    else
        batches.move(w, name, nil, 'pending', n - c.pending)
    end
    writer.flush(w, now)
    return {num(now_us), 'MENDED'}
end
