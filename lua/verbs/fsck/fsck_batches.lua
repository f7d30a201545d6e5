-- fsck_batches: does one step of checking how many members of each batch have not ended in this
-- part. The caller reads the stored counts, counts the members itself, and compares the two.
-- FLAGS: no-writes
--
-- ARGV[3] is "counts" to read the stored counts, or "members" to go through the tasks. ARGV[4] is
-- the cursor, which is 0 in the first call.
-- Returns now_us, the next cursor (0 at the end), and rows of three values. With "counts", a row
-- has the name of a batch, its count, and the version of its counts. With "members", each member
-- that has not ended gives the row NAME, 1, 0.
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local records = require 'base.records'
local ENDED = require('base.records').ENDED
local batches = require 'features.batches'

-- The verb fsck reports keys of the wrong type. So this verb reads with pcall, and ignores such
-- errors.
return function(KEYS, ARGV)
    local base, wants_counts = KEYS[1], ARGV[3] == 'counts'
    local now, now_us = protocol.enter(ARGV, base)
    local key = base .. (wants_counts and keys.BATCHED or keys.TASK)
    local count = not wants_counts and reads.has_large(base) and '1' or '100'
    local found = redis.pcall('HSCAN', key, ARGV[4], 'COUNT', count)
    local reply, page = {num(now_us), found[1] or '0'}, found[2] or {}
    for i = 1, #page, 2 do
        local name, value, n = page[i], page[i + 1], #reply
        if wants_counts then
            local c = batches.decode(value)
            reply[n + 1], reply[n + 2], reply[n + 3] = name, num(c.pending), num(c.version)
        else
            local text = redis.pcall('HGET', base .. keys.STATE, name)
            local r = type(text) == 'string' and records.decode(text) or records.fresh(0, value)
            if r.batch and not ENDED[r.status] then
                reply[n + 1], reply[n + 2], reply[n + 3] = r.batch, '1', '0'
            end
        end
    end
    return reply
end
