-- fleet_memory: returns when ended tasks give way to living ones, and the shards that are short of
-- memory. KEYS[1] is the base of the fleet.
--
-- begin generated: call
-- FLAGS: no-writes
-- Arguments: none
-- Reply: <now_us> <share> <budget> [<shard> <used> <limit> <kept> <stuck:0|1|2>]...
--   share   Finished tasks are deleted early above so many percent of a shard's `maxmemory`. 0
--           means never.
--   budget  The bytes that stand for `maxmemory` where that is 0, or else 0.
--   shard   `HOST:PORT` of a primary of a cluster, or `-` without a cluster.
--   used    The bytes that the shard uses.
--   limit   Its `maxmemory`, or the budget.
--   kept    For about how many ms the shard keeps finished tasks. It is 0 if none has been
--           deleted early.
--   stuck   1 if the shard is above the share, and deleting finished tasks does not help. 2 if
--           failed tasks are a large part of what fills it.
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'

local SHARE = '80'

return function(KEYS, ARGV)
    local now, now_us = protocol.enter(ARGV, KEYS[1])
    local found = redis.call('HGETALL', KEYS[1] .. keys.MEMORY)
    local stored = {}
    for i = 1, #found, 2 do
        stored[found[i]] = found[i + 1]
    end
    local reply = {num(now_us), stored.share or SHARE, stored.budget or '0'}
    if now < (tonumber(stored.short_until or 0) or 0) then
        for word in string.gmatch(stored.short or '', '%S+') do
            reply[#reply + 1] = word
        end
    end
    return reply
end
