-- fsck_batches: does one step of checking how many members of each batch have not ended in this
-- part. The caller reads the stored counts, counts the members itself, and compares the two.
--
-- This verb reads with pcall, and ignores keys of the wrong type, because the verb fsck reports
-- those.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: no-writes
-- Arguments: <what:counts|members> <cursor>
--   ARGV[3] what    `counts` returns what the part has stored, and `members` counts the tasks
--                   themselves.
--   ARGV[4] cursor  Where to go on. It is 0 in the first call, and in the last reply.
-- Reply: <now_us> <cursor> [<name> <pending> <version>]...
--   name     The name of a batch.
--   pending  With `counts`, how many of its members have not ended. With `members`, each member
--            that has not ended gives a row of its own, with 1 here.
--   version  The version of the stored counts. It is 0 for `members`.
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local records = require 'base.records'
local ENDED = require('base.records').ENDED
local batches = require 'features.links.batches'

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
