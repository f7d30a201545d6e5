-- waiters: lists what waits for a task or a batch. A member of a batch must not wait for its own
-- batch, not even through other tasks. Before a client queues a member, it calls this verb
-- repeatedly to look for such a circle.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: no-writes
-- Arguments: <id> <from>
--   ARGV[3] id    The id of a task, or `@NAME` of a batch.
--   ARGV[4] from  `PART/ID` of the task or batch in whose list the client has found this id, or
--                 empty. The reply is OTHER if the task does not wait for it, because the task is
--                 gone or another task has its id.
-- Reply: <now_us> OK [<waiter>]...
--    or: <now_us> OTHER
--   waiter  `PART/ID` of one of up to 1,000 children, or of the task's batch.
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local batches = require 'features.links.batches'

local find, format = string.find, string.format

-- Returns true if the task waits for `parent`, or may do so again when it is requeued.
local function waits_for(base, id, r, task, parent)
    if r.open_parents then
        return redis.call('SISMEMBER', base .. keys.PARENTS_OF .. id, parent) == 1
    end
    return batches.awaited_by(task) == parent or r.parents and not find(parent, '/@', 1, true)
end

return function(KEYS, ARGV)
    local base, id, parent = KEYS[1], ARGV[3], ARGV[4]
    local _, now_us = protocol.enter(ARGV, base)
    local reply = {num(now_us), 'OK'}
    if not find(id, '^@') then
        local r, task = reads.look_up(base, id)
        if not r or not waits_for(base, id, r, task, parent) then
            return {num(now_us), 'OTHER'}
        end
        reply[3] = r.batch and format('%s/@%s', batches.HOME, r.batch)
    end
    for _, child in ipairs(redis.call('ZRANGE', base .. keys.CHILDREN_OF .. id, '0', '999')) do
        reply[#reply + 1] = child
    end
    return reply
end
