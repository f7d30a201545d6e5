-- stand_back: notes that a worker has failed a function five times in a row with one error, and
-- decides whether it leaves that function to the other workers (features/fleet/standing.lua). A
-- worker that stands back asks again with each heartbeat.
--
-- begin generated: call
-- FLAGS: allow-oom
-- Arguments: <worker> <name> <digest> <ms>
--   ARGV[3] worker  The name of a worker.
--   ARGV[4] name    The function, or `FUNCTION@KEY` if the last task that has failed is
--                   encrypted.
--   ARGV[5] digest  The digest of the error, or `-` if the worker only says that it does not
--                   stand back.
--   ARGV[6] ms      For how long a yes holds, unless the worker asks again. With 0, the call only
--                   notes the failures.
-- Reply: <now_us> <stands:0|1> <completed>
--   stands     1 if the worker may stand back.
--   completed  How many runs of the function have ever completed in this part of the group.
-- Refuses: INVALID
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local writer = require 'base.writer'
local measures = require 'features.observing.measures'
local standing = require 'features.fleet.standing'

local find = string.find

return function(KEYS, ARGV)
    local base, worker, name = KEYS[1], ARGV[3], ARGV[4] or ''
    local now, now_us = protocol.enter(ARGV)
    local digest, ms = ARGV[5] ~= '-' and (ARGV[5] or '') or nil, ARGV[6] or ''
    if not find(name, '^[^@ ]%S*$') or digest and not find(digest, '^%x+$') then
        return redis.error_reply('INVALID stand_back needs a function, and a digest or -')
    elseif not find(ms, '^%d+$') or #ms > 10 then
        return redis.error_reply('INVALID stand_back needs a time in whole ms')
    end
    writer.check_type(base .. keys.FAILING, 'zset')
    local fn = string.match(name, '^[^@]+')
    local stands = digest and tonumber(ms) > 0 and standing.is_allowed(base, worker, name, digest, now)
    local completed = measures.count_completed(base .. keys.MEASURES, fn)
    standing.note(base, worker, fn, digest, stands and tonumber(ms) or 0, now)
    return {num(now_us), stands and '1' or '0', num(completed)}
end
