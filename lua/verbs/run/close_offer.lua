-- close_offer: takes back a worker's offer to run a task (features/fleet/offers.lua). If a task has
-- taken the offer already, the reply contains that task, even if the worker has received it
-- before.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: allow-oom
-- Arguments: <worker> <offer>
--   ARGV[3] worker  The name of a worker.
--   ARGV[4] offer   The number of the offer, without its sign.
-- Reply: <now_us> [<id> <record> <task>]
--   id      The id of a task.
--   record  A task's state record. It is empty if the task has none, because it has no rules and
--           is still as it was queued.
--   task    The task's payload: the function, a blank, and a JSON object.
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local ranges = require 'base.ranges'
local reads = require 'base.reads'
local offers = require 'features.fleet.offers'

local find = string.find

-- How many of the worker's running tasks are searched. A worker that makes offers holds fewer
-- tasks than this.
local HELD_READ = 500

return function(KEYS, ARGV)
    local base, worker = KEYS[1], ARGV[3]
    local _, now_us = protocol.enter(ARGV)
    if redis.pcall('ZREM', base .. keys.IDLE, worker) == 1 then -- The offer was still open.
        return {num(now_us)}
    end
    -- The task that has taken the offer has the token hNUMBER in its record.
    local token_and_worker = ' h' .. ARGV[4] .. ' ' .. worker .. ' '
    local ids = ranges.some_of(base .. keys.RUNNING_OF .. worker, '0', HELD_READ)
    for i, record in ipairs(reads.fetch(base .. keys.STATE, ids)) do
        local task = record and find(record, token_and_worker, 1, true)
            and redis.call('HGET', base .. keys.TASK, ids[i])
        if task then
            offers.drop_unread(base, worker)
            return {num(now_us), ids[i], record, task}
        end
    end
    return {num(now_us)}
end
