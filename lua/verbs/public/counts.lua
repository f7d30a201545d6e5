-- counts: returns the counts of a group as public JSON, under the names of `stint stats --json`.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: no-writes
-- Arguments: none
-- Reply: <counts>
--   counts  The JSON that `stint stats --json` prints for the group. In a group with parts, it
--           counts the part that the key names, and also has `part` and `parts`.
-- Refuses: INVALID
-- end generated: call
local num = require('base.numbers').num
local options = require 'public.options'
local place = require 'public.place'
local stats = require 'verbs.look.stats'

local COUNTS = {'queued', 'due', 'unknown', 'disabled', 'waiting', 'broadcasts', 'assigned',
                'running', 'completed', 'failed', 'timeout', 'stopped', 'expired', 'retained',
                'workers'}

return function(KEYS, ARGV)
    local here = place.enter(KEYS)
    if #ARGV > 0 then
        return redis.error_reply('INVALID stint_counts takes nothing but the key')
    end
    local reply, counts = place.call(here, stats, 'breakers'), {}
    for i, name in ipairs(options.STATS_REPLY) do
        counts[name] = tonumber(reply[i + 1]) or 0
    end
    counts.unknown = counts.parked
    local text = '{"group":"' .. here.group .. '"'
    for _, name in ipairs(COUNTS) do
        text = text .. ',"' .. name .. '":' .. num(counts[name])
    end
    local age = counts.oldest_due > 0 and math.floor(reply[1] / 1000) - counts.oldest_due or 0
    text = text .. string.format(',"oldest_due_ms":%s,"paused":%s,"breakers_open":%s',
                                 num(math.max(age, 0)), counts.paused > 0 and 'true' or 'false',
                                 num(counts.breakers))
    text = text .. string.format(',"failed_runs":%s,"due_held":%s', num(counts.failed_runs),
                                 num(counts.due_held))
    if here.parts ~= 1 then
        text = text .. string.format(',"part":%d,"parts":%d', here.part, here.parts)
    end
    return text .. '}'
end
