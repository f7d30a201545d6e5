-- offer_modules: notes from which module a worker offers each of its functions
-- (features/fleet/namesakes.lua). A worker sends it before its first assign under each lease, and
-- after a reload.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: allow-oom
-- Arguments: <worker> [<lineup>]...
--   ARGV[3] worker  The name of a worker.
--   ARGV[4] lineup  Words of the form `FUNCTION=MODULE`, with blanks between them.
-- Reply: <now_us>
-- Refuses: LEASE
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local namesakes = require 'features.fleet.namesakes'

return function(KEYS, ARGV)
    local base, worker = KEYS[1], ARGV[3]
    local now, now_us = protocol.enter(ARGV)
    local lease = redis.call('ZSCORE', base .. keys.WORKERS, worker)
    if not lease or tonumber(lease) < now then
        return redis.error_reply('LEASE the worker has no lease on this group')
    end
    namesakes.register(base, worker, table.concat(ARGV, ' ', 4), now)
    return {num(now_us)}
end
