-- fire: starts the broadcasts that are due. Each becomes RUNNING, with one copy for each live
-- worker of the group. If the group has no such worker, the broadcasts stay QUEUED.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS:
-- Arguments: <most>
--   ARGV[3] most  The call handles at most this many tasks.
-- Reply: <now_us> <handled> <more:0|1>
--   handled  How many tasks the call has handled.
--   more     1 if there may be more to do, so that the caller should call again; otherwise 0.
-- end generated: call
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local writer = require 'base.writer'
local broadcasts = require 'features.links.broadcasts'
local hooks = require 'features.hooks'

return function(KEYS, ARGV)
    local now, now_us = protocol.enter(ARGV, KEYS[1])
    local limit = tonumber(ARGV[3])
    local w = hooks.writer(KEYS[1], 'fire')
    local n = broadcasts.fire_due(w, now, now_us, limit)
    writer.flush(w, now)
    return {num(now_us), num(n), n == limit and '1' or '0'}
end
