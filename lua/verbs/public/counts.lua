-- counts: returns the counts of a group as public JSON, under the names of `stint stats --json`.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: no-writes
-- Arguments: [<cursor>]
--   ARGV[1] cursor  The `cursor` of the last reply.
-- Reply: <counts>
--   counts  The JSON that `stint stats --json` prints for the group. Its member `kept` counts the
--           tasks that Redis has now, as `stint stats --kept` does. If `cursor` is not null,
--           these counts are not complete, and a call with it goes on. In a group with parts, it
--           counts the part that the key names, and also has `part` and `parts`.
-- Refuses: INVALID
-- end generated: call
local num = require('base.numbers').num
local statuses = require 'features.observing.statuses'
local options = require 'public.options'
local routing = require 'public.routing'
local stats = require 'verbs.look.stats'

local COUNTS = {'queued', 'due', 'unknown', 'disabled', 'waiting', 'broadcasts', 'assigned',
                'running', 'completed', 'failed', 'timeout', 'stopped', 'expired', 'retained',
                'workers'}

local STATUSES = {'QUEUED', 'ASSIGNED', 'RUNNING', 'COMPLETED', 'FAILED', 'TIMEOUT', 'STOPPED',
                  'EXPIRED'}

-- Returns the JSON that counts the tasks that Redis has now, as `stint stats --kept` does, and
-- behind it the member `cursor`. Returns nil if `cursor` is none.
local function kept_json(here, census, cursor)
    local call = {base = here.base, now = here.now, census = census, counts = {}, read = 0,
                  guessed = 0}
    local before, rest = string.match(cursor or '', '^([%d,]+) (.+)$')
    local next_cursor = (not cursor or rest) and statuses.count(call, rest or '', math.huge)
    if not next_cursor then
        return nil
    end
    local text, sums, earlier = '{', {}, string.gmatch(before or '', '%d+')
    for i, status in ipairs(STATUSES) do
        sums[i] = num((call.counts[status] or 0) + tonumber(string.sub(earlier() or '0', 1, 15)))
        text = string.format('%s"%s":%s,', text, string.lower(status), sums[i])
    end
    if next_cursor == '' then
        return text .. '"complete":true},"cursor":null'
    end
    return string.format('%s"complete":false},"cursor":"%s %s"', text, table.concat(sums, ','),
                         next_cursor)
end

return function(KEYS, ARGV)
    local here = routing.enter(KEYS)
    local reply, counts = routing.call(here, stats, 'breakers'), {}
    for i, name in ipairs(options.STATS_REPLY) do
        counts[name] = tonumber(reply[i + 1]) or 0
    end
    local kept = #ARGV <= 1 and kept_json(here, counts, ARGV[1])
    if not kept then
        return redis.error_reply('INVALID stint_counts takes only the cursor of its last answer')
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
    return text .. ',"kept":' .. kept .. '}'
end
