-- fsck_batches: a step of counting the members of batches anew.
-- FLAGS: no-writes
-- ARGV[3] counts: what the part has counted; members: what there is  ARGV[4] cursor
-- Returns now_us, the next cursor ('0' at the end), then three a batch: name, members
-- that have not ended, and the version of its counts ('0' for members)
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local records = require 'base.records'
local ENDED = require('base.records').ENDED
local batches = require 'features.batches'

return function(KEYS, ARGV)
    local base = KEYS[1]
    local now, now_us = protocol.enter(ARGV, base)
    local is_counts = ARGV[3] == 'counts'
    local found = redis.pcall('HSCAN', base .. (is_counts and keys.BATCHED or keys.TASK), ARGV[4],
                              'COUNT', not is_counts and reads.has_large(base) and '1' or '100')
    local reply, all = {num(now_us), found[1] or '0'}, found[2] or {}
    for i = 1, #all, 2 do
        local n = #reply
        if is_counts then
            local c = batches.decode(all[i + 1])
            reply[n + 1], reply[n + 2], reply[n + 3] = all[i], num(c.pending), num(c.version)
        else
            local text = redis.pcall('HGET', base .. keys.STATE, all[i])
            local r = type(text) == 'string' and records.decode(text) or records.fresh(0, all[i + 1])
            if r.batch and not ENDED[r.status] then
                reply[n + 1], reply[n + 2], reply[n + 3] = r.batch, '1', '0'
            end
        end
    end
    return reply
end
