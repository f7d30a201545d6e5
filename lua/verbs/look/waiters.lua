-- waiters: lists what waits for a task or a batch. A client follows these lists before it
-- queues a member of a batch, because a member must not wait for its own batch.
-- FLAGS: no-writes
-- ARGV[3] id, or @NAME of a batch  ARGV[4] PART/ID of what has named it as a waiter, or ''
-- Returns now_us, then OTHER: the id is of another task by now, or of none; or OK, and
-- PART/ID of up to 1,000 children and of its batch
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local batches = require 'features.batches'

local find, format = string.find, string.format

return function(KEYS, ARGV)
    local base, id, from = KEYS[1], ARGV[3], ARGV[4]
    local _, now_us = protocol.enter(ARGV, base)
    local reply = {num(now_us), 'OK'}
    if not find(id, '^@') then
        local r, task = reads.look_up(base, id)
        local waits = r and r.open_parents and redis.call('SISMEMBER', base .. keys.PARENTS_OF .. id, from) == 1
        if r and not r.open_parents then -- it waits again if it is requeued
            waits = batches.awaited_by(task) == from or r.parents and not find(from, '/@', 1, true)
        end
        if not waits then
            return {reply[1], 'OTHER'}
        end
        reply[3] = r.batch and format('%s/@%s', batches.HOME, r.batch)
    end
    for _, child in ipairs(redis.call('ZRANGE', base .. keys.CHILDREN_OF .. id, '0', '999')) do
        reply[#reply + 1] = child
    end
    return reply
end
