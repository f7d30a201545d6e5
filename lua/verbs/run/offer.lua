-- offer: notes that a worker has room for one task, so that queue_task can hand a task straight
-- to that worker (features/fleet/offers.lua). The worker may send its later offers along with a
-- report.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: allow-oom
-- Arguments: <worker> <offer> [<known>]...
--   ARGV[3] worker  The name of a worker.
--   ARGV[4] offer   The number of the offer. It is negative if the worker runs nothing. With 0
--                   the worker offers nothing, and only names its functions.
--   ARGV[5] known   A function that the worker knows, as for `assign`. The last word may be
--                   `!slots:N`, the worker's concurrency, which is kept for autoscalers.
--                   `!list:LIST` alone keeps the functions as they are.
-- Reply: <now_us> [<list>]
--   list  If the worker has many functions, Redis keeps them in a list of this name.
-- Refuses: INVALID, LEASE
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local offers = require 'features.fleet.offers'

local find, match = string.find, string.match

return function(KEYS, ARGV)
    local base, worker = KEYS[1], ARGV[3]
    local now, now_us = protocol.enter(ARGV)
    local lease = redis.call('ZSCORE', base .. keys.WORKERS, worker)
    if not lease or tonumber(lease) < now then
        return redis.error_reply('LEASE the worker has no lease on this group')
    elseif not find(ARGV[4] or '', '^-?%d+$') then
        return redis.error_reply('INVALID the number of an offer must be a whole number')
    end
    local list = match(ARGV[5] or '', '^!list:(.+)$')
    if list and redis.pcall('HGET', base .. keys.OFFERS, worker) ~= list then
        return redis.error_reply('LEASE the functions of the worker are not known')
    elseif not list then
        local slots = match(ARGV[#ARGV], '^!slots:(%d+)$')
        list = offers.set_names(base, worker, {unpack(ARGV, 5, #ARGV - (slots and 1 or 0))})
        if slots then
            redis.pcall('HSET', base .. keys.ENDED, 'slots', slots)
        end
    end
    if ARGV[4] ~= '0' then
        offers.open(base, worker, ARGV[4])
    end
    return {num(now_us), list}
end
